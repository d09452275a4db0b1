import java.time.Duration;
import java.util.List;
import java.util.Properties;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/** An application that writes to one topic at a fixed rate, and retries through any outage. Its client id begins with the topic. */
final class SteadyProducer {
    private static final int RECORD_BYTES = 10_000;

    final AtomicLong acknowledged = new AtomicLong();
    private final DrillClient client;
    private final List<TopicPartition> partitions;
    private final KafkaProducer<byte[], byte[]> producer;
    private final long bytesPerSecond;
    private final Thread thread = new Thread(this::keepWriting);
    private volatile boolean isStopping;

    SteadyProducer(DrillClient client, String topicOrPartition, String bytesPerSecond, int number) {
        this.client = client;
        this.bytesPerSecond = Long.parseLong(bytesPerSecond);
        partitions = client.partitionsOf(List.of(topicOrPartition));
        Properties properties = client.properties();
        properties.put("client.id", partitions.get(0).topic() + (number == 0 ? "" : number));
        properties.put("delivery.timeout.ms", "" + Integer.MAX_VALUE);
        properties.put("max.in.flight.requests.per.connection", "1");
        properties.put("batch.size", "65536");
        producer = new KafkaProducer<>(properties, new ByteArraySerializer(), new ByteArraySerializer());
    }

    /** Writes the older half of the records that would add up to this many bytes by now, with the times that they would have. */
    void writeHistory(long bytes) {
        long now = System.currentTimeMillis();
        int number = 0;
        for (long left = bytes; left > bytes / 2; left -= RECORD_BYTES) {
            client.send(producer, partitions.get(number++ % partitions.size()), RECORD_BYTES, now - left * 1000 / bytesPerSecond, -1);
        }
        producer.close();
    }

    SteadyProducer start() {
        thread.start();
        return this;
    }

    void stop() throws InterruptedException {
        isStopping = true;
        producer.close(Duration.ZERO);
        thread.join();
    }

    private void keepWriting() {
        int bytes = (int) Math.min(RECORD_BYTES, bytesPerSecond);
        for (int number = 0; !isStopping; number++) {
            long now = System.currentTimeMillis();
            try {
                client.send(producer, partitions.get(number % partitions.size()), bytes, now, -1).get();
                acknowledged.incrementAndGet();
                Thread.sleep(Math.max(0, now + bytes * 1000L / bytesPerSecond - System.currentTimeMillis()));
            } catch (ExecutionException | InterruptedException | KafkaException | IllegalStateException e) {
                // The ledger shows that this record has no acknowledgement, and the application continues with the next.
            }
        }
    }
}
