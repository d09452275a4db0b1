import java.time.Duration;
import java.util.List;
import java.util.Properties;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Leaves transactions open in partition 0 of each topic, or counts what a read_committed consumer gets there.
 *
 * <pre>java OpenTransactions BOOTSTRAP open|commit|count TOPIC...</pre>
 *
 * Each partition gets five committed records and their marker, three records of an open transaction that are dated two
 * hours back, and four records without a transaction. {@code commit} stops after the marker.
 */
public final class OpenTransactions {
    public static void main(String[] args) throws Exception {
        for (String topic : List.of(args).subList(2, args.length)) {
            Properties properties = new Properties();
            properties.put("bootstrap.servers", args[0]);
            if (!args[1].equals("count")) {
                write(properties, topic, args[1].equals("open"));
            } else {
                System.out.println("COUNT " + topic + " " + count(properties, topic));
            }
        }
        System.out.flush();
        Runtime.getRuntime().halt(0);
    }

    private static void write(Properties properties, String topic, boolean leavesOpen) throws Exception {
        StringSerializer text = new StringSerializer();
        KafkaProducer<String, String> plain = new KafkaProducer<>(properties, text, text);
        properties.put("transactional.id", "writer-of-" + topic);
        properties.put("transaction.timeout.ms", "900000");
        properties.put("max.block.ms", "300000");
        KafkaProducer<String, String> producer = new KafkaProducer<>(properties, text, text);
        producer.initTransactions();
        producer.beginTransaction();
        send(producer, topic, 5, 0);
        producer.commitTransaction();
        if (!leavesOpen) {
            return;
        }
        producer.beginTransaction();
        send(producer, topic, 3, 7_200_000);
        send(plain, topic, 4, 0);
    }

    private static void send(KafkaProducer<String, String> producer, String topic, int count, long age) throws Exception {
        for (int number = 0; number < count; number++) {
            long time = System.currentTimeMillis() - age;
            producer.send(new ProducerRecord<>(topic, 0, time, "key" + System.nanoTime(), "value")).get();
        }
    }

    private static int count(Properties properties, String topic) {
        properties.put("isolation.level", "read_committed");
        StringDeserializer text = new StringDeserializer();
        KafkaConsumer<String, String> consumer = new KafkaConsumer<>(properties, text, text);
        TopicPartition partition = new TopicPartition(topic, 0);
        consumer.assign(List.of(partition));
        consumer.seek(partition, 0);
        long stable = consumer.endOffsets(List.of(partition)).get(partition);
        int count = 0;
        while (consumer.position(partition) < stable) {
            count += consumer.poll(Duration.ofMillis(200)).count();
        }
        return count;
    }
}
