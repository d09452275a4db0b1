import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Properties;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.Future;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewPartitionReassignment;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.ElectionType;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * The clients of the salvage test. The same producers write before and after the damage.
 *
 * <pre>java Salvaging BOOTSTRAP FOLDER SEGMENT_KEY</pre>
 *
 * Runs the command in the file FOLDER/command-N for N from 1, and prints "DONE N" after each.
 */
public final class Salvaging {
    static final List<String> CODECS = List.of("none", "gzip", "snappy", "lz4", "zstd");
    static final Random RANDOM = new Random(1);
    static final Map<String, Integer> TOPICS = new java.util.TreeMap<>();
    static final Map<String, KafkaProducer<byte[], byte[]>> PRODUCERS = new HashMap<>();
    static final Properties COMMON = new Properties();
    static Admin admin;

    public static void main(String[] args) throws Exception {
        COMMON.put("bootstrap.servers", args[0]);
        COMMON.put("reconnect.backoff.max.ms", "200");
        admin = Admin.create(COMMON);
        CODECS.forEach(codec -> TOPICS.put(codec, 14));
        TOPICS.putAll(Map.of("idempotent", 36, "compacted", 30, "transactional", 70));
        try {
            for (int number = 1; ; number++) {
                Path file = Path.of(args[1], "command-" + number);
                await(() -> Files.exists(file));
                String[] words = Files.readString(file).split(" ");
                switch (words[0]) {
                    case "create" -> create(args[2]);
                    case "write" -> write(Integer.parseInt(words[1]));
                    case "read" -> read(Path.of(args[1], words[1]));
                    case "replicate" -> replicate();
                    default -> throw new IllegalArgumentException(words[0]);
                }
                System.out.println("DONE " + number + ".");
            }
        } catch (Throwable failure) {
            failure.printStackTrace();
            Runtime.getRuntime().halt(1);
        }
    }

    static void await(Callable<Boolean> condition) throws Exception {
        while (!condition.call()) {
            Thread.sleep(100);
        }
    }

    static void create(String segmentKey) throws Exception {
        List<NewTopic> topics = new ArrayList<>();
        TOPICS.forEach((name, count) -> topics.add(new NewTopic(name, count, (short) 1).configs(Map.of(
            segmentKey, "7000", "index.interval.bytes", "1500", "min.cleanable.dirty.ratio", "0.01",
            "cleanup.policy", name.equals("compacted") ? "compact" : "delete"))));
        admin.createTopics(topics).all().get();
        for (String codec : CODECS) {
            producer(codec, Map.of("compression.type", codec, "enable.idempotence", "false"));
        }
        producer("idempotent-0", Map.of());
        producer("idempotent-1", Map.of("compression.type", "lz4"));
        for (int number = 0; number < 3; number++) {
            producer("transactional-" + number, Map.of("transactional.id", "t" + number)).initTransactions();
        }
        leadersAre(TOPICS.keySet(), 1);
    }

    static KafkaProducer<byte[], byte[]> producer(String name, Map<String, String> settings) {
        Properties properties = new Properties();
        properties.putAll(COMMON);
        properties.putAll(Map.of("linger.ms", "1000", "batch.size", "2048", "retry.backoff.ms", "20"));
        properties.putAll(settings);
        PRODUCERS.put(name, new KafkaProducer<>(properties, new ByteArraySerializer(), new ByteArraySerializer()));
        return PRODUCERS.get(name);
    }

    static void write(int rounds) throws Exception {
        leadersAre(TOPICS.keySet(), 1);
        for (int round = 0; round < rounds; round++) {
            for (String codec : CODECS) {
                send(codec, codec);
            }
            send("idempotent-0", "compacted");
            send("idempotent-" + round % 2, "idempotent");
            transactions(round);
            List<Future<Void>> commits = new ArrayList<>();
            for (int group = 0; group < 30; group++) {
                OffsetAndMetadata offset = new OffsetAndMetadata(round);
                commits.add(admin.alterConsumerGroupOffsets("group" + group, Map.of(new TopicPartition("none", 0), offset)).all());
            }
            for (Future<Void> commit : commits) {
                commit.get();
            }
        }
    }

    /** Two transactions overlap in each round. A third of them abort. */
    static void transactions(int round) throws Exception {
        List<String> names = List.of("transactional-" + round % 3, "transactional-" + (round + 1) % 3);
        names.forEach(name -> PRODUCERS.get(name).beginTransaction());
        try {
            for (String name : List.of(names.get(0), names.get(1), names.get(0))) {
                send(name, "transactional");
            }
        } catch (Exception failure) {
            // Before Kafka 4.0, the sequence runs across transactions. After a lost last batch, an abort starts a new one.
            if (!(failure.getCause() instanceof org.apache.kafka.common.errors.OutOfOrderSequenceException)) {
                throw failure;
            }
            names.forEach(name -> PRODUCERS.get(name).abortTransaction());
            return;
        }
        for (String name : names) {
            if (RANDOM.nextInt(3) == 0) {
                PRODUCERS.get(name).abortTransaction();
            } else {
                PRODUCERS.get(name).commitTransaction();
            }
        }
    }

    /** Writes one batch to each partition, and fails unless the broker accepts all. */
    static void send(String name, String topic) throws Exception {
        List<Future<?>> sent = new ArrayList<>();
        int most = topic.equals("transactional") ? 2 : 6;
        for (int partition = 0; partition < TOPICS.get(topic); partition++) {
            for (int count = 1 + RANDOM.nextInt(most); count > 0; count--) {
                byte[] key = ("key" + RANDOM.nextInt(40)).getBytes(StandardCharsets.UTF_8);
                byte[] value = new byte[20 + RANDOM.nextInt(30 * most)];
                RANDOM.nextBytes(value);
                sent.add(PRODUCERS.get(name).send(new ProducerRecord<>(topic, partition, key, value)));
            }
        }
        PRODUCERS.get(name).flush();
        for (Future<?> future : sent) {
            future.get();
        }
    }

    static List<String> allTopics() {
        List<String> topics = new ArrayList<>(TOPICS.keySet());
        topics.add("__consumer_offsets");
        return topics;
    }

    static List<TopicPartition> partitions(List<String> topics) throws Exception {
        List<TopicPartition> all = new ArrayList<>();
        admin.describeTopics(topics).allTopicNames().get().forEach((name, topic) ->
            topic.partitions().forEach(it -> all.add(new TopicPartition(name, it.partition()))));
        return all;
    }

    static void leadersAre(java.util.Collection<String> topics, int broker) throws Exception {
        await(() -> {
            try {
                return admin.describeTopics(topics).allTopicNames().get().values().stream().flatMap(it -> it.partitions().stream())
                    .allMatch(it -> it.leader() != null && it.leader().id() == broker);
            } catch (java.util.concurrent.ExecutionException notYet) {
                return false;
            }
        });
    }

    /** Writes a line for each record at both isolation levels. An open transaction keeps it from ending. */
    static void read(Path file) throws Exception {
        List<TopicPartition> all = partitions(allTopics());
        Map<TopicPartition, Long> ends = null;
        StringBuilder text = new StringBuilder();
        for (String level : List.of("read_uncommitted", "read_committed")) {
            Properties properties = new Properties();
            properties.putAll(COMMON);
            properties.putAll(Map.of("isolation.level", level, "max.poll.records", "100000", "fetch.max.wait.ms", "20"));
            try (var consumer = new KafkaConsumer<>(properties, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
                ends = ends == null ? consumer.endOffsets(all) : ends;
                consumer.assign(all);
                consumer.seekToBeginning(all);
                long deadline = System.nanoTime() + Duration.ofMinutes(2).toNanos();
                List<TopicPartition> open = new ArrayList<>(all);
                while (!open.isEmpty()) {
                    for (ConsumerRecord<byte[], byte[]> it : consumer.poll(Duration.ofMillis(100))) {
                        text.append(level + " " + it.topic() + "-" + it.partition() + " " + it.offset() + " " + it.timestamp() + "/"
                            + Arrays.hashCode(it.key()) + "/" + Arrays.hashCode(it.value()) + "\n");
                    }
                    Map<TopicPartition, Long> until = ends;
                    open.removeIf(it -> consumer.position(it) >= until.get(it));
                    if (System.nanoTime() > deadline) {
                        throw new IllegalStateException(level + " does not reach the end of " + open);
                    }
                }
            }
        }
        Files.writeString(file, text);
    }

    /** Adds broker 2 to every partition, waits until it is in sync, and lets it lead the topics with producer state. */
    static void replicate() throws Exception {
        await(() -> admin.describeCluster().nodes().get().size() == 2);
        List<String> led = List.of("idempotent", "compacted", "transactional");
        Map<TopicPartition, Optional<NewPartitionReassignment>> moves = new HashMap<>();
        for (TopicPartition it : partitions(allTopics())) {
            moves.put(it, Optional.of(new NewPartitionReassignment(led.contains(it.topic()) ? List.of(2, 1) : List.of(1, 2))));
        }
        admin.alterPartitionReassignments(moves).all().get();
        await(() -> admin.listPartitionReassignments().reassignments().get().isEmpty());
        admin.electLeaders(ElectionType.PREFERRED, new HashSet<>(partitions(led))).partitions().get();
        leadersAre(led, 2);
    }
}
