import java.io.ByteArrayInputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Properties;
import kafka.server.KafkaConfig;
import org.apache.kafka.storage.internals.log.LogConfig;

/**
 * Reads configurations as a starting broker does, and prints "ROW accepted" or "ROW rejected CAUSE" for each.
 *
 * <pre>java -cp KAFKA_JARS ConfigOracle.java FILE</pre>
 *
 * In the file, a line "----" ends each configuration.
 */
public final class ConfigOracle {
    @SuppressWarnings({"unchecked", "rawtypes"})
    public static void main(String[] args) throws Exception {
        for (String text : Files.readString(Path.of(args[0])).split("\n----\n")) {
            String answer = "accepted";
            try {
                Properties properties = new Properties();
                properties.load(new ByteArrayInputStream(text.getBytes("UTF-8")));
                KafkaConfig config = KafkaConfig.fromProps(properties, false);
                // The socket server does this for each listener.
                for (String listener : properties.getProperty("listeners", "").split(",")) {
                    config.valuesWithPrefixOverride("listener.name." + listener.split(":")[0].trim().toLowerCase() + ".");
                }
                // The log manager does this, and a controller has none.
                if (!properties.getProperty("process.roles", "").equals("controller")) {
                    Map defaults = config.extractLogConfigMap();
                    LogConfig.validateBrokerLogConfigValues(defaults, config.getBoolean("remote.log.storage.system.enable"));
                    new LogConfig(defaults);
                }
            } catch (Exception e) {
                answer = "rejected " + e.toString().replaceAll("\\s+", " ");
            }
            System.out.println("ROW\t" + answer);
        }
    }
}
