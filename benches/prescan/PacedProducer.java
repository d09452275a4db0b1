import java.util.Arrays;
import java.util.Map;
import java.util.Random;
import java.util.Scanner;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * For each input line "BYTES RATE", writes that much to the topic "bench" and prints each record's latency in microseconds.
 * A latency counts from the time at which the record was due, so a stall cannot hide the records that it delays.
 *
 * <pre>java PacedProducer BOOTSTRAP PARTITIONS RECORD_BYTES</pre>
 */
public final class PacedProducer {
    public static void main(String[] args) {
        int partitions = Integer.parseInt(args[1]);
        byte[] value = new byte[Integer.parseInt(args[2])];
        new Random(1).nextBytes(value);
        Map<String, Object> settings = Map.of("bootstrap.servers", args[0], "batch.size", value.length + 100);
        Scanner input = new Scanner(System.in);
        try (var producer = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer())) {
            while (input.hasNextLong()) {
                long[] micros = new long[(int) (input.nextLong() / value.length)];
                long gap = 1_000_000_000L * value.length / input.nextLong();
                AtomicReference<Exception> failure = new AtomicReference<>();
                long start = System.nanoTime();
                for (int next = 0; next < micros.length; next++) {
                    int number = next;
                    long due = start + number * gap;
                    while (System.nanoTime() - due < 0) {
                        LockSupport.parkNanos(due - System.nanoTime());
                    }
                    producer.send(new ProducerRecord<>("bench", number % partitions, null, value), (metadata, error) -> {
                        micros[number] = (System.nanoTime() - due) / 1000;
                        failure.compareAndSet(null, error);
                    });
                }
                producer.flush();
                String latencies = Arrays.stream(micros).mapToObj(Long::toString).collect(Collectors.joining(" "));
                System.out.println(failure.get() == null ? "OK " + latencies : "ERROR " + failure.get());
            }
        }
    }
}
