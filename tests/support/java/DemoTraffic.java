import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Random;
import java.util.concurrent.Future;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.RecordsToDelete;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Writes the records of the demo cluster. Reads one command per line and answers "OK" or "ERROR ...".
 *
 * <pre>java DemoTraffic BOOTSTRAP</pre>
 */
public final class DemoTraffic {
    private static final long MINUTE = 60_000;
    private static final long HOUR = 60 * MINUTE;
    private static final long DAY = 24 * HOUR;
    /** No record is this close to becoming a whole number of days old, so retention verdicts stay the same for hours. */
    private static final long QUIET = 6 * HOUR + 30 * MINUTE;
    private static final String[] CITIES = {"berlin", "tokyo", "lagos", "quito"};
    private static final String[] STATES = {"created", "paid", "shipped", "returned"};

    /** A topic, the age of its oldest record, and the records that each partition gets in a round. */
    record Stream(String topic, String codec, long ageHours, int... records) {}

    private static final List<Stream> STREAMS = List.of(
        new Stream("clicks", "snappy", 168, 62, 48, 36),
        new Stream("orders", "none", 162, 9, 8, 7),
        new Stream("payments", "none", 138, 9, 11),
        new Stream("metrics", "lz4", 114, 60),
        new Stream("audit", "gzip", 66, 3),
        new Stream("users", "none", 138, 8),
        new Stream("invoices", "zstd", 114, 3),
        new Stream("telemetry", "none", 90, 13),
        new Stream("notifications", "none", 114, 8));

    private final String bootstrap;
    private final long start = System.currentTimeMillis();
    private final Random random = new Random(7);
    private final Map<String, KafkaProducer<byte[], byte[]>> producers = new HashMap<>();

    private DemoTraffic(String bootstrap) {
        this.bootstrap = bootstrap;
    }

    public static void main(String[] args) throws Exception {
        DemoTraffic traffic = new DemoTraffic(args[0]);
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
        for (String line = in.readLine(); line != null; line = in.readLine()) {
            try {
                traffic.run(line.split(" "));
                System.out.println("OK");
            } catch (Exception e) {
                System.out.println("ERROR " + e.toString().replace('\n', ' '));
            }
            System.out.flush();
        }
        Runtime.getRuntime().halt(0);
    }

    private void run(String[] words) throws Exception {
        switch (words[0]) {
            // history FROM TO: backdated records, from FROM hours ago until TO hours ago
            case "history" -> history(Long.parseLong(words[1]) * HOUR, Long.parseLong(words[2]) * HOUR);
            // write: a few current records for every partition; waits until all replicas in sync have them
            case "write" -> await(round(0, System.currentTimeMillis(), 0.15 + 0.3 * random.nextDouble()));
            // write-async: the same without waiting
            case "write-async" -> round(0, System.currentTimeMillis(), 0.2);
            // transactions TOPIC PARTITIONS: two overlapping transactions, each committed or aborted
            case "transactions" -> {
                for (KafkaProducer<byte[], byte[]> producer : begin(words[1], Integer.parseInt(words[2]))) {
                    if (random.nextInt(3) == 0) {
                        producer.abortTransaction();
                    } else {
                        producer.commitTransaction();
                    }
                }
            }
            // open-transactions TOPIC PARTITIONS: two transactions that stay open
            case "open-transactions" -> begin(words[1], Integer.parseInt(words[2]));
            // acks-one TOPIC COUNT: records for partition 0 that only the leader acknowledges
            case "acks-one" -> {
                KafkaProducer<byte[], byte[]> producer = producer("acks-one", Map.of("acks", "1", "enable.idempotence", "false"));
                await(send(producer, words[1], 0, Integer.parseInt(words[2]), System.currentTimeMillis()));
            }
            // batches TOPIC COUNT: batches of current records for partition 0, which all replicas in sync acknowledge
            case "batches" -> {
                for (int number = 0; number < Integer.parseInt(words[2]); number++) {
                    KafkaProducer<byte[], byte[]> producer = producer("none", Map.of());
                    await(send(producer, words[1], 0, 5 + random.nextInt(10), System.currentTimeMillis()));
                }
            }
            // delete-records TOPIC OFFSET: of partition 0
            case "delete-records" -> {
                try (Admin admin = Admin.create(Map.of("bootstrap.servers", bootstrap))) {
                    RecordsToDelete before = RecordsToDelete.beforeOffset(Long.parseLong(words[2]));
                    admin.deleteRecords(Map.of(new TopicPartition(words[1], 0), before)).all().get();
                }
            }
            // close: later commands use new producers
            case "close" -> {
                producers.values().forEach(KafkaProducer::close);
                producers.clear();
            }
            default -> throw new IllegalArgumentException(words[0]);
        }
    }

    private void history(long from, long to) throws Exception {
        for (long age = from - 15 * MINUTE; age > to; age -= 30 * MINUTE) {
            if (age % DAY < DAY - QUIET) {
                await(round(age, start - age, 0.5 + random.nextDouble()));
            }
        }
    }

    private List<Future<?>> round(long age, long timestamp, double share) {
        List<Future<?>> sent = new ArrayList<>();
        for (Stream stream : STREAMS) {
            if (age > stream.ageHours * HOUR) {
                continue;
            }
            String codec = stream.topic.equals("payments") && random.nextInt(4) == 0 ? "zstd" : stream.codec;
            KafkaProducer<byte[], byte[]> producer = producer(codec, Map.of("compression.type", codec));
            for (int partition = 0; partition < stream.records.length; partition++) {
                sent.addAll(send(producer, stream.topic, partition, (int) Math.ceil(stream.records[partition] * share), timestamp));
            }
        }
        return sent;
    }

    private List<KafkaProducer<byte[], byte[]>> begin(String topic, int partitions) throws Exception {
        List<KafkaProducer<byte[], byte[]>> open = new ArrayList<>();
        for (int number = 0; number < 2; number++) {
            String id = topic + "-" + number;
            KafkaProducer<byte[], byte[]> producer = producer(id, Map.of("transactional.id", id, "transaction.timeout.ms", "900000"));
            producer.beginTransaction();
            List<Future<?>> sent = new ArrayList<>();
            for (int partition = 0; partition < partitions; partition++) {
                sent.addAll(send(producer, topic, partition, partitions == 1 ? 24 : 5, System.currentTimeMillis()));
            }
            await(sent);
            open.add(producer);
        }
        return open;
    }

    private List<Future<?>> send(KafkaProducer<byte[], byte[]> producer, String topic, int partition, int count, long timestamp) {
        List<Future<?>> sent = new ArrayList<>();
        for (int number = 0; number < count; number++) {
            int keys = topic.equals("users") ? 700 : topic.equals("sessions") ? 300 : 0;
            byte[] key = keys == 0 ? null : bytes(topic + "-" + random.nextInt(keys));
            byte[] value = keys > 0 && random.nextInt(20) == 0 ? null : value(topic);
            sent.add(producer.send(new ProducerRecord<>(topic, partition, timestamp, key, value)));
        }
        return sent;
    }

    private byte[] value(String topic) {
        return bytes("{\"type\":\"" + topic + "\",\"id\":" + random.nextInt(1000) + ",\"schema\":\"com.example.events.v2\",\"city\":\""
            + CITIES[random.nextInt(CITIES.length)] + "\",\"source\":\"storefront\",\"state\":\"" + STATES[random.nextInt(STATES.length)] + "\"}");
    }

    private static void await(List<Future<?>> sent) throws Exception {
        for (Future<?> one : sent) {
            one.get();
        }
    }

    private KafkaProducer<byte[], byte[]> producer(String name, Map<String, String> settings) {
        return producers.computeIfAbsent(name, unused -> {
            Properties properties = new Properties();
            properties.put("bootstrap.servers", bootstrap);
            properties.put("linger.ms", "25");
            properties.put("max.in.flight.requests.per.connection", "1");
            properties.putAll(settings);
            KafkaProducer<byte[], byte[]> producer = new KafkaProducer<>(properties, new ByteArraySerializer(), new ByteArraySerializer());
            if (settings.containsKey("transactional.id")) {
                producer.initTransactions();
            }
            return producer;
        });
    }

    private static byte[] bytes(String text) {
        return text.getBytes(StandardCharsets.UTF_8);
    }
}
