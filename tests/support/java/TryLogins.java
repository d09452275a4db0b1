import java.util.List;
import java.util.Properties;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.common.utils.Utils;

/** Connects with each client properties file, and prints whether Kafka's own client gets an answer. */
public class TryLogins {
    public static void main(String[] files) throws Exception {
        for (String file : files) {
            Properties properties = Utils.loadProps(file);
            String result = "accepted";
            try (Admin admin = Admin.create(properties)) {
                admin.describeCluster().clusterId().get();
            } catch (Exception error) {
                result = "refused " + error;
            }
            System.out.println(String.join("\t", List.of("ROW", file, result)));
        }
        Runtime.getRuntime().halt(0);
    }
}
