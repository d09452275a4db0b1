import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.acl.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.AuthorizationException;
import org.apache.kafka.common.errors.TopicAuthorizationException;
import org.apache.kafka.common.errors.TopicExistsException;
import org.apache.kafka.common.resource.*;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * The clients of the tests of metadata repair. Reads one command a line: its name, a bootstrap list and arguments.
 *
 * <p>Each answer is one line that starts with {@code ANSWER ok} or {@code ANSWER failed}.
 */
public final class MetadataProof {
    private static final long TIMEOUT_MS = 120_000;
    /** Default retention deletes records of this age. */
    private static final long OLD_MS = TimeUnit.DAYS.toMillis(30);
    private static final TopicPartition ORDERS = new TopicPartition("orders", 0);
    private static String bootstrap;
    /** Counts the writes of {@link #settle}, so that each has later timestamps. */
    private static long settled;

    public static void main(String[] args) throws Exception {
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
        for (String line = in.readLine(); line != null; line = in.readLine()) {
            String[] words = line.split(" ");
            bootstrap = words[1];
            Admin admin = Admin.create(settings());
            try {
                System.out.println("ANSWER ok " + run(admin, words));
            } catch (Exception e) {
                System.out.println("ANSWER failed " + e.toString().replace('\n', ' '));
            }
            admin.close(Duration.ZERO);
        }
        Runtime.getRuntime().halt(0);
    }

    private static String run(Admin admin, String[] words) throws Exception {
        switch (words[0]) {
            case "fill" -> fill(admin, Short.parseShort(words[2]));
            case "topic" -> {
                create(admin, words[2], 2, Short.parseShort(words[3]), Map.of());
                produce(words[2], 2, 20, 0);
            }
            case "reborn" -> {
                admin.deleteTopics(List.of("reborn")).all().get();
                create(admin, "reborn", 1, Short.parseShort(words[2]), Map.of());
                produce("reborn", 1, 10, TimeUnit.HOURS.toMillis(1));
            }
            case "delete" -> admin.deleteTopics(List.of(words[2])).all().get();
            case "alter" -> alter(admin, words[2], words[3], words[4], words[5]);
            case "describe" -> {
                ConfigResource topic = new ConfigResource(ConfigResource.Type.TOPIC, words[2]);
                StringJoiner all = new StringJoiner(" ");
                admin.describeConfigs(List.of(topic)).all().get().get(topic).entries().forEach(it -> all.add(it.name() + "=" + it.value()));
                return all.toString();
            }
            case "settle" -> settle(admin);
            case "history" -> history(admin);
            case "before-backup" -> {
                createOn(admin, "moved", 2, Map.of());
                createOn(admin, "gone", 3, Map.of());
                produce("moved", 1, 10, 0);
                allow(admin, "bob", "*");
            }
            case "after-backup" -> changeTopics(admin);
            case "login" -> {
                return login(admin, words[2], words[3], List.of(words[4].split(",")));
            }
            case "probe" -> {
                return probe(admin);
            }
            case "granted" -> until(null, () -> admin.describeTopics(List.of("orders")).allTopicNames().get().toString());
            case "more" -> produce("orders", 3, 30, 0);
            case "read" -> {
                return until(words.length > 3 ? words[3] : null, () -> read(admin, List.of(words[2].split(","))));
            }
            case "resume" -> {
                return resume();
            }
            case "write" -> write(admin);
            case "brokers" -> until(words[2], () -> "" + admin.describeCluster().nodes().get().size());
            case "isr" -> until(words[2], () -> "" + admin.describeTopics(List.of("orders")).allTopicNames().get().get("orders")
                .partitions().stream().mapToInt(it -> it.isr().size()).min().orElse(0));
            case "settings" -> {
                ConfigResource table = new ConfigResource(ConfigResource.Type.TOPIC, "table");
                String policy = admin.describeConfigs(List.of(table)).all().get().get(table).get("cleanup.policy").value();
                int acls = admin.describeAcls(AclBindingFilter.ANY).values().get().size();
                return policy + " " + acls + " " + admin.describeUserScramCredentials().all().get().size();
            }
            default -> throw new IllegalArgumentException(words[0]);
        }
        return "";
    }

    /** Repeats an attempt until it returns {@code expected}, or anything if that is null. */
    private static String until(String expected, Callable<String> attempt) throws Exception {
        long end = System.currentTimeMillis() + TIMEOUT_MS;
        while (true) {
            String found;
            try {
                found = attempt.call();
                if (expected == null || expected.equals(found)) {
                    return found;
                }
            } catch (ExecutionException e) {
                found = e.toString();
            }
            if (System.currentTimeMillis() > end) {
                throw new IllegalStateException("expected " + expected + " but found " + found);
            }
            Thread.sleep(300);
        }
    }

    private static Map<String, Object> settings(Object... pairs) {
        Map<String, Object> settings = new HashMap<>(Map.of("bootstrap.servers", bootstrap, "reconnect.backoff.max.ms", 300));
        for (int at = 0; at < pairs.length; at += 2) {
            settings.put((String) pairs[at], pairs[at + 1]);
        }
        return settings;
    }

    private static Producer<String, String> producer(Object... pairs) {
        return new KafkaProducer<>(settings(pairs), new StringSerializer(), new StringSerializer());
    }

    private static Consumer<String, String> consumer(Object... pairs) {
        Map<String, Object> settings = settings(pairs);
        settings.putAll(Map.of("isolation.level", "read_committed", "enable.auto.commit", false, "fetch.max.wait.ms", 20));
        return new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
    }

    private static void create(Admin admin, String topic, int partitions, short replicas, Map<String, String> configs) throws Exception {
        create(admin, new NewTopic(topic, partitions, replicas).configs(configs), partitions);
    }

    /** Creates a topic with one partition on one broker. */
    private static void createOn(Admin admin, String topic, int broker, Map<String, String> configs) throws Exception {
        create(admin, new NewTopic(topic, Map.of(0, List.of(broker))).configs(configs), 1);
    }

    private static void create(Admin admin, NewTopic topic, int partitions) throws Exception {
        until(null, () -> {
            try {
                admin.createTopics(List.of(topic)).all().get();
            } catch (ExecutionException e) {
                if (!(e.getCause() instanceof TopicExistsException)) {
                    throw e;
                }
            }
            return "";
        });
        Map<TopicPartition, OffsetSpec> ends = new HashMap<>();
        for (int partition = 0; partition < partitions; partition++) {
            ends.put(new TopicPartition(topic.name(), partition), OffsetSpec.latest());
        }
        until(null, () -> admin.listOffsets(ends).all().get().toString());
    }

    private static void send(Producer<String, String> producer, String topic, int partitions, int count, long age) throws Exception {
        List<java.util.concurrent.Future<RecordMetadata>> sent = new ArrayList<>();
        for (int number = 0; number < count; number++) {
            long time = System.currentTimeMillis() - age;
            sent.add(producer.send(new ProducerRecord<>(topic, number % partitions, time, "k" + number, UUID.randomUUID().toString())));
        }
        for (var one : sent) {
            one.get();
        }
    }

    private static void produce(String topic, int partitions, int count, long age) throws Exception {
        try (Producer<String, String> producer = producer()) {
            send(producer, topic, partitions, count, age);
        }
    }

    /** Writes old records with one key. Under segment.ms=1, each is in a segment of its own. */
    private static void produceSegments(String topic, int count, long age) throws Exception {
        try (Producer<String, String> producer = producer()) {
            for (int number = 0; number < count; number++) {
                send(producer, topic, 1, 1, age - number * 1000L);
            }
        }
    }

    /** A name or a value of "-" stands for all brokers, or for the removal of the setting. */
    private static void alter(Admin admin, String type, String name, String key, String value) throws Exception {
        ConfigResource resource = new ConfigResource(ConfigResource.Type.valueOf(type.toUpperCase(Locale.ROOT)), name.equals("-") ? "" : name);
        AlterConfigOp.OpType operation = value.equals("-") ? AlterConfigOp.OpType.DELETE : AlterConfigOp.OpType.SET;
        admin.incrementalAlterConfigs(Map.of(resource, List.of(new AlterConfigOp(new ConfigEntry(key, value), operation)))).all().get();
    }

    private static List<Integer> brokers(Admin admin) throws Exception {
        return admin.describeCluster().nodes().get().stream().map(it -> it.id()).sorted().toList();
    }

    /** Waits until retention and the cleaner have each removed new records twice on every broker, so a whole pass has run. */
    private static void settle(Admin admin) throws Exception {
        List<String> expiring = new ArrayList<>();
        List<String> compacted = new ArrayList<>();
        for (int broker : brokers(admin)) {
            expiring.add("expiring" + broker);
            compacted.add("compacted" + broker);
            createOn(admin, "expiring" + broker, broker, Map.of("retention.ms", "1000"));
            createOn(admin, "compacted" + broker, broker, Map.of("cleanup.policy", "compact", "segment.ms", "1", "min.cleanable.dirty.ratio", "0"));
        }
        for (int round = 0; round < 2; round++) {
            for (int index = 0; index < expiring.size(); index++) {
                produce(expiring.get(index), 1, 1, OLD_MS);
                produceSegments(compacted.get(index), 3, OLD_MS - settled++ * 10_000L);
            }
            Map<TopicPartition, OffsetSpec> starts = new HashMap<>();
            Map<TopicPartition, OffsetSpec> ends = new HashMap<>();
            for (String topic : expiring) {
                starts.put(new TopicPartition(topic, 0), OffsetSpec.earliest());
                ends.put(new TopicPartition(topic, 0), OffsetSpec.latest());
            }
            until("" + sum(admin, ends), () -> "" + sum(admin, starts));
            // The active segment and the newest record before it remain.
            until("" + 2 * compacted.size(), () -> read(admin, compacted).split(":")[0]);
        }
    }

    private static long sum(Admin admin, Map<TopicPartition, OffsetSpec> offsets) throws Exception {
        return admin.listOffsets(offsets).all().get().values().stream().mapToLong(it -> it.offset()).sum();
    }

    private static void history(Admin admin) throws Exception {
        alter(admin, "broker", "-", "log.retention.ms", "-1");
        create(admin, "clicks", 1, (short) 1, Map.of("remote.storage.enable", "true", "local.retention.ms", "1", "segment.ms", "1"));
        create(admin, "aged", 1, (short) 1, Map.of());
        produceSegments("clicks", 5, OLD_MS);
        produce("aged", 1, 10, OLD_MS);
    }

    private static void changeTopics(Admin admin) throws Exception {
        admin.deleteTopics(List.of("gone")).all().get();
        admin.createPartitions(Map.of("archive", NewPartitions.increaseTo(2))).all().get();
        produce("archive", 2, 10, OLD_MS);
        admin.alterPartitionReassignments(Map.of(new TopicPartition("moved", 0), Optional.of(new NewPartitionReassignment(List.of(3))))).all().get();
        until("0", () -> "" + admin.listPartitionReassignments().reassignments().get().size());
        produce("moved", 1, 10, 0);
    }

    /** Creates a SCRAM user who may read a topic. */
    private static void allow(Admin admin, String user, String topic) throws Exception {
        admin.createAcls(List.of(new AclBinding(new ResourcePattern(ResourceType.TOPIC, topic, PatternType.LITERAL),
            new AccessControlEntry("User:" + user, "*", AclOperation.READ, AclPermissionType.ALLOW)))).all().get();
        admin.alterUserScramCredentials(List.of(new UserScramCredentialUpsertion(user,
            new ScramCredentialInfo(ScramMechanism.SCRAM_SHA_256, 4096), "secret"))).all().get();
    }

    private static String login(Admin admin, String address, String user, List<String> topics) throws Exception {
        try {
            return read(admin, topics, "bootstrap.servers", address, "security.protocol", "SASL_PLAINTEXT", "sasl.mechanism", "SCRAM-SHA-256",
                "sasl.jaas.config", "org.apache.kafka.common.security.scram.ScramLoginModule required username=" + user + " password=secret;");
        } catch (TopicAuthorizationException e) {
            return "denied";
        }
    }

    /** Returns whether this client may read a topic, create one, use a group, begin a transaction and add an ACL. */
    private static String probe(Admin admin) throws Exception {
        List<Callable<Object>> attempts = List.of(
            () -> read(admin, List.of("orders")),
            () -> admin.createTopics(List.of(new NewTopic("probe", 1, (short) 1))).all().get(),
            () -> admin.listConsumerGroupOffsets("billing").all().get(),
            () -> admin.fenceProducers(List.of("probe")).all().get(),
            () -> admin.createAcls(List.of(new AclBinding(new ResourcePattern(ResourceType.TOPIC, "probe", PatternType.LITERAL),
                new AccessControlEntry("User:probe", "*", AclOperation.READ, AclPermissionType.ALLOW)))).all().get());
        StringJoiner results = new StringJoiner(" ");
        for (Callable<Object> attempt : attempts) {
            try {
                attempt.call();
                results.add("allowed");
            } catch (ExecutionException e) {
                if (!(e.getCause() instanceof AuthorizationException)) {
                    throw e;
                }
                results.add("denied");
            }
        }
        return results.toString();
    }

    private static void fill(Admin admin, short replicas) throws Exception {
        // A topic of this name is created again later, and must not get this retention.
        until("" + replicas, () -> "" + brokers(admin).size());
        createOn(admin, "reborn", brokers(admin).get(replicas - 1), Map.of("retention.ms", "60000"));
        create(admin, "lagged", 1, replicas, Map.of("cleanup.policy", "compact", "segment.ms", "1", "min.compaction.lag.ms", "" + 2 * OLD_MS));
        produceSegments("lagged", 5, OLD_MS);
        create(admin, "orders", 3, replicas, Map.of());
        create(admin, "payments", 2, replicas, Map.of());
        create(admin, "extra", 1, replicas, Map.of());
        create(admin, "archive", 1, replicas, Map.of("retention.ms", "-1"));
        create(admin, "table", 1, replicas, Map.of("cleanup.policy", "compact"));
        produce("orders", 3, 90, 0);
        produce("archive", 1, 20, OLD_MS);
        produce("table", 1, 20, OLD_MS);
        Producer<String, String> producer = producer("transactional.id", "payer");
        producer.initTransactions();
        for (int round = 0; round < 4; round++) {
            producer.beginTransaction();
            send(producer, "payments", 2, 10, 0);
            if (round == 1) {
                producer.abortTransaction();
            } else if (round < 3) {
                producer.commitTransaction();
            }
        }
        // The last transaction stays open.
        producer.close(Duration.ZERO);
        try (Consumer<String, String> consumer = consumer("group.id", "billing")) {
            consumer.assign(List.of(ORDERS));
            consumer.commitSync(Map.of(ORDERS, new OffsetAndMetadata(7)));
        }
        allow(admin, "alice", "orders");
    }

    /** Returns the number of committed records in {@code topics}, and a hash of their offsets, keys and values. */
    private static String read(Admin admin, List<String> topics, Object... login) throws Exception {
        List<TopicPartition> partitions = new ArrayList<>();
        admin.describeTopics(topics).allTopicNames().get()
            .forEach((name, topic) -> topic.partitions().forEach(it -> partitions.add(new TopicPartition(name, it.partition()))));
        List<String> records = new ArrayList<>();
        try (Consumer<String, String> consumer = consumer(login)) {
            consumer.assign(partitions);
            consumer.seekToBeginning(partitions);
            Map<TopicPartition, Long> ends = consumer.endOffsets(partitions);
            long end = System.currentTimeMillis() + TIMEOUT_MS;
            while (partitions.stream().anyMatch(it -> consumer.position(it) < ends.get(it)) && System.currentTimeMillis() < end) {
                consumer.poll(Duration.ofMillis(100))
                    .forEach(it -> records.add(it.topic() + " " + it.partition() + " " + it.offset() + " " + it.key() + " " + it.value()));
            }
        }
        Collections.sort(records);
        return records.size() + ":" + Integer.toHexString(records.hashCode());
    }

    /** Joins the group, and returns the offset of the first record that it gets from orders-0. */
    private static String resume() {
        try (Consumer<String, String> consumer = consumer("group.id", "billing", "auto.offset.reset", "earliest")) {
            consumer.subscribe(List.of("orders"));
            for (long end = System.currentTimeMillis() + TIMEOUT_MS; System.currentTimeMillis() < end; ) {
                for (ConsumerRecord<String, String> record : consumer.poll(Duration.ofMillis(100)).records(ORDERS)) {
                    return "" + record.offset();
                }
            }
        }
        throw new IllegalStateException("the group got no record");
    }

    /** Creates the topic "fresh". Commits 15 records to it and "extra": with the old transactional id, a new one, and none. */
    private static void write(Admin admin) throws Exception {
        create(admin, "fresh", 1, (short) 1, Map.of());
        produce("extra", 1, 5, 0);
        for (String id : List.of("payer", "newcomer")) {
            try (Producer<String, String> producer = producer("transactional.id", id)) {
                producer.initTransactions();
                producer.beginTransaction();
                send(producer, "extra", 1, 3, 0);
                send(producer, "fresh", 1, 2, 0);
                producer.commitTransaction();
            }
        }
        until("15", () -> read(admin, List.of("extra", "fresh")).split(":")[0]);
    }
}
