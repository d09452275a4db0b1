import com.yammer.metrics.core.MetricsRegistry;
import java.io.BufferedReader;
import java.io.File;
import java.io.IOException;
import java.io.InputStreamReader;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import org.apache.kafka.server.metrics.KafkaYammerMetrics;

/**
 * Runs programs one after the other: reads a class and its arguments a line, separated by tabs.
 *
 * <pre>java Resident</pre>
 *
 * Behind a program's output comes {@code RESIDENT READY}, once no file of its is open, locked or mapped any more. Where one
 * stays so, the JVM ends with 0 instead; where the program fails, with another status.
 */
public final class Resident {
    /** Ends a tool of Kafka in place of the JVM. */
    private static final class Exited extends Error { }

    public static void main(String[] args) throws Exception {
        catchExits();
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
        for (String line = in.readLine(); line != null; line = in.readLine()) {
            run(line.split("\t", -1));
            if (!release()) {
                break;
            }
            System.out.println("RESIDENT READY");
        }
        Runtime.getRuntime().halt(0);
    }

    private static void run(String[] words) throws Exception {
        try {
            Class.forName(words[0]).getMethod("main", String[].class).invoke(null, (Object) Arrays.copyOfRange(words, 1, words.length));
        } catch (InvocationTargetException e) {
            if (!(e.getCause() instanceof Exited)) {
                e.getCause().printStackTrace();
                Runtime.getRuntime().halt(1);
            }
        }
    }

    private static void catchExits() throws Exception {
        Class<?> exit;
        try {
            exit = Class.forName("org.apache.kafka.common.utils.internals.Exit");
        } catch (ClassNotFoundException e) {
            exit = Class.forName("org.apache.kafka.common.utils.Exit");
        }
        Class<?> type = Class.forName(exit.getName() + "$Procedure");
        Object procedure = Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, (proxy, method, args) -> {
            if ((int) args[0] != 0) {
                Runtime.getRuntime().halt((int) args[0]);
            }
            throw new Exited();
        });
        exit.getMethod("setExitProcedure", type).invoke(null, procedure);
    }

    /** Leaves files to the collector, which closes them as a halt would. Kafka's own close would trim indexes and write snapshots. */
    private static boolean release() throws Exception {
        MetricsRegistry gauges = KafkaYammerMetrics.defaultRegistry();
        List.copyOf(gauges.allMetrics().keySet()).forEach(gauges::removeMetric);
        for (int look = 0; look < 40; look++) {
            if (!holdsFiles()) {
                return true;
            }
            if (look % 20 == 0) {
                System.gc();
            }
            Thread.sleep(50);
        }
        return false;
    }

    private static boolean holdsFiles() throws IOException {
        for (File descriptor : new File("/proc/self/fd").listFiles()) {
            try {
                String file = Files.readSymbolicLink(descriptor.toPath()).toString();
                if (file.startsWith("/") && !file.matches("/(proc|sys)/.*|/dev/\\w+|.*\\.(jar|jsa)|.*/lib/modules")) {
                    return true;
                }
            } catch (IOException e) {
                // Closed meanwhile.
            }
        }
        return Files.readString(Path.of("/proc/self/maps")).contains("index");
    }
}
