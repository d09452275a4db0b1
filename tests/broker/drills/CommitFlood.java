import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.TopicPartition;

/** Groups that commit large offsets in turn, until __consumer_offsets has filled the volume. */
final class CommitFlood {
    private static final int GROUPS = 30;
    /** Each partition of the base has more records than this. */
    private static final int MAX_OFFSET = 200;

    private final Admin admin;
    private final List<TopicPartition> partitions;
    private final Thread thread = new Thread(this::commitUntilStopped);
    /** The last acknowledged commit of each group. */
    private final Map<String, Map<TopicPartition, OffsetAndMetadata>> acknowledged = new TreeMap<>();
    /** The commit that got no acknowledgement. It may be in the log all the same. */
    private String lastGroup;
    private Map<TopicPartition, OffsetAndMetadata> lastCommit;

    /** The other groups commit nothing more, and must keep their offsets too. */
    CommitFlood(DrillClient client, List<TopicPartition> partitions, Collection<String> others) throws Exception {
        this.partitions = partitions;
        admin = Admin.create(client.properties());
        for (String group : others) {
            acknowledged.put(group, fetch(admin, group));
        }
        thread.start();
    }

    private void commitUntilStopped() {
        Random random = new Random(1);
        try {
            for (int number = 0; ; number++) {
                lastGroup = "fleet" + number % GROUPS;
                lastCommit = new HashMap<>();
                for (TopicPartition partition : partitions) {
                    byte[] metadata = new byte[1500];
                    random.nextBytes(metadata);
                    lastCommit.put(partition, new OffsetAndMetadata(random.nextInt(MAX_OFFSET), Base64.getEncoder().encodeToString(metadata)));
                }
                admin.alterConsumerGroupOffsets(lastGroup, lastCommit).all().get();
                acknowledged.put(lastGroup, lastCommit);
            }
        } catch (ExecutionException | InterruptedException e) {
            // The full volume ends the commits.
        }
    }

    /** Returns the number of groups that have offsets. No commit is retried afterward. */
    int stop() throws InterruptedException {
        admin.close(Duration.ZERO);
        thread.interrupt();
        thread.join();
        return acknowledged.size();
    }

    /** Returns the groups whose offsets are not those of their last commit. */
    List<String> wrongGroups(Admin reader) throws Exception {
        List<String> wrong = new ArrayList<>();
        for (var entry : acknowledged.entrySet()) {
            var found = fetch(reader, entry.getKey());
            boolean hasLastCommit = entry.getKey().equals(lastGroup) && found.equals(lastCommit);
            if (found.isEmpty() || !found.equals(entry.getValue()) && !hasLastCommit) {
                wrong.add(entry.getKey());
            }
        }
        return wrong;
    }

    private static Map<TopicPartition, OffsetAndMetadata> fetch(Admin admin, String group) throws Exception {
        return admin.listConsumerGroupOffsets(group).partitionsToOffsetAndMetadata().get();
    }
}
