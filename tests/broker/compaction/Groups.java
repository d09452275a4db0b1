import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/** Fills __consumer_offsets with the history of classic and consumer groups, and reads their offsets back. */
final class Groups {
    static final String TOPIC = "input";
    static final int PARTITIONS = 3;
    static final int RECORDS = 100;
    /** The groups that are not named classic use the newest protocol of the release. */
    private static final List<String> NAMES = List.of("classic-a", "classic-b", "consumer-a", "consumer-b");
    private static final String TRANSACTIONAL = "classic-transactional";
    private static final String DELETED = "consumer-deleted";

    private final CompactionClient client;
    private final Random random;
    private final String newestProtocol;
    /** The acknowledged commits, by group and partition. */
    private final Map<String, String> committed = new TreeMap<>();

    Groups(CompactionClient client, long seed, String newestProtocol) {
        this.newestProtocol = newestProtocol;
        this.client = client;
        random = new Random(seed);
    }

    void createTopic() throws Exception {
        client.admin.createTopics(List.of(new NewTopic(TOPIC, PARTITIONS, (short) 1))).all().get();
        client.awaitLeaders(List.of(TOPIC));
        try (var producer = new KafkaProducer<>(client.properties(), new ByteArraySerializer(), new ByteArraySerializer())) {
            for (int number = 0; number < PARTITIONS * RECORDS; number++) {
                producer.send(new ProducerRecord<>(TOPIC, number % PARTITIONS, null, new byte[10]));
            }
        }
    }

    /** Lets members join, commit and leave. If asked, the last member of each "-b" group stays. */
    void churn(boolean keepsMembers) throws Exception {
        for (String group : NAMES) {
            for (int member = 0; member < 3; member++) {
                var consumer = join(group);
                for (int commit = 0; commit < 25; commit++) {
                    var offsets = offsets();
                    consumer.commitSync(offsets);
                    note(group, offsets);
                }
                if (!keepsMembers || member < 2 || group.endsWith("-a")) {
                    consumer.close();
                }
            }
        }
        try (var consumer = join(DELETED)) {
            consumer.commitSync(offsets());
        }
        client.admin.deleteConsumerGroups(List.of(DELETED)).all().get();
        var dropped = new TopicPartition(TOPIC, 2);
        client.admin.deleteConsumerGroupOffsets("classic-a", Set.of(dropped)).all().get();
        committed.remove("classic-a/" + dropped);
        commitInTransactions();
    }

    /** The last transaction is aborted, so the newest record of each key does not count. */
    private void commitInTransactions() throws Exception {
        Properties properties = client.properties();
        properties.put("transactional.id", TRANSACTIONAL);
        try (var consumer = join(TRANSACTIONAL); var producer = new KafkaProducer<>(properties, new ByteArraySerializer(), new ByteArraySerializer())) {
            producer.initTransactions();
            for (int number = 0; number < 6; number++) {
                var offsets = offsets();
                producer.beginTransaction();
                producer.sendOffsetsToTransaction(offsets, consumer.groupMetadata());
                if (number % 3 == 2) {
                    producer.abortTransaction();
                } else {
                    producer.commitTransaction();
                    note(TRANSACTIONAL, offsets);
                }
            }
        }
        client.awaitMarkers(TRANSACTIONAL);
    }

    private Map<TopicPartition, OffsetAndMetadata> offsets() {
        Map<TopicPartition, OffsetAndMetadata> offsets = new HashMap<>();
        for (int partition = 0; partition < PARTITIONS; partition++) {
            offsets.put(new TopicPartition(TOPIC, partition), new OffsetAndMetadata(1 + random.nextInt(RECORDS - 1), "m" + random.nextLong()));
        }
        return offsets;
    }

    private void note(String group, Map<TopicPartition, OffsetAndMetadata> offsets) {
        offsets.forEach((partition, commit) -> committed.put(group + "/" + partition, commit.offset() + ":" + commit.metadata()));
    }

    String committed() {
        return committed.toString();
    }

    /** Returns the offsets that the coordinator has, in the form of {@link #committed}. */
    String fetch() throws Exception {
        Map<String, String> found = new TreeMap<>();
        List<String> groups = new ArrayList<>(NAMES);
        groups.addAll(List.of(TRANSACTIONAL, DELETED));
        for (String group : groups) {
            client.admin.listConsumerGroupOffsets(group).partitionsToOffsetAndMetadata().get()
                .forEach((partition, commit) -> found.put(group + "/" + partition, commit.offset() + ":" + commit.metadata()));
        }
        return found.toString();
    }

    /** Returns the position at which a new member of each empty group begins. */
    String resume() throws Exception {
        Map<String, Long> positions = new TreeMap<>();
        for (String group : List.of("classic-a", "consumer-a")) {
            try (var consumer = join(group)) {
                consumer.assignment().forEach(partition -> positions.put(group + "/" + partition, consumer.position(partition)));
            }
        }
        return positions.toString();
    }

    /** Returns a member that has all partitions, and has consumed nothing. */
    private KafkaConsumer<byte[], byte[]> join(String group) throws Exception {
        Properties properties = client.properties();
        properties.put("group.id", group);
        properties.put("group.protocol", group.startsWith("classic") ? "classic" : newestProtocol);
        properties.put("enable.auto.commit", "false");
        properties.put("auto.offset.reset", "earliest");
        properties.put("fetch.max.wait.ms", "10");
        var consumer = new KafkaConsumer<>(properties, new ByteArrayDeserializer(), new ByteArrayDeserializer());
        consumer.subscribe(List.of(TOPIC));
        CompactionClient.await("a member joins " + group, () -> {
            var records = consumer.poll(Duration.ofMillis(20));
            records.partitions().forEach(partition -> consumer.seek(partition, records.records(partition).get(0).offset()));
            return consumer.assignment().size() == PARTITIONS;
        });
        return consumer;
    }
}
