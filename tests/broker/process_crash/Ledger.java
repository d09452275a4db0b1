import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Runs producers that outlive the broker's crashes, and compares what a consumer gets with what they had acknowledged.
 *
 * <pre>
 * create TOPIC BROKER,.. KEY=VALUE..   one partition on these brokers
 * start TOPIC KIND BURST RATE          starts a producer, and answers with its number; KIND is idempotent, transactional or plain
 * stop NUMBER                          waits until all its records are acknowledged
 * acknowledged                         answers with the fewest records that a running producer has had acknowledged since the last time
 * judge TOPIC..                        stops all producers, and reads the topics
 * </pre>
 */
public final class Ledger {
    private static final int VALUE_BYTES = 4000;
    private static final List<Writer> WRITERS = new ArrayList<>();
    private static String bootstrap;

    private static final class Writer extends Thread {
        final int number = WRITERS.size();
        final String topic;
        final String kind;
        final long burst;
        final long rate;
        final BitSet acknowledged = new BitSet();
        int counted;
        volatile boolean isStopped;
        volatile Exception failure;

        Writer(String topic, String kind, long burst, long rate) {
            this.topic = topic;
            this.kind = kind;
            this.burst = burst;
            this.rate = rate;
        }

        synchronized void acknowledge(int from, int to) {
            acknowledged.set(from, to);
        }

        synchronized int newlyAcknowledged() {
            int before = counted;
            counted = acknowledged.cardinality();
            return counted - before;
        }

        @Override
        public void run() {
            boolean isTransactional = kind.equals("transactional");
            Map<String, Object> settings = new HashMap<>(Map.of("bootstrap.servers", bootstrap, "acks", "all",
                "enable.idempotence", !kind.equals("plain"), "delivery.timeout.ms", 900_000, "max.block.ms", 900_000,
                "buffer.memory", 1 << 19, "linger.ms", 20, "reconnect.backoff.max.ms", 300));
            if (isTransactional) {
                settings.putAll(Map.of("transactional.id", "writer-" + number, "transaction.timeout.ms", 900_000));
            }
            try (var producer = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer())) {
                if (isTransactional) {
                    producer.initTransactions();
                }
                for (int first = 0; first == 0 || !isStopped; first += 10) {
                    if (isTransactional) {
                        producer.beginTransaction();
                    }
                    for (int next = first; next < first + 10; next++) {
                        int sequence = next;
                        byte[] value = ByteBuffer.allocate(VALUE_BYTES).putInt(number).putInt(sequence).array();
                        byte[] key = {(byte) (sequence % 50)};
                        producer.send(new ProducerRecord<>(topic, 0, key, value), (metadata, error) -> {
                            if (error != null) {
                                failure = error;
                            } else if (!isTransactional) {
                                acknowledge(sequence, sequence + 1);
                            }
                        });
                    }
                    if (isTransactional && first % 70 == 30) {
                        producer.flush();
                        producer.abortTransaction();
                    } else if (isTransactional) {
                        producer.commitTransaction();
                        acknowledge(first, first + 10);
                    }
                    if ((long) first * VALUE_BYTES >= burst) {
                        LockSupport.parkNanos(1_000_000_000L * 10 * VALUE_BYTES / rate);
                    }
                }
            } catch (Exception error) {
                failure = error;
            }
        }

        void finish() throws Exception {
            isStopped = true;
            join();
            if (failure != null) {
                throw failure;
            }
        }
    }

    public static void main(String[] args) {
        bootstrap = args[0];
        for (Scanner input = new Scanner(System.in); input.hasNextLine(); ) {
            try {
                System.out.println("OK " + answer(input.nextLine().split(" ")));
            } catch (Exception error) {
                System.out.println("ERROR " + error);
            }
        }
        System.exit(0);
    }

    private static Object answer(String[] words) throws Exception {
        switch (words[0]) {
            case "create" -> {
                List<Integer> brokers = List.of(words[2].split(",")).stream().map(Integer::valueOf).toList();
                Map<String, String> configs = new HashMap<>();
                List.of(words).subList(3, words.length).forEach(pair -> configs.put(pair.split("=")[0], pair.split("=")[1]));
                try (Admin admin = Admin.create(Map.of("bootstrap.servers", bootstrap))) {
                    admin.createTopics(List.of(new NewTopic(words[1], Map.of(0, brokers)).configs(configs))).all().get();
                }
                return "";
            }
            case "start" -> {
                Writer writer = new Writer(words[1], words[2], Long.parseLong(words[3]), Long.parseLong(words[4]));
                WRITERS.add(writer);
                writer.start();
                return writer.number;
            }
            case "stop" -> {
                WRITERS.get(Integer.parseInt(words[1])).finish();
                return "";
            }
            case "acknowledged" -> {
                for (Writer writer : WRITERS) {
                    if (writer.failure != null) {
                        throw writer.failure;
                    }
                }
                return WRITERS.stream().filter(Thread::isAlive).mapToInt(Writer::newlyAcknowledged).min().orElse(0);
            }
            default -> {
                for (Writer writer : WRITERS) {
                    writer.finish();
                }
                long records = 0;
                for (String topic : List.of(words).subList(1, words.length)) {
                    records += judge(topic);
                }
                return records;
            }
        }
    }

    /** Only a plain producer may repeat or reorder its records. Also checks searches by offset and by time. */
    private static long judge(String topic) {
        TopicPartition partition = new TopicPartition(topic, 0);
        Map<Integer, BitSet> found = new HashMap<>();
        List<long[]> newestSoFar = new ArrayList<>();
        Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap, "isolation.level", "read_committed");
        try (var consumer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            consumer.assign(List.of(partition));
            consumer.seekToBeginning(List.of(partition));
            while (consumer.position(partition) < consumer.endOffsets(List.of(partition)).get(partition)) {
                for (var record : consumer.poll(Duration.ofSeconds(1))) {
                    ByteBuffer value = ByteBuffer.wrap(record.value());
                    Writer writer = WRITERS.get(value.getInt());
                    int sequence = value.getInt();
                    BitSet seen = found.computeIfAbsent(writer.number, number -> new BitSet());
                    require(writer.kind.equals("plain") || sequence >= seen.length(), topic + " repeats or reorders at " + record.offset());
                    seen.set(sequence);
                    if (newestSoFar.isEmpty() || record.timestamp() > newestSoFar.getLast()[0]) {
                        newestSoFar.add(new long[] {record.timestamp(), record.offset()});
                    }
                }
            }
            List<Writer> writers = WRITERS.stream().filter(writer -> writer.topic.equals(topic)).toList();
            for (Writer writer : writers) {
                require(writer.acknowledged.equals(found.get(writer.number)), topic + " has other records of producer " + writer.number);
            }
            boolean hasAborts = writers.stream().anyMatch(writer -> writer.kind.equals("transactional"));
            for (int at = 0; at < newestSoFar.size() && !hasAborts; at += newestSoFar.size() / 50 + 1) {
                long time = newestSoFar.get(at)[0];
                long offset = newestSoFar.get(at)[1];
                require(consumer.offsetsForTimes(Map.of(partition, time)).get(partition).offset() == offset, topic + " misses time " + time);
                consumer.seek(partition, offset);
                require(consumer.poll(Duration.ofMinutes(1)).iterator().next().offset() == offset, topic + " misses offset " + offset);
            }
        }
        return found.values().stream().mapToLong(BitSet::cardinality).sum();
    }

    private static void require(boolean condition, String failure) {
        if (!condition) {
            throw new IllegalStateException(failure);
        }
    }
}
