import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Random;
import java.util.Scanner;
import java.util.TreeSet;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.zip.CRC32;
import org.apache.kafka.clients.admin.AbortTransactionSpec;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.admin.ProducerState;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Writes the load before a power cut, and describes what the broker serves after it. Answers each input line with "OK ...".
 *
 * <pre>java CutClient BOOTSTRAP</pre>
 */
public final class CutClient {
    private static final List<NewTopic> TOPICS = List.of(
        new NewTopic("orders", 5, (short) 1),
        new NewTopic("rolling", 1, (short) 1).configs(Map.of("segment.bytes", "4194304")));
    private static final int TRANSACTIONAL_PRODUCERS = 3;

    private final Properties settings = new Properties();
    private final List<TopicPartition> partitions = new ArrayList<>();
    private final List<KafkaProducer<byte[], byte[]>> producers = new ArrayList<>();
    private KafkaProducer<byte[], byte[]> idempotent;
    private Admin admin;
    private Random random;

    private CutClient(String bootstrap) {
        settings.put("bootstrap.servers", bootstrap);
        settings.put("retry.backoff.ms", "20");
        settings.put("retry.backoff.max.ms", "100");
        for (NewTopic topic : TOPICS) {
            for (int number = 0; number < topic.numPartitions(); number++) {
                partitions.add(new TopicPartition(topic.name(), number));
            }
        }
    }

    public static void main(String[] args) throws Exception {
        CutClient client = new CutClient(args[0]);
        Scanner input = new Scanner(System.in);
        while (input.hasNextLine()) {
            try (Admin admin = Admin.create(client.settings)) {
                client.admin = admin;
                System.out.println("OK " + client.run(input.nextLine().split(" ")));
            }
        }
    }

    private Object run(String[] words) throws Exception {
        switch (words[0]) {
            case "create" -> admin.createTopics(TOPICS).all().get();
            case "connect" -> connect(Long.parseLong(words[1]));
            case "write" -> write(Long.parseLong(words[1]));
            case "trickle" -> trickle();
            case "disconnect" -> producers.forEach(it -> it.close(Duration.ZERO));
            case "ending-transactions" -> {
                var all = admin.listTransactions().all().get().stream();
                return all.filter(it -> it.state().name().startsWith("PREPARE")).count();
            }
            case "ends" -> {
                var latest = partitions.stream().collect(Collectors.toMap(it -> it, it -> OffsetSpec.latest()));
                var ends = admin.listOffsets(latest).all().get();
                return partitions.stream().map(it -> it + "=" + ends.get(it).offset()).collect(Collectors.joining(" "));
            }
            case "served" -> {
                return String.join(";", served());
            }
            default -> throw new IllegalArgumentException(words[0]);
        }
        return "";
    }

    private Properties with(Map<String, String> more) {
        Properties all = new Properties();
        all.putAll(settings);
        all.putAll(more);
        return all;
    }

    private KafkaProducer<byte[], byte[]> addProducer(Map<String, String> more) {
        var producer = new KafkaProducer<>(with(more), new ByteArraySerializer(), new ByteArraySerializer());
        producers.add(producer);
        return producer;
    }

    /** Starts new producers. No transaction times out, so two starts of one image serve the same records. */
    private void connect(long seed) {
        random = new Random(seed);
        producers.clear();
        idempotent = addProducer(Map.of());
        for (int number = 0; number < TRANSACTIONAL_PRODUCERS; number++) {
            var producer = addProducer(Map.of("transactional.id", seed + "-" + number, "transaction.timeout.ms", "86400000"));
            producer.initTransactions();
            producer.beginTransaction();
        }
    }

    /** Commits two of three transactions, aborts the others, and leaves the last ones open. */
    private void write(long bytes) throws Exception {
        List<Future<?>> sent = new ArrayList<>();
        while (bytes > 0) {
            var producer = producers.get(random.nextInt(producers.size()));
            if (producer != idempotent && random.nextInt(20) == 0) {
                producer.flush();
                if (random.nextInt(3) == 0) {
                    producer.abortTransaction();
                } else {
                    producer.commitTransaction();
                }
                producer.beginTransaction();
            }
            int size = random.nextInt(100, 30_000);
            sent.add(send(producer, size));
            bytes -= size;
        }
        for (Future<?> record : sent) {
            record.get();
        }
    }

    /** Keeps writing small records until the producer is closed. */
    private void trickle() {
        var producer = idempotent;
        Thread thread = new Thread(() -> {
            try {
                while (true) {
                    send(producer, 20).get();
                }
            } catch (Exception closed) {
                // The power is cut.
            }
        });
        thread.setDaemon(true);
        thread.start();
    }

    private Future<?> send(KafkaProducer<byte[], byte[]> producer, int size) {
        byte[] value = new byte[size];
        random.nextBytes(value);
        TopicPartition to = partitions.get(random.nextInt(partitions.size()));
        return producer.send(new ProducerRecord<>(to.topic(), to.partition(), null, value));
    }

    /** Describes the records and the producers. Then aborts the open transactions, and describes the records that they hid. */
    private TreeSet<String> served() throws Exception {
        TreeSet<String> facts = new TreeSet<>();
        try (var all = consumer("read_uncommitted"); var committed = consumer("read_committed")) {
            read(all, all.endOffsets(partitions), "read_uncommitted", facts);
            read(committed, committed.endOffsets(partitions), "read_committed", facts);
            var states = admin.describeProducers(partitions).all().get();
            for (TopicPartition partition : partitions) {
                for (ProducerState it : states.get(partition).activeProducers()) {
                    boolean isOpen = it.currentTransactionStartOffset().isPresent();
                    facts.add("%s: producer %d, epoch %d, sequence %d%s".formatted(partition, it.producerId(), it.producerEpoch(),
                        it.lastSequence(), isOpen ? ", open since " + it.currentTransactionStartOffset().getAsLong() : ""));
                    if (isOpen) {
                        admin.abortTransaction(new AbortTransactionSpec(
                            partition, it.producerId(), (short) it.producerEpoch(), it.coordinatorEpoch().orElse(0))).all().get();
                    }
                }
            }
            read(committed, all.endOffsets(partitions), "read_committed after the aborts", facts);
        }
        return facts;
    }

    private KafkaConsumer<byte[], byte[]> consumer(String isolation) {
        Properties all = with(Map.of("isolation.level", isolation, "fetch.max.wait.ms", "20", "receive.buffer.bytes", "-1"));
        var consumer = new KafkaConsumer<>(all, new ByteArrayDeserializer(), new ByteArrayDeserializer());
        consumer.assign(partitions);
        consumer.seekToBeginning(partitions);
        return consumer;
    }

    private void read(KafkaConsumer<byte[], byte[]> consumer, Map<TopicPartition, Long> ends, String label, TreeSet<String> facts) {
        var sums = partitions.stream().collect(Collectors.toMap(it -> it, it -> new CRC32()));
        long count = 0;
        long deadline = System.nanoTime() + TimeUnit.MINUTES.toNanos(5);
        while (partitions.stream().anyMatch(it -> consumer.position(it) < ends.get(it))) {
            if (System.nanoTime() - deadline > 0) {
                throw new KafkaException(label + " does not reach " + ends);
            }
            for (ConsumerRecord<byte[], byte[]> record : consumer.poll(Duration.ofMillis(50))) {
                CRC32 sum = sums.get(new TopicPartition(record.topic(), record.partition()));
                sum.update((record.offset() + " " + record.timestamp() + " " + record.leaderEpoch()).getBytes());
                sum.update(record.value());
                count++;
            }
        }
        facts.add("total of %s: %d records".formatted(label, count));
        sums.forEach((it, sum) -> facts.add("%s: %s ends at %d, checksum %x".formatted(it, label, ends.get(it), sum.getValue())));
    }
}
