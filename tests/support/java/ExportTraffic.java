import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Random;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.RecordsToDelete;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.header.Header;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Writes records of every shape, and reads them as the reference for an export.
 *
 * <pre>java ExportTraffic BOOTSTRAP FOLDER write|read</pre>
 *
 * "write" fills the topics and reads them at both isolation levels. "read" reads the topic orders-restored. Each result is the file
 * FOLDER/TOPIC.LEVEL. A line has partition, offset, timestamp, key, value and the headers, in base64 or as "null".
 */
public final class ExportTraffic {
    private static final int PARTITIONS = 3;
    private static final Random RANDOM = new Random(7);
    private static String bootstrap;

    public static void main(String[] args) throws Exception {
        bootstrap = args[0];
        Path folder = Path.of(args[1]);
        if (args[2].equals("write")) {
            write();
            for (String topic : List.of("orders", "appended", "text")) {
                read(folder, topic, "read_committed");
                read(folder, topic, "read_uncommitted");
            }
        } else {
            read(folder, "orders-restored", "read_committed");
        }
        Runtime.getRuntime().halt(0);
    }

    private static Properties settings(String... pairs) {
        Properties properties = new Properties();
        properties.put("bootstrap.servers", bootstrap);
        for (int at = 0; at < pairs.length; at += 2) {
            properties.put(pairs[at], pairs[at + 1]);
        }
        return properties;
    }

    private static KafkaProducer<byte[], byte[]> producer(String... pairs) {
        return new KafkaProducer<>(settings(pairs), new ByteArraySerializer(), new ByteArraySerializer());
    }

    private static byte[] bytes(boolean isText) {
        int kind = RANDOM.nextInt(isText ? 3 : 5);
        if (kind == 0) {
            return null;
        }
        if (kind == 1) {
            return new byte[0];
        }
        if (kind == 2) {
            return ("{\"n\":" + RANDOM.nextInt() + ",\"t\":\"\u00e9\u4e16\\\"}\n\t").getBytes(StandardCharsets.UTF_8);
        }
        byte[] bytes = new byte[1 + RANDOM.nextInt(kind == 3 ? 4 : 3000)];
        RANDOM.nextBytes(bytes);
        return bytes;
    }

    private static void send(KafkaProducer<byte[], byte[]> producer, String topic, int count) {
        boolean isText = topic.equals("text");
        for (int sent = 0; sent < count; sent++) {
            long time = System.currentTimeMillis() - RANDOM.nextInt(3_600_000);
            var record = new ProducerRecord<>(topic, sent % PARTITIONS, time, bytes(isText), bytes(isText));
            for (int headers = RANDOM.nextInt(4); headers > 0; headers--) {
                record.headers().add("h" + RANDOM.nextInt(2), bytes(isText));
            }
            producer.send(record);
        }
        producer.flush();
    }

    private static void write() throws Exception {
        Admin admin = Admin.create(settings());
        List<NewTopic> topics = new ArrayList<>();
        for (String name : List.of("orders", "orders-restored", "text", "appended")) {
            String type = name.equals("appended") ? "LogAppendTime" : "CreateTime";
            // The large record of "orders" is compressed, and the recipe produces it as it is.
            String segment = name.equals("orders-restored") ? "8000000" : "1048576";
            topics.add(new NewTopic(name, PARTITIONS, (short) 1).configs(
                Map.of("message.timestamp.type", type, "max.message.bytes", "4000000", "segment.bytes", segment)));
        }
        admin.createTopics(topics).all().get();
        for (String codec : List.of("none", "gzip", "snappy", "lz4", "zstd")) {
            try (var producer = producer("compression.type", codec, "linger.ms", "50")) {
                send(producer, "orders", 900);
                send(producer, "appended", 30);
                send(producer, "text", 30);
            }
        }
        try (var producer = producer("max.request.size", "4000000", "compression.type", "gzip")) {
            producer.send(new ProducerRecord<>("orders", 0, null, new byte[3_000_000])).get();
        }
        var first = producer("transactional.id", "first", "transaction.timeout.ms", "900000");
        var second = producer("transactional.id", "second", "compression.type", "lz4");
        first.initTransactions();
        second.initTransactions();
        for (int round = 0; round < 8; round++) {
            first.beginTransaction();
            second.beginTransaction();
            send(first, "orders", 12);
            send(second, "orders", 12);
            send(first, "orders", 12);
            end(first, round % 2 == 0);
            send(second, "orders", 12);
            end(second, round % 3 == 0);
        }
        // This returns once the markers of the last transaction are written.
        second.close();
        producer("transactional.id", "second").initTransactions();
        first.beginTransaction();
        send(first, "orders", 6);
        admin.deleteRecords(Map.of(new TopicPartition("orders", 1), RecordsToDelete.beforeOffset(17))).all().get();
    }

    private static void end(KafkaProducer<byte[], byte[]> producer, boolean commits) {
        if (commits) {
            producer.commitTransaction();
        } else {
            producer.abortTransaction();
        }
    }

    private static String word(byte[] bytes) {
        return bytes == null ? " null" : " '" + Base64.getEncoder().encodeToString(bytes) + "'";
    }

    private static void read(Path folder, String topic, String level) throws Exception {
        Properties properties = settings("isolation.level", level, "fetch.max.wait.ms", "20");
        StringBuilder text = new StringBuilder();
        try (var consumer = new KafkaConsumer<>(properties, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            for (int number = 0; number < PARTITIONS; number++) {
                var partition = new TopicPartition(topic, number);
                consumer.assign(List.of(partition));
                consumer.seekToBeginning(List.of(partition));
                long end = consumer.endOffsets(List.of(partition)).get(partition);
                while (consumer.position(partition) < end) {
                    for (ConsumerRecord<byte[], byte[]> record : consumer.poll(Duration.ofMillis(100))) {
                        text.append(number).append(' ').append(record.offset()).append(' ').append(record.timestamp());
                        text.append(word(record.key())).append(word(record.value()));
                        for (Header header : record.headers()) {
                            text.append(word(header.key().getBytes(StandardCharsets.UTF_8))).append(word(header.value()));
                        }
                        text.append('\n');
                    }
                }
            }
        }
        Files.writeString(folder.resolve(topic + "." + level), text);
    }
}
