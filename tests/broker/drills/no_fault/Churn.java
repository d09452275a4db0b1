import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.io.PrintStream;
import java.time.Duration;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Properties;
import java.util.Random;
import java.util.concurrent.ConcurrentSkipListMap;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewPartitionReassignment;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.RecordsToDelete;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.TopicPartitionReplica;
import org.apache.kafka.common.config.ConfigResource;

/**
 * Ages a cluster of brokers 1 and 2 with the everyday work of applications and administrators.
 *
 * <pre>java Churn BOOTSTRAP SEED SEGMENT_KEY HAS_SHARE_GROUPS</pre>
 *
 * The line "idle" is answered with the activities that have not succeeded twice yet. "switch" ends the compaction of the topic "switched".
 */
public final class Churn {
    private final String bootstrap;
    private final long seed;
    private final String segmentKey;
    private final Admin admin;
    private final Map<String, Integer> successes = new ConcurrentSkipListMap<>();
    private volatile boolean isSwitched;

    private Churn(String[] args) {
        bootstrap = args[0];
        seed = Long.parseLong(args[1]);
        segmentKey = args[2];
        admin = Admin.create(properties(""));
    }

    public static void main(String[] args) throws Exception {
        PrintStream out = System.out;
        System.setOut(new PrintStream(OutputStream.nullOutputStream()));
        Churn churn = new Churn(args);
        churn.startProducers();
        churn.startAdministrators();
        churn.startConsumerGroup();
        if (Boolean.parseBoolean(args[3])) {
            churn.startShareGroup();
        }
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
        for (String line = in.readLine(); line != null; line = in.readLine()) {
            if (line.equals("switch")) {
                churn.setPolicy("switched", "delete");
                churn.isSwitched = true;
            }
            out.println("OK " + String.join(" ", churn.successes.keySet().stream().filter(name -> churn.successes.get(name) < 2).toList()));
        }
        Runtime.getRuntime().halt(0);
    }

    private void startProducers() throws Exception {
        String compacted = "min.cleanable.dirty.ratio=0.01 delete.retention.ms=1000 cleanup.policy=compact";
        create("table", "1,2/2,1", compacted);
        create("switched", "1,2", compacted);
        create("flipping", "2,1", "retention.ms=30000 " + compacted);
        create("changelog", "1,2", compacted);
        create("windows", "2,1", "retention.ms=8000 " + compacted + ",delete");
        create("repartition", "1,2", "retention.ms=-1");
        create("clicks", "2,1", "retention.ms=4000");
        create("emptied", "1,2", "retention.ms=1000");
        create("sole", "1/2", compacted);
        create("sized", "1/2", "retention.bytes=8192");
        create("moved", "1,2", compacted);
        create("reassigned", "1", compacted);
        var replicated = producer("");
        repeat("writes", 300, random -> {
            write(replicated, random, "table", "flipping", "clicks", "moved");
            if (!isSwitched || random.nextInt(30) == 0) {
                write(replicated, random, "switched");
            }
        });
        repeat("rare-writes", 5000, random -> write(replicated, random, "emptied"));
        var sole = producer("compression.type=lz4");
        repeat("sole-writes", 300, random -> write(sole, random, "sole", "sized", "reassigned"));
        repeat("transactions", 300, random -> {
            try (var producer = producer("transactional.id=stream")) {
                producer.initTransactions();
                for (int number = 0; number < 6; number++) {
                    producer.beginTransaction();
                    write(producer, random, "changelog", "windows", "repartition");
                    Thread.sleep(random.nextInt(600));
                    if (random.nextInt(3) == 0) {
                        producer.abortTransaction();
                    } else {
                        producer.commitTransaction();
                    }
                }
            }
        });
    }

    private void startAdministrators() {
        repeat("purges", 3000, random -> admin.deleteRecords(Map.of(new TopicPartition("repartition", 0), RecordsToDelete.beforeOffset(-1))).all().get());
        repeat("policies", 4000, random -> setPolicy("flipping", random.nextBoolean() ? "compact" : "delete"));
        repeat("topics", 1000, random -> {
            if (admin.listTopics().names().get().contains("scratch")) {
                admin.deleteTopics(List.of("scratch")).all().get();
                Thread.sleep(random.nextInt(2) * 500);
            }
            create("scratch", random.nextBoolean() ? "1/2/1/2" : "1,2/2,1", "");
            try (var producer = producer("")) {
                write(producer, random, "scratch");
            }
        });
        repeat("reassignments", 3000, random -> {
            var target = new NewPartitionReassignment(List.of(1 + random.nextInt(2)));
            admin.alterPartitionReassignments(Map.of(new TopicPartition("reassigned", 0), Optional.of(target))).all().get();
        });
        repeat("moves", 2000, random -> {
            int broker = 1 + random.nextInt(2);
            var dirs = admin.describeLogDirs(List.of(broker)).allDescriptions().get().get(broker);
            String target = dirs.keySet().stream().filter(dir -> !dirs.get(dir).replicaInfos().containsKey(new TopicPartition("moved", 0))).findAny().orElseThrow();
            admin.alterReplicaLogDirs(Map.of(new TopicPartitionReplica("moved", 0, broker), target)).all().get();
        });
    }

    private void startConsumerGroup() {
        var consumer = new KafkaConsumer<String, String>(properties("group.id=readers isolation.level=read_committed auto.offset.reset=earliest"));
        consumer.subscribe(List.of("table", "clicks", "emptied", "repartition", "sized"));
        repeat("commits", 500, random -> {
            consumer.poll(Duration.ofSeconds(5)).iterator().next();
            consumer.commitSync();
        });
    }

    /** Uses reflection, because Kafka 3 has no share consumer to compile against. */
    private void startShareGroup() throws Exception {
        Class<?> type = Class.forName("org.apache.kafka.clients.consumer.KafkaShareConsumer");
        Object consumer = type.getConstructor(Properties.class).newInstance(properties("group.id=workers"));
        type.getMethod("subscribe", Collection.class).invoke(consumer, List.of("clicks"));
        repeat("shares", 500, random -> ((ConsumerRecords<?, ?>) type.getMethod("poll", Duration.class).invoke(consumer, Duration.ofSeconds(5))).iterator().next());
    }

    private interface Activity {
        void run(Random random) throws Exception;
    }

    private void repeat(String name, int meanPauseMs, Activity activity) {
        successes.put(name, 0);
        Random random = new Random(seed + name.hashCode());
        Thread thread = new Thread(() -> {
            while (true) {
                try {
                    Thread.sleep(random.nextInt(2 * meanPauseMs));
                    activity.run(random);
                    successes.merge(name, 1, Integer::sum);
                } catch (Exception e) {
                    // A broker is down, or a poll was empty. "idle" shows an activity that never works.
                }
            }
        });
        thread.setDaemon(true);
        thread.start();
    }

    /** Writes a batch to each partition. Most records replace a recent one, a few stay for long, and a fifth are tombstones. */
    private static void write(KafkaProducer<String, String> producer, Random random, String... topics) {
        for (String topic : topics) {
            for (var partition : producer.partitionsFor(topic)) {
                for (int number = 0; number < 4; number++) {
                    String key = "key" + random.nextInt(random.nextInt(40) == 0 ? 40 : 6);
                    String value = random.nextInt(5) == 0 ? null : Long.toHexString(random.nextLong()).repeat(8);
                    producer.send(new ProducerRecord<>(topic, partition.partition(), key, value));
                }
            }
        }
        producer.flush();
    }

    private void create(String topic, String replicas, String settings) throws Exception {
        Map<Integer, List<Integer>> assignment = new HashMap<>();
        for (String ids : replicas.split("/")) {
            assignment.put(assignment.size(), Arrays.stream(ids.split(",")).map(Integer::valueOf).toList());
        }
        admin.createTopics(List.of(new NewTopic(topic, assignment).configs(parse(segmentKey + "=4096 index.interval.bytes=512 " + settings)))).all().get();
    }

    private void setPolicy(String topic, String policy) throws Exception {
        var change = new AlterConfigOp(new ConfigEntry("cleanup.policy", policy), AlterConfigOp.OpType.SET);
        admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.TOPIC, topic), List.of(change))).all().get();
    }

    private KafkaProducer<String, String> producer(String settings) {
        return new KafkaProducer<>(properties("linger.ms=100 batch.size=2048 request.timeout.ms=5000 delivery.timeout.ms=10000 max.block.ms=10000 " + settings));
    }

    private Properties properties(String settings) {
        Properties properties = new Properties();
        properties.putAll(parse("bootstrap.servers=" + bootstrap + " enable.metrics.push=false " + settings));
        for (String part : List.of("key", "value")) {
            properties.put(part + ".serializer", "org.apache.kafka.common.serialization.StringSerializer");
            properties.put(part + ".deserializer", "org.apache.kafka.common.serialization.StringDeserializer");
        }
        return properties;
    }

    private static Map<String, String> parse(String settings) {
        Map<String, String> values = new HashMap<>();
        for (String setting : settings.split(" ")) {
            values.put(setting.split("=")[0], setting.split("=")[1]);
        }
        return values;
    }
}
