import java.io.File;
import java.lang.reflect.Field;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.config.ConfigException;

/**
 * Prints the broker settings of the Kafka release on the class path: a file of assets/broker-config.
 *
 * <pre>java -cp KAFKA_JARS ConfigKeys.java</pre>
 */
public final class ConfigKeys {
    /** Numbers at which a validator that cannot be inspected is tried. */
    private static final int PROBE = 1024;

    /** The jars that hold the broker's own plug-ins. */
    private static final Pattern JARS = Pattern.compile("kafka(_2\\.13|-clients|-metadata|-server|-server-common|-group-coordinator)-\\d.*");
    /** The class files that a setting may name. */
    private static final Pattern PLUGINS = Pattern.compile(
        "(?!.*(clients|shaded)/)[\\w/]*(Authorizer|Reporter|PrincipalBuilder|ConfigProvider|ReplicaSelector|CallbackHandler|Login|SslEngineFactory"
            + "|Assignor|JwtRetriever|JwtValidator)\\.class");

    public static void main(String[] args) throws Exception {
        ConfigDef definition = (ConfigDef) Class.forName("kafka.server.KafkaConfig").getMethod("configDef").invoke(null);
        for (ConfigDef.ConfigKey key : new TreeMap<>(definition.configKeys()).values()) {
            List<String> rules = new ArrayList<>();
            if (!key.hasDefault()) {
                rules.add("required");
            }
            addRules(key, key.validator, rules);
            System.out.println(String.join("\t", "ROW", key.name, key.type.name().toLowerCase(), defaultOf(key), rules.isEmpty() ? "-" : String.join(" ", rules)));
        }
        for (String plugin : plugins()) {
            System.out.println(String.join("\t", "ROW", plugin, "plugin"));
        }
    }

    private static TreeSet<String> plugins() throws Exception {
        TreeSet<String> names = new TreeSet<>();
        for (String jar : System.getProperty("java.class.path").split(File.pathSeparator)) {
            if (JARS.matcher(new File(jar).getName()).matches()) {
                try (ZipFile zip = new ZipFile(jar)) {
                    zip.stream().map(ZipEntry::getName).filter(PLUGINS.asMatchPredicate())
                        .forEach(name -> names.add(name.replace(".class", "").replace('/', '.')));
                }
            }
        }
        return names;
    }

    /** Returns the default, or "-" if there is none or it depends on the JVM. */
    private static String defaultOf(ConfigDef.ConfigKey key) {
        if (!key.hasDefault() || key.defaultValue == null || key.name.startsWith("ssl.") || key.type == ConfigDef.Type.PASSWORD) {
            return "-";
        }
        String text = ConfigDef.convertToString(key.defaultValue, key.type);
        // This map is printed in the order of a hash table.
        return key.name.equals("listener.security.protocol.map") ? String.join(",", new TreeSet<>(List.of(text.split(",")))) : text;
    }

    private static void addRules(ConfigDef.ConfigKey key, Object validator, List<String> rules) throws Exception {
        if (validator == null) {
            return;
        }
        switch (validator.getClass().getSimpleName()) {
            case "Range" -> rules.add("range=" + bound(field(validator, "min")) + ".." + bound(field(validator, "max")));
            case "ValidString" -> rules.add("in=" + sorted(field(validator, "validStrings")));
            case "CaseInsensitiveValidString" -> rules.add("in-any-case=" + sorted(field(validator, "validStrings")));
            case "NonEmptyString" -> rules.add("not-empty");
            case "NonNullValidator" -> { }
            case "ValidList" -> {
                String valid = sorted(field(field(validator, "validString"), "validStrings"));
                if (!valid.isEmpty()) {
                    rules.add("in=" + valid);
                }
                String entry = valid.isEmpty() ? "a" : valid.split(",")[0];
                addIfRejected(key, "", "not-empty", rules);
                addIfRejected(key, entry + ",", "no-empty-entry", rules);
                addIfRejected(key, entry + "," + entry, "no-duplicates", rules);
            }
            case "CompositeValidator" -> {
                for (Object part : (List<?>) field(validator, "validators")) {
                    addRules(key, part, rules);
                }
            }
            case "ControllerQuorumVotersValidator" -> rules.add("voters");
            case "ControllerQuorumBootstrapServersValidator" -> rules.add("addresses");
            case "MetadataVersionValidator" -> rules.add("version=" + versions(key, validator));
            default -> rules.add(probedRanges(key));
        }
    }

    /** Returns the accepted spellings of protocol versions: with and without "-IV". */
    private static String versions(ConfigDef.ConfigKey key, Object validator) {
        TreeSet<String> versions = new TreeSet<>();
        for (String version : validator.toString().replaceAll("[\\[\\] ]", "").split(",")) {
            versions.add(version);
            versions.add(version.replaceAll("-IV.*", ""));
        }
        versions.removeIf(version -> !accepts(key, version));
        return String.join(",", versions);
    }

    private static void addIfRejected(ConfigDef.ConfigKey key, String value, String rule, List<String> rules) {
        if (!accepts(key, value)) {
            rules.add(rule);
        }
    }

    /** Finds the accepted numbers of a validator that is code, such as those of the compression levels. */
    private static String probedRanges(ConfigDef.ConfigKey key) {
        if (key.type != ConfigDef.Type.INT) {
            throw new IllegalStateException(key.name + " has a validator that this generator does not know: " + key.validator);
        }
        List<String> ranges = new ArrayList<>();
        for (int from = -PROBE; from <= PROBE; from++) {
            if (accepts(key, "" + from)) {
                int to = from;
                while (to < PROBE && accepts(key, "" + (to + 1))) {
                    to++;
                }
                ranges.add((from == -PROBE ? edge(key, from, Integer.MIN_VALUE) : from) + ".." + (to == PROBE ? edge(key, to, Integer.MAX_VALUE) : to));
                from = to;
            }
        }
        return "range=" + String.join(",", ranges);
    }

    /** Returns the last accepted number on the way from {@code good} to {@code limit}; nothing if that is the limit. */
    private static String edge(ConfigDef.ConfigKey key, long good, long limit) {
        if (accepts(key, "" + limit)) {
            return "";
        }
        long bad = limit;
        while (Math.abs(bad - good) > 1) {
            long middle = (good + bad) / 2;
            if (accepts(key, "" + middle)) {
                good = middle;
            } else {
                bad = middle;
            }
        }
        return "" + good;
    }

    private static boolean accepts(ConfigDef.ConfigKey key, String value) {
        try {
            new ConfigDef().define(key.name, key.type, ConfigDef.NO_DEFAULT_VALUE, key.validator, key.importance, "").parse(java.util.Map.of(key.name, value));
            return true;
        } catch (ConfigException e) {
            return false;
        }
    }

    private static String bound(Object number) {
        return number == null ? "" : number.toString();
    }

    private static String sorted(Object strings) {
        return ((Collection<?>) strings).stream().map(String::valueOf).sorted().collect(Collectors.joining(","));
    }

    private static Object field(Object owner, String name) throws Exception {
        Field field = owner.getClass().getDeclaredField(name);
        field.setAccessible(true);
        return field.get(owner);
    }
}
