import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.io.PrintStream;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Properties;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewPartitionReassignment;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.admin.ProducerState;
import org.apache.kafka.clients.admin.TransactionListing;
import org.apache.kafka.clients.admin.TransactionState;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.ElectionType;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.RetriableException;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.SimpleRecord;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.utils.Utils;

/**
 * The applications of the compaction tests. It reads a command a line and answers "OK ..." or "ERROR ...".
 *
 * <pre>java CompactionClient SEED LOGS NEWEST_GROUP_PROTOCOL</pre>
 */
public final class CompactionClient {
    /** Commands whose classes only some releases have. */
    public interface Commands {
        String run(CompactionClient client, String[] words) throws Exception;
    }

    private static final Duration TIMEOUT = Duration.ofMinutes(4);

    Admin admin;
    private String bootstrap;
    private final List<TopicPartition> partitions;
    private final SeededLogs logs;
    private final Groups groups;

    private CompactionClient(long seed, int count, String protocol) {
        partitions = IntStream.range(0, count).mapToObj(number -> new TopicPartition("log" + number, 0)).toList();
        logs = new SeededLogs(this, seed);
        groups = new Groups(this, seed, protocol);
    }

    public static void main(String[] args) throws Exception {
        // Clients log while the broker is down. The pipe is not read between two commands, so it would fill up.
        PrintStream out = System.out;
        System.setOut(new PrintStream(OutputStream.nullOutputStream()));
        CompactionClient client = new CompactionClient(Long.parseLong(args[0]), Integer.parseInt(args[1]), args[2]);
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
        for (String line = in.readLine(); line != null; line = in.readLine()) {
            try {
                out.println("OK " + client.run(line.split(" ")));
            } catch (Exception e) {
                e.printStackTrace();
                out.println("ERROR " + e.toString().replace('\n', ' '));
            }
        }
        Runtime.getRuntime().halt(0);
    }

    private String run(String[] words) throws Exception {
        List<String> rest = Arrays.asList(words).subList(1, words.length);
        switch (words[0]) {
            // connect ADDRESS
            case "connect" -> {
                if (admin != null) {
                    admin.close(Duration.ZERO);
                }
                bootstrap = words[1];
                admin = Admin.create(properties());
            }
            // create SEGMENT_KEY REPLICAS..: each list of replicas is comma-separated.
            case "create" -> logs.create(partitions.size(), words[1],
                rest.stream().skip(1).map(ids -> Arrays.stream(ids.split(",")).map(Integer::valueOf).toList()).toList());
            // write ROUNDS old|new
            case "write" -> logs.write(Integer.parseInt(words[1]), words[2].equals("old"));
            case "await-leaders" -> awaitLeaders(partitions.stream().map(TopicPartition::topic).toList());
            // set KEY=VALUE TOPIC..
            case "set" -> set(words[1].split("="), rest.subList(1, rest.size()));
            case "create-input" -> groups.createTopic();
            // churn leave|stay
            case "churn" -> groups.churn(words[1].equals("stay"));
            case "committed" -> {
                return groups.committed();
            }
            case "offsets" -> {
                return groups.fetch();
            }
            case "resume" -> {
                return groups.resume();
            }
            // share create|work|offset
            case "share" -> {
                return ((Commands) Class.forName("ShareGroup").getConstructor().newInstance()).run(this, words);
            }
            // read FILE: what a read_committed consumer gets.
            case "read" -> read(Path.of(words[1]));
            // search TIME..: the offset that each log has for each time, as PARTITION=OFFSET,OFFSET. It is -1 if there is none.
            case "search" -> {
                return search(rest.stream().map(Long::valueOf).toList());
            }
            // dump FILE PARTITION_DIR..
            case "dump" -> {
                try (PrintWriter out = new PrintWriter(Files.newBufferedWriter(Path.of(words[1])))) {
                    for (String dir : rest.subList(1, rest.size())) {
                        Segments.dump(Path.of(dir), out);
                    }
                }
            }
            case "producers" -> {
                return producers();
            }
            // continue-producers TIMESTAMP
            case "continue-producers" -> {
                return continueProducers(Long.parseLong(words[1]));
            }
            case "end-transactions" -> {
                return "" + endTransactions();
            }
            // append ADDRESS TIMESTAMP KEYS VALUE TOPIC..: overwrites the first keys of each topic, with acks=1.
            case "append" -> append(words[1], Long.parseLong(words[2]), Integer.parseInt(words[3]), words[4], rest.subList(4, rest.size()));
            // states: each different pair of a leader and an ISR.
            case "states" -> {
                return admin.describeTopics(partitions.stream().map(TopicPartition::topic).toList()).allTopicNames().get().values().stream()
                    .map(topic -> topic.partitions().get(0))
                    .map(info -> (info.leader() == null ? "-" : info.leader().id()) + ":" + info.isr().stream().map(node -> node.idString()).sorted().collect(Collectors.joining(",")))
                    .distinct().sorted().collect(Collectors.joining(" "));
            }
            // lead BROKER OTHER: makes BROKER the preferred leader of each log, and elects it.
            case "lead" -> lead(Integer.parseInt(words[1]), Integer.parseInt(words[2]));
            default -> throw new IllegalArgumentException(words[0]);
        }
        return "";
    }

    private void set(String[] setting, List<String> topics) throws Exception {
        Map<ConfigResource, Collection<AlterConfigOp>> changes = new HashMap<>();
        var change = new AlterConfigOp(new ConfigEntry(setting[0], setting[1]), AlterConfigOp.OpType.SET);
        topics.forEach(topic -> changes.put(new ConfigResource(ConfigResource.Type.TOPIC, topic), List.of(change)));
        admin.incrementalAlterConfigs(changes).all().get();
        await("the broker has " + setting[0], () -> admin.describeConfigs(changes.keySet()).all().get().values().stream()
            .allMatch(config -> config.get(setting[0]) == null || setting[1].equals(config.get(setting[0]).value())
                || Double.parseDouble(setting[1]) == Double.parseDouble(config.get(setting[0]).value())));
    }

    private void read(Path file) throws Exception {
        Properties properties = properties();
        properties.put("isolation.level", "read_committed");
        properties.put("auto.offset.reset", "none");
        // Small fetches begin all over a segment, so they depend on its offset index and its transaction index.
        properties.put("max.partition.fetch.bytes", "8192");
        properties.put("max.poll.records", "100000");
        properties.put("fetch.max.wait.ms", "10");
        try (var consumer = new KafkaConsumer<>(properties, new ByteArrayDeserializer(), new ByteArrayDeserializer());
             PrintWriter out = new PrintWriter(Files.newBufferedWriter(file))) {
            consumer.assign(partitions);
            var starts = consumer.beginningOffsets(partitions);
            var stable = consumer.endOffsets(partitions);
            var ends = admin.listOffsets(partitions.stream().collect(Collectors.toMap(it -> it, it -> OffsetSpec.latest()))).all().get();
            starts.forEach(consumer::seek);
            partitions.forEach(it -> out.println("offsets " + it + " " + starts.get(it) + " " + stable.get(it) + " " + ends.get(it).offset()));
            List<TopicPartition> unfinished = new ArrayList<>(partitions);
            await(() -> "the consumer reaches the last stable offsets of " + unfinished, () -> {
                consumer.poll(Duration.ofMillis(50)).forEach(record -> out.println("record " + record.topic() + "-0 " + record.offset() + " "
                    + record.timestamp() + " " + Segments.hex(record.key()) + " " + Segments.content(record.value(), record.headers().toArray())));
                unfinished.removeIf(it -> consumer.position(it) >= stable.get(it));
                return unfinished.isEmpty();
            });
        }
    }

    private String search(List<Long> times) throws Exception {
        Map<TopicPartition, List<String>> offsets = new HashMap<>();
        for (long time : times) {
            var request = partitions.stream().collect(Collectors.toMap(it -> it, it -> OffsetSpec.forTimestamp(time)));
            admin.listOffsets(request).all().get().forEach((partition, found) ->
                offsets.computeIfAbsent(partition, it -> new ArrayList<>()).add("" + found.offset()));
        }
        return partitions.stream().map(it -> it + "=" + String.join(",", offsets.get(it))).collect(Collectors.joining(" "));
    }

    private Map<TopicPartition, List<ProducerState>> producerStates() throws Exception {
        Map<TopicPartition, List<ProducerState>> states = new HashMap<>();
        admin.describeProducers(partitions).all().get().forEach((partition, state) ->
            states.put(partition, state.activeProducers().stream().sorted(Comparator.comparing(ProducerState::producerId)).toList()));
        return states;
    }

    private String producers() throws Exception {
        var states = producerStates();
        List<String> lines = new ArrayList<>();
        for (TopicPartition partition : partitions) {
            states.get(partition).forEach(it -> lines.add(partition + " producer " + it.producerId() + " epoch " + it.producerEpoch()
                + " sequence " + it.lastSequence() + " transaction " + it.currentTransactionStartOffset().orElse(-1)));
        }
        return String.join(";", lines);
    }

    /** Each idempotent producer skips a sequence number, which must fail. It then sends its next batch twice. */
    private String continueProducers(long timestamp) throws Exception {
        Set<Long> transactional = admin.listTransactions().all().get().stream().map(TransactionListing::producerId).collect(Collectors.toSet());
        var states = producerStates();
        List<String> lines = new ArrayList<>();
        try (Requests requests = new Requests(bootstrap)) {
            for (TopicPartition partition : partitions) {
                for (ProducerState state : states.get(partition)) {
                    if (transactional.contains(state.producerId())) {
                        continue;
                    }
                    List<String> answers = new ArrayList<>();
                    for (int step : List.of(2, 1, 1)) {
                        var record = new SimpleRecord(timestamp, Utils.utf8("producer" + state.producerId()), new byte[1]);
                        answers.add(requests.produce(partition.topic(), MemoryRecords.withIdempotentRecords(Compression.NONE,
                            state.producerId(), (short) state.producerEpoch(), state.lastSequence() + step, record)));
                    }
                    if (!answers.get(0).equals("OUT_OF_ORDER_SEQUENCE_NUMBER") || Long.parseLong(answers.get(1)) != Long.parseLong(answers.get(2))) {
                        throw new IllegalStateException(partition + " answers " + answers + " to " + state);
                    }
                    lines.add(partition + " producer " + state.producerId() + " continues at " + answers.get(1));
                }
            }
        }
        return String.join(";", lines);
    }

    /** Commits and aborts the open transactions in turn. Returns their number. */
    private int endTransactions() throws Exception {
        List<String> open = new ArrayList<>();
        await("the coordinator has loaded the transactions", () -> {
            admin.listTransactions().all().get().stream().filter(it -> it.state() == TransactionState.ONGOING)
                .map(TransactionListing::transactionalId).sorted().forEach(open::add);
            return true;
        });
        try (Requests requests = new Requests(bootstrap)) {
            for (String id : open) {
                var transaction = admin.describeTransactions(List.of(id)).description(id).get();
                requests.endTransaction(id, transaction.producerId(), transaction.producerEpoch(), open.indexOf(id) % 2 == 0);
                awaitMarkers(id);
            }
        }
        return open.size();
    }

    private static void append(String address, long timestamp, int keys, String value, List<String> topics) throws Exception {
        var records = IntStream.range(0, keys).mapToObj(key -> new SimpleRecord(timestamp, SeededLogs.key(key), Utils.utf8(value))).toArray(SimpleRecord[]::new);
        try (Requests requests = new Requests(address)) {
            for (String topic : topics) {
                String answer = requests.produce(topic, MemoryRecords.withRecords(Compression.NONE, records));
                if (!Character.isDigit(answer.charAt(0))) {
                    throw new IllegalStateException(topic + ": " + answer);
                }
            }
        }
    }

    private void lead(int broker, int other) throws Exception {
        var replicas = Optional.of(new NewPartitionReassignment(List.of(broker, other)));
        admin.alterPartitionReassignments(partitions.stream().collect(Collectors.toMap(it -> it, it -> replicas))).all().get();
        admin.electLeaders(ElectionType.PREFERRED, Set.copyOf(partitions)).partitions().get();
    }

    /** Waits until the leader of partition 0 of each topic answers. */
    void awaitLeaders(List<String> topics) throws Exception {
        var request = topics.stream().collect(Collectors.toMap(topic -> new TopicPartition(topic, 0), topic -> OffsetSpec.latest()));
        await("the partitions have leaders", () -> admin.listOffsets(request).all().get().size() == topics.size());
    }

    /** A commit returns before its markers are written. */
    void awaitMarkers(String id) throws Exception {
        Set<TransactionState> ended = Set.of(TransactionState.COMPLETE_COMMIT, TransactionState.COMPLETE_ABORT, TransactionState.EMPTY);
        await("the markers of " + id + " are written", () -> ended.contains(admin.describeTransactions(List.of(id)).description(id).get().state()));
    }

    /** Polls until the condition holds. An error that Kafka calls retriable counts as false. */
    static void await(String what, Callable<Boolean> condition) throws Exception {
        await(() -> what, condition);
    }

    private static void await(Supplier<String> what, Callable<Boolean> condition) throws Exception {
        long deadline = System.nanoTime() + TIMEOUT.toNanos();
        Exception last = null;
        while (System.nanoTime() < deadline) {
            try {
                if (condition.call()) {
                    return;
                }
            } catch (ExecutionException e) {
                if (!(e.getCause() instanceof RetriableException)) {
                    throw e;
                }
                last = e;
            }
            Thread.sleep(10);
        }
        throw new IllegalStateException("timeout: " + what.get(), last);
    }

    Properties properties() {
        Properties properties = new Properties();
        properties.put("bootstrap.servers", bootstrap);
        properties.put("enable.metrics.push", "false");
        properties.put("retry.backoff.ms", "20");
        properties.put("retry.backoff.max.ms", "300");
        return properties;
    }
}
