import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.io.PrintStream;
import java.io.PrintWriter;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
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
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import java.util.zip.CRC32;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.ListTopicsOptions;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.admin.RecordsToDelete;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.ElectionType;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.acl.AccessControlEntry;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.acl.AclPermissionType;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.resource.PatternType;
import org.apache.kafka.common.resource.ResourcePattern;
import org.apache.kafka.common.resource.ResourceType;
import org.apache.kafka.common.TopicPartitionInfo;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * The applications of a drill: they write the ledger, and read back what the cluster has.
 *
 * <pre>java DrillClient BOOTSTRAP LEDGER</pre>
 *
 * It reads a command a line and answers "OK ..." or "ERROR ...". ledger.rs describes the ledger, and reading.rs the result of "read".
 */
public final class DrillClient {
    private static final int BATCH = 5;
    /** About how many records of each partition are searched by their time. */
    private static final int SEARCHES = 12;
    private static final long DAY = 86_400_000L;
    /** How long a consumer may make no progress before it counts as stuck. */
    private static final Duration STALL = Duration.ofSeconds(20);
    private static final Duration REQUEST = Duration.ofSeconds(60);

    private final String bootstrap;
    private final PrintWriter ledger;
    private String transactionalId = "teller";
    /** The next id of a record or a transaction. */
    private final AtomicLong ids = new AtomicLong();
    private final AtomicLong acknowledged = new AtomicLong();
    /** The highest acknowledged offset of each partition. */
    private final Map<TopicPartition, Long> highest = new ConcurrentHashMap<>();
    private final Map<String, Integer> partitionCounts = new TreeMap<>();
    /** The partitions in which each group has committed. */
    private final Map<String, Set<TopicPartition>> groups = new TreeMap<>();
    private final Map<String, KafkaProducer<byte[], byte[]>> producers = new ConcurrentHashMap<>();
    private final Map<String, List<SteadyProducer>> steady = new HashMap<>();
    /** The records of "expiring" that Kafka has not acknowledged in time. */
    private final AtomicLong timeouts = new AtomicLong();
    private Thread load;
    private CommitFlood commitFlood;
    private volatile boolean isStopping;

    private DrillClient(String bootstrap, Path path) throws IOException {
        this.bootstrap = bootstrap;
        ledger = new PrintWriter(Files.newBufferedWriter(path, StandardOpenOption.CREATE, StandardOpenOption.APPEND));
        for (String line : Files.readAllLines(path)) {
            String[] words = line.split(" ");
            ids.incrementAndGet();
            switch (words[0]) {
                case "topic" -> partitionCounts.put(words[1], Integer.valueOf(words[2]));
                case "acked" -> highest.merge(partition(words[2]), Long.valueOf(words[3]), Math::max);
                case "committed" -> groups.computeIfAbsent(words[1], group -> new HashSet<>()).add(partition(words[2]));
                default -> { }
            }
        }
    }

    public static void main(String[] args) throws Exception {
        // Clients log while brokers are down. The pipe is not read between two commands, so it would fill up.
        PrintStream out = System.out;
        System.setOut(new PrintStream(OutputStream.nullOutputStream()));
        DrillClient client = new DrillClient(args[0], Path.of(args[1]));
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
        for (String line = in.readLine(); line != null; line = in.readLine()) {
            String answer;
            try {
                answer = "OK " + client.run(line.split(" "));
            } catch (Exception e) {
                answer = "ERROR " + e;
            }
            client.ledger.flush();
            out.println(answer.replace('\n', ' '));
        }
        Runtime.getRuntime().halt(0);
    }

    private String run(String[] words) throws Exception {
        List<String> rest = Arrays.asList(words).subList(1, words.length);
        switch (words[0]) {
            // create TOPIC REPLICAS/REPLICAS.. KEY=VALUE..
            case "create" -> {
                int count = create(words[1], words[2], rest.subList(2, rest.size()));
                partitionCounts.put(words[1], count);
                ledger.println("topic " + words[1] + " " + count);
            }
            // write ROUNDS AGE_IN_DAYS TOPIC..: a round writes one batch to each partition.
            case "write" -> {
                for (int round = 0; round < Integer.parseInt(words[1]); round++) {
                    write(partitionsOf(rest.subList(2, rest.size())), 200, Long.parseLong(words[2]), round % 3 == 1);
                }
            }
            // fill ROUNDS RECORD_BYTES TOPIC
            case "fill" -> {
                for (int round = 0; round < Integer.parseInt(words[1]); round++) {
                    write(partitionsOf(List.of(words[3])), Integer.parseInt(words[2]), 0, round % 3 == 1);
                }
            }
            // load RECORD_BYTES TOPIC_OR_PARTITION..: writes in the background, until a write fails or "stop" ends it.
            case "load" -> startLoad(Integer.parseInt(words[1]), partitionsOf(rest.subList(1, rest.size())));
            case "acknowledged" -> {
                return "" + (rest.isEmpty() ? acknowledged.get() : steady.get(words[1]).stream().mapToLong(it -> it.acknowledged.get()).sum());
            }
            // history TOPIC_OR_PARTITION BYTES_PER_SECOND BYTES
            case "history" -> new SteadyProducer(this, words[1], words[2], 0).writeHistory(Long.parseLong(words[3]));
            // steady TOPIC BYTES_PER_SECOND CLIENTS: each client writes that much until "end-steady TOPIC". "acknowledged TOPIC" counts its records.
            case "steady" -> steady.computeIfAbsent(words[1], topic ->
                IntStream.range(0, Integer.parseInt(words[3])).mapToObj(number -> new SteadyProducer(this, topic, words[2], number).start()).toList());
            case "end-steady" -> {
                for (SteadyProducer producer : steady.remove(words[1])) {
                    producer.stop();
                }
            }
            // expiring TOPIC REPLICAS: keeps writing to a new topic whose records expire within seconds. They are not in the ledger.
            case "expiring" -> writeExpiring(words[1], words[2]);
            case "timeouts" -> {
                return "" + timeouts;
            }
            case "retention-runs" -> ledger.println(words[0]);
            // delete-records PARTITION BELOW_OFFSET
            case "delete-records" -> {
                var request = Map.of(partition(words[1]), RecordsToDelete.beforeOffset(Long.parseLong(words[2])));
                withAdmin(admin -> admin.deleteRecords(request).all().get());
                ledger.println("deleted " + words[1] + " " + words[2]);
            }
            // allow-all-but PRINCIPAL TOPIC
            case "allow-all-but" -> withAdmin(admin -> admin.createAcls(allowAllBut(words[1], words[2])).all().get());
            case "stop" -> stop();
            // commit GROUP PERCENT with-epoch|without-epoch TOPIC..: the group reads that part of each partition.
            case "commit" -> commit(words[1], Integer.parseInt(words[2]), words[3].equals("with-epoch"), rest.subList(3, rest.size()));
            // flood-commits TOPIC..: many groups commit in the background, until "end-commits", which counts all groups.
            case "flood-commits" -> commitFlood = new CommitFlood(this, partitionsOf(rest), groups.keySet());
            case "end-commits" -> {
                return "" + commitFlood.stop();
            }
            // wrong-groups: those whose offsets are not the ones that they had at "end-commits".
            case "wrong-groups" -> {
                return String.join(" ", withAdmin(commitFlood::wrongGroups));
            }
            case "brokers" -> {
                return withAdmin(admin -> String.join(" ", admin.describeCluster().nodes().get().stream().map(Node::idString).toList()));
            }
            // isr PARTITION: its in-sync replicas, comma-separated.
            case "isr" -> {
                return withAdmin(admin -> String.join(",", describe(admin).get(partition(words[1])).isr().stream().map(Node::idString).sorted().toList()));
            }
            case "new-transactional-id" -> transactionalId += "-new";
            case "elect-preferred" -> withAdmin(admin -> admin.electLeaders(ElectionType.PREFERRED, null).partitions().get());
            // problems GONE_BROKER..: empty for a healthy cluster.
            case "problems" -> {
                return withAdmin(admin -> problems(admin, rest));
            }
            // retention-pass BROKER..
            case "retention-pass" -> awaitRetentionPass(rest);
            case "go-on" -> goOn();
            // read FILE all|records
            case "read" -> read(Path.of(words[1]), words[2].equals("all"));
            default -> throw new IllegalArgumentException(words[0]);
        }
        return "";
    }

    private int create(String topic, String replicas, List<String> settings) throws Exception {
        Map<Integer, List<Integer>> assignment = new HashMap<>();
        for (String ids : replicas.split("/")) {
            assignment.put(assignment.size(), Arrays.stream(ids.split(",")).map(Integer::valueOf).toList());
        }
        Map<String, String> configs = new HashMap<>();
        settings.forEach(setting -> configs.put(setting.split("=")[0], setting.split("=")[1]));
        withAdmin(admin -> admin.createTopics(List.of(new NewTopic(topic, assignment).configs(configs))).all().get());
        return assignment.size();
    }

    private static List<AclBinding> allowAllBut(String principal, String topic) {
        var allow = new AccessControlEntry(principal, "*", AclOperation.ALL, AclPermissionType.ALLOW);
        var deny = new AccessControlEntry(principal, "*", AclOperation.ALL, AclPermissionType.DENY);
        return List.of(
            new AclBinding(new ResourcePattern(ResourceType.CLUSTER, "kafka-cluster", PatternType.LITERAL), allow),
            new AclBinding(new ResourcePattern(ResourceType.GROUP, "*", PatternType.LITERAL), allow),
            new AclBinding(new ResourcePattern(ResourceType.TRANSACTIONAL_ID, "*", PatternType.LITERAL), allow),
            new AclBinding(new ResourcePattern(ResourceType.TOPIC, "*", PatternType.LITERAL), allow),
            new AclBinding(new ResourcePattern(ResourceType.TOPIC, topic, PatternType.LITERAL), deny));
    }

    /** Writes a batch to each partition, and returns the last offset of each. The topic "payments" gets a transaction. */
    private Map<TopicPartition, Long> write(List<TopicPartition> partitions, int bytes, long ageInDays, boolean aborts) throws Exception {
        Map<TopicPartition, Future<RecordMetadata>> last = new HashMap<>();
        long transaction = -1;
        for (TopicPartition partition : partitions) {
            boolean isTransactional = partition.topic().equals("payments");
            KafkaProducer<byte[], byte[]> producer = producer(isTransactional ? "transactional" : partition.topic().equals("archive") ? "lz4" : "plain");
            if (isTransactional && transaction < 0) {
                transaction = ids.getAndIncrement();
                producer.beginTransaction();
            }
            for (int number = 0; number < BATCH; number++) {
                last.put(partition, send(producer, partition, bytes, System.currentTimeMillis() - ageInDays * DAY, isTransactional ? transaction : -1));
            }
        }
        producers.values().forEach(KafkaProducer::flush);
        Map<TopicPartition, Long> offsets = new HashMap<>();
        for (var entry : last.entrySet()) {
            offsets.put(entry.getKey(), entry.getValue().get().offset());
        }
        if (transaction >= 0) {
            // The ledger gets the intent first: a commit whose answer is lost may still have happened.
            ledger.println("transaction " + transaction + (aborts ? " aborted" : " committing"));
            if (aborts) {
                producer("transactional").abortTransaction();
            } else {
                producer("transactional").commitTransaction();
                ledger.println("transaction " + transaction + " committed");
            }
        }
        return offsets;
    }

    Future<RecordMetadata> send(KafkaProducer<byte[], byte[]> producer, TopicPartition partition, int bytes, long timestamp, long transaction) {
        long id = ids.getAndIncrement();
        // Half of the records of "profiles" replace an older one, and so do all of "balances".
        String key = partition.topic().equals("profiles") && id % 2 == 0 ? "user" + id % 20 : "key" + id;
        if (partition.topic().equals("balances")) {
            key = "account" + id % 50;
        }
        byte[] value = new byte[bytes];
        new Random(id).nextBytes(value);
        ByteBuffer.wrap(value).putLong(id);
        byte[] keyBytes = key.getBytes(StandardCharsets.UTF_8);
        boolean isExpired = partition.topic().equals("sessions") && timestamp <= System.currentTimeMillis() - DAY;
        ledger.println("sent " + id + " " + partition + " " + key + " " + checksum(timestamp, keyBytes, value) + " " + transaction + " " + isExpired);
        return producer.send(new ProducerRecord<>(partition.topic(), partition.partition(), timestamp, keyBytes, value), (metadata, error) -> {
            if (error == null) {
                ledger.println("acked " + id + " " + partition + " " + metadata.offset());
                highest.merge(partition, metadata.offset(), Math::max);
                acknowledged.incrementAndGet();
            }
        });
    }

    private void writeExpiring(String topic, String replicas) throws Exception {
        create(topic, replicas, List.of("retention.ms=10000", "segment.ms=5000"));
        Properties properties = properties();
        properties.put("request.timeout.ms", "20000");
        properties.put("delivery.timeout.ms", "30000");
        var producer = new KafkaProducer<>(properties, new ByteArraySerializer(), new ByteArraySerializer());
        Runnable write = () -> producer.send(new ProducerRecord<>(topic, new byte[10_000]), (metadata, error) -> {
            if (error != null) {
                timeouts.incrementAndGet();
            }
        });
        Executors.newSingleThreadScheduledExecutor().scheduleAtFixedRate(write, 0, 1, TimeUnit.SECONDS);
    }

    private void startLoad(int bytes, List<TopicPartition> partitions) {
        load = new Thread(() -> {
            try {
                for (int round = 0; !isStopping; round++) {
                    write(partitions, bytes, 0, round % 3 == 1);
                }
            } catch (Exception e) {
                // The fault ends the load. The ledger shows which records have no acknowledgement.
            }
        });
        load.start();
    }

    /** Ends the producers as a crash of the application would, so that none retries into the repaired cluster. */
    private void stop() throws InterruptedException {
        isStopping = true;
        while (load != null && load.isAlive()) {
            producers.values().forEach(producer -> producer.close(Duration.ZERO));
            load.interrupt();
            load.join(100);
        }
        producers.values().forEach(producer -> producer.close(Duration.ZERO));
        producers.clear();
        isStopping = false;
    }

    private void commit(String group, int percent, boolean withEpoch, List<String> topics) {
        Map<TopicPartition, OffsetAndMetadata> commits = new HashMap<>();
        try (var consumer = consumer(group, "read_committed")) {
            for (TopicPartition partition : partitionsOf(topics)) {
                List<ConsumerRecord<byte[], byte[]>> records = new ArrayList<>();
                consume(consumer, partition, true, records::add);
                var last = records.get(records.size() * percent / 100 - 1);
                commits.put(partition, new OffsetAndMetadata(last.offset() + 1, withEpoch ? last.leaderEpoch() : Optional.empty(), ""));
            }
            consumer.commitSync(commits);
        }
        commits.forEach((partition, commit) -> ledger.println("committed " + group + " " + partition + " " + commit.offset()));
        groups.computeIfAbsent(group, name -> new HashSet<>()).addAll(commits.keySet());
    }

    private String problems(Admin admin, List<String> gone) throws Exception {
        Set<String> problems = new TreeSet<>();
        Map<TopicPartition, TopicPartitionInfo> partitions = describe(admin);
        for (TopicPartition partition : partitionsOf(List.copyOf(partitionCounts.keySet()))) {
            if (!partitions.containsKey(partition)) {
                problems.add(partition + " does not exist");
            }
        }
        partitions.forEach((partition, info) -> {
            List<Integer> expected = info.replicas().stream().filter(node -> !gone.contains(node.idString())).map(Node::id).toList();
            if (!expected.isEmpty() && !hasLeader(info)) {
                problems.add(partition + " has no leader");
            } else if (!info.isr().stream().map(Node::id).toList().containsAll(expected)) {
                problems.add(partition + " is under-replicated");
            }
        });
        List<Integer> brokers = admin.describeCluster().nodes().get().stream().map(Node::id).toList();
        admin.describeLogDirs(brokers).allDescriptions().get().values().forEach(dirs -> dirs.forEach((dir, description) -> {
            if (description.error() != null) {
                problems.add(dir + " is offline");
            }
        }));
        return String.join("; ", problems);
    }

    /** Waits until each broker has deleted an expired record twice, so that one whole retention pass lies between. */
    private void awaitRetentionPass(List<String> brokers) throws Exception {
        create("canary", String.join("/", brokers), List.of("retention.ms=1000"));
        for (int pass = 0; pass < 2; pass++) {
            Map<TopicPartition, Long> written = new HashMap<>();
            for (int number = 0; number < brokers.size(); number++) {
                var sent = producer("plain").send(new ProducerRecord<>("canary", number, System.currentTimeMillis() - DAY, null, new byte[1]));
                producer("plain").flush();
                written.put(new TopicPartition("canary", number), sent.get().offset());
            }
            long begin = System.nanoTime();
            withAdmin(admin -> {
                var broker = new ConfigResource(ConfigResource.Type.BROKER, brokers.get(0));
                var interval = admin.describeConfigs(List.of(broker)).all().get().get(broker).get("log.retention.check.interval.ms");
                long deadline = begin + REQUEST.plusMillis(Long.parseLong(interval.value())).toNanos();
                for (var entry : written.entrySet()) {
                    var request = Map.of(entry.getKey(), OffsetSpec.earliest());
                    while (admin.listOffsets(request).partitionResult(entry.getKey()).get().offset() <= entry.getValue()) {
                        if (System.nanoTime() > deadline) {
                            throw new IllegalStateException("retention does not run for " + entry.getKey());
                        }
                        Thread.sleep(200);
                    }
                }
                return null;
            });
        }
    }

    /** Restarts the producers. Each partition grows past its old end, so that a commit beyond a lost tail looks valid again. */
    private void goOn() throws Exception {
        ledger.println("repaired");
        Map<TopicPartition, Long> oldEnds = new HashMap<>(highest);
        Map<TopicPartition, TopicPartitionInfo> partitions = withAdmin(DrillClient::describe);
        List<TopicPartition> open = new ArrayList<>(partitionsOf(List.copyOf(partitionCounts.keySet())));
        open.removeIf(partition -> !hasLeader(partitions.get(partition)));
        while (!open.isEmpty()) {
            Map<TopicPartition, Long> ends = write(open, 16, 0, false);
            open.removeIf(partition -> ends.get(partition) > oldEnds.getOrDefault(partition, -1L));
        }
        // A commit returns before its markers are written. A new producer with the same id has to wait for them.
        stop();
        producer("transactional");
        stop();
    }

    private void read(Path file, boolean isAll) throws Exception {
        Map<TopicPartition, TopicPartitionInfo> known = withAdmin(DrillClient::describe);
        List<TopicPartition> partitions = new ArrayList<>(partitionsOf(List.copyOf(partitionCounts.keySet())));
        partitions.retainAll(known.keySet());
        try (PrintWriter out = new PrintWriter(Files.newBufferedWriter(file))) {
            partitions.stream().filter(partition -> !hasLeader(known.get(partition))).forEach(partition -> out.println("leaderless " + partition));
            partitions.removeIf(partition -> !hasLeader(known.get(partition)));
            read(out, "uncommitted", null, partitions);
            if (isAll) {
                read(out, "committed", null, partitions.stream().filter(partition -> partition.topic().equals("payments")).toList());
                groups.forEach((group, own) -> read(out, group, group, partitions.stream().filter(own::contains).toList()));
            }
        }
    }

    private void read(PrintWriter out, String reader, String group, List<TopicPartition> partitions) {
        out.println("reader " + reader);
        try (var consumer = consumer(group, reader.equals("uncommitted") ? "read_uncommitted" : "read_committed")) {
            for (TopicPartition partition : partitions) {
                AtomicLong next = new AtomicLong();
                TreeMap<Long, Long> times = new TreeMap<>();
                try {
                    consume(consumer, partition, group == null, record -> {
                        byte[] value = record.value();
                        long id = value == null || value.length < 8 ? -1 : ByteBuffer.wrap(value).getLong();
                        out.println("record " + partition + " " + record.offset() + " " + id + " " + checksum(record.timestamp(), record.key(), value));
                        next.set(record.offset() + 1);
                        times.put(record.offset(), record.timestamp());
                    });
                    if (reader.equals("uncommitted")) {
                        searchByTime(out, consumer, partition, times);
                    }
                } catch (KafkaException e) {
                    out.println("stuck " + partition + " " + next + " " + (e + " " + e.getCause()).replace('\n', ' '));
                }
            }
        }
    }

    /** Searches for times all through a partition. A consumer that starts at the answer must get the first record that is new enough. */
    private static void searchByTime(PrintWriter out, KafkaConsumer<byte[], byte[]> consumer, TopicPartition partition, TreeMap<Long, Long> times) {
        List<Long> all = List.copyOf(times.values());
        for (int at = 0; at < all.size(); at += Math.max(1, all.size() / SEARCHES)) {
            // A time just after a record can be in a gap that the repair has left.
            for (long time : List.of(all.get(at), all.get(at) + 1)) {
                Long wanted = times.entrySet().stream().filter(entry -> entry.getValue() >= time).map(Map.Entry::getKey).findFirst().orElse(null);
                var answer = consumer.offsetsForTimes(Map.of(partition, time)).get(partition);
                // The answer can be a transaction marker, which no consumer gets.
                if (wanted != null && (answer == null || answer.offset() > wanted)) {
                    out.println("missed " + partition + " " + wanted);
                }
            }
        }
    }

    /** Reads to the end of a partition, from its start or from the group's commit. */
    private static void consume(KafkaConsumer<byte[], byte[]> consumer, TopicPartition partition, boolean fromStart, Consumer<ConsumerRecord<byte[], byte[]>> each) {
        List<TopicPartition> only = List.of(partition);
        consumer.assign(only);
        if (fromStart) {
            consumer.seekToBeginning(only);
        }
        long end = consumer.endOffsets(only).get(partition);
        long deadline = System.nanoTime() + STALL.toNanos();
        for (long position = consumer.position(partition); position < end; ) {
            consumer.poll(Duration.ofMillis(100)).forEach(each);
            if (consumer.position(partition) != position) {
                position = consumer.position(partition);
                deadline = System.nanoTime() + STALL.toNanos();
            } else if (System.nanoTime() > deadline) {
                throw new KafkaException("no progress at offset " + position);
            }
        }
    }

    private static Map<TopicPartition, TopicPartitionInfo> describe(Admin admin) throws Exception {
        Map<TopicPartition, TopicPartitionInfo> partitions = new HashMap<>();
        Set<String> names = admin.listTopics(new ListTopicsOptions().listInternal(true)).names().get();
        admin.describeTopics(names).allTopicNames().get().forEach((name, topic) ->
            topic.partitions().forEach(info -> partitions.put(new TopicPartition(name, info.partition()), info)));
        return partitions;
    }

    private static boolean hasLeader(TopicPartitionInfo info) {
        return info.leader() != null && info.leader().id() >= 0;
    }

    private interface AdminCall<T> {
        T apply(Admin admin) throws Exception;
    }

    /** Uses a new client for each call, so that none keeps reconnecting to a dead broker. */
    private <T> T withAdmin(AdminCall<T> call) throws Exception {
        Properties properties = properties();
        properties.put("request.timeout.ms", "15000");
        properties.put("default.api.timeout.ms", "15000");
        Admin admin = Admin.create(properties);
        try {
            return call.apply(admin);
        } finally {
            admin.close(Duration.ZERO);
        }
    }

    private KafkaProducer<byte[], byte[]> producer(String kind) {
        KafkaProducer<byte[], byte[]> producer = producers.get(kind);
        if (producer == null) {
            Properties properties = properties();
            // Only a flush sends, so the batches do not depend on timing.
            properties.put("linger.ms", "10000");
            properties.put("delivery.timeout.ms", "" + REQUEST.toMillis());
            properties.put("max.in.flight.requests.per.connection", "1");
            properties.put("max.request.size", "2000000");
            properties.put("compression.type", kind.equals("lz4") ? "lz4" : "none");
            if (kind.equals("transactional")) {
                properties.put("transactional.id", transactionalId);
            }
            producer = new KafkaProducer<>(properties, new ByteArraySerializer(), new ByteArraySerializer());
            producers.put(kind, producer);
            if (kind.equals("transactional")) {
                producer.initTransactions();
            }
        }
        return producer;
    }

    private KafkaConsumer<byte[], byte[]> consumer(String group, String isolation) {
        Properties properties = properties();
        if (group != null) {
            properties.put("group.id", group);
        }
        properties.put("isolation.level", isolation);
        properties.put("enable.auto.commit", "false");
        properties.put("auto.offset.reset", "earliest");
        properties.put("fetch.max.wait.ms", "10");
        properties.put("max.poll.records", "100000");
        properties.put("default.api.timeout.ms", "" + STALL.toMillis());
        return new KafkaConsumer<>(properties, new ByteArrayDeserializer(), new ByteArrayDeserializer());
    }

    Properties properties() {
        Properties properties = new Properties();
        properties.put("bootstrap.servers", bootstrap);
        properties.put("enable.metrics.push", "false");
        properties.put("retry.backoff.max.ms", "300");
        return properties;
    }

    /** Returns the partitions of each topic in names. A name with a dash is one partition. */
    List<TopicPartition> partitionsOf(List<String> names) {
        List<TopicPartition> partitions = new ArrayList<>();
        for (String name : names) {
            if (name.contains("-")) {
                partitions.add(partition(name));
                continue;
            }
            for (int number = 0; number < partitionCounts.get(name); number++) {
                partitions.add(new TopicPartition(name, number));
            }
        }
        return partitions;
    }

    private static TopicPartition partition(String name) {
        int dash = name.lastIndexOf('-');
        return new TopicPartition(name.substring(0, dash), Integer.parseInt(name.substring(dash + 1)));
    }

    private static long checksum(long timestamp, byte[] key, byte[] value) {
        CRC32 crc = new CRC32();
        crc.update(ByteBuffer.allocate(8).putLong(timestamp).array());
        crc.update(key == null ? new byte[0] : key);
        crc.update(value == null ? new byte[0] : value);
        return crc.getValue();
    }
}
