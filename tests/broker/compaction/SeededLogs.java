import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Random;
import java.util.concurrent.Future;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.common.utils.Utils;

/**
 * Writes compacted topics of one partition each: log0, log1 and so on. The seed decides every key, value, producer and outcome.
 *
 * In a round, each topic gets one batch from one producer.
 */
final class SeededLogs {
    static final long LAG_MS = 3_600_000;
    private static final List<String> CODECS = List.of("none", "gzip", "snappy", "lz4", "zstd");

    private enum Kind {
        PLAIN,
        IDEMPOTENT,
        /** Writes only old records, so that its last batch has no survivor. */
        RETIRED,
        TRANSACTIONAL,
        /** Never ends its transaction. */
        OPEN
    }

    private final class Writer {
        final Kind kind;
        final String codec;
        final KafkaProducer<byte[], byte[]> producer;
        boolean isInTransaction;

        Writer(Kind kind, String codec) {
            this.kind = kind;
            this.codec = codec;
            Properties properties = client.properties();
            // Only a flush sends, so the batches do not depend on timing.
            properties.put("linger.ms", "60000");
            properties.put("batch.size", "65536");
            properties.put("compression.type", codec);
            properties.put("enable.idempotence", "" + (kind != Kind.PLAIN));
            if (isTransactional()) {
                properties.put("transactional.id", id());
                properties.put("transaction.timeout.ms", "86400000");
            }
            producer = new KafkaProducer<>(properties, new ByteArraySerializer(), new ByteArraySerializer());
            if (isTransactional()) {
                producer.initTransactions();
            }
        }

        boolean isTransactional() {
            return kind == Kind.TRANSACTIONAL || kind == Kind.OPEN;
        }

        String id() {
            return kind + "-" + codec;
        }
    }

    private final class Log {
        final String topic;
        final Map<String, String> configs = new HashMap<>();
        final int keys = List.of(3, 20, 60, 200).get(random.nextInt(4));
        /** Every Nth record has a key that is never written again. */
        final int uniqueEvery = List.of(15, 100, Integer.MAX_VALUE).get(random.nextInt(3));
        final boolean isLarge;
        final boolean hasLag;
        final boolean hasTransactions;
        final boolean hasOpenTransaction;
        /** Null if each batch chooses its codec. */
        final String codec;

        /** The traits have different periods, so that even a few logs have each of them. */
        Log(int number, String segmentKey) {
            topic = "log" + number;
            isLarge = number % 25 == 0;
            hasLag = number % 7 == 3;
            hasTransactions = number % 4 != 2;
            hasOpenTransaction = number % 8 == 5;
            codec = number % 6 < CODECS.size() ? CODECS.get(number % 6) : null;
            configs.put("cleanup.policy", number % 9 == 4 ? "compact,delete" : "compact");
            configs.put("delete.retention.ms", random.nextBoolean() ? "0" : "86400000");
            configs.put("index.interval.bytes", random.nextBoolean() ? "512" : "4096");
            if (!isLarge) {
                configs.put(segmentKey, "" + (12_000 + random.nextInt(30_000)));
            }
            if (hasLag) {
                configs.put("min.compaction.lag.ms", "" + LAG_MS);
            } else if (number % 11 == 6) {
                configs.put("message.timestamp.type", "LogAppendTime");
            }
        }
    }

    private final CompactionClient client;
    private final Random random;
    private final List<Log> logs = new ArrayList<>();
    private final Map<String, Writer> writers = new HashMap<>();
    private final List<Writer> transactional = new ArrayList<>();
    private long records;

    SeededLogs(CompactionClient client, long seed) {
        this.client = client;
        random = new Random(seed);
    }

    /** Creates the topics. They take the assignments in turn. */
    void create(int count, String segmentKey, List<List<Integer>> assignments) throws Exception {
        List<NewTopic> topics = new ArrayList<>();
        for (int number = 0; number < count; number++) {
            Log log = new Log(number, segmentKey);
            logs.add(log);
            topics.add(new NewTopic(log.topic, Map.of(0, assignments.get(number % assignments.size()))).configs(log.configs));
        }
        client.admin.createTopics(topics).all().get();
        client.awaitLeaders(logs.stream().map(log -> log.topic).toList());
    }

    /** Writes records that are older than the compaction lag, or else current records and the open transactions. */
    void write(int rounds, boolean isOld) throws Exception {
        for (int round = 0; round < rounds; round++) {
            List<Future<?>> sent = new ArrayList<>();
            for (Log log : logs) {
                writeBatch(log, choose(log, isOld, round), isOld, sent);
            }
            writers.values().forEach(writer -> writer.producer.flush());
            for (Future<?> record : sent) {
                record.get();
            }
            for (Writer writer : transactional) {
                if (writer.isInTransaction && (round == rounds - 1 || random.nextInt(6) == 0)) {
                    if (random.nextInt(3) == 0) {
                        writer.producer.abortTransaction();
                    } else {
                        writer.producer.commitTransaction();
                    }
                    writer.isInTransaction = false;
                }
            }
        }
        for (Writer writer : transactional) {
            client.awaitMarkers(writer.id());
        }
    }

    private Writer choose(Log log, boolean isOld, int round) {
        String codec = log.codec == null ? CODECS.get(random.nextInt(CODECS.size())) : log.codec;
        int choice = random.nextInt(10);
        // A marker has the current time, so the lag would protect its segment and all later ones.
        boolean mayHaveMarker = log.hasTransactions && !(log.hasLag && isOld);
        Kind kind = choice < 3 ? Kind.PLAIN : Kind.IDEMPOTENT;
        if (log.hasOpenTransaction && !isOld && round % 5 == 2) {
            kind = Kind.OPEN;
        } else if (mayHaveMarker && choice >= 6) {
            kind = Kind.TRANSACTIONAL;
        } else if (isOld && round < 2) {
            kind = Kind.RETIRED;
        }
        String name = kind + codec;
        if (!writers.containsKey(name)) {
            writers.put(name, new Writer(kind, codec));
            if (kind == Kind.TRANSACTIONAL) {
                transactional.add(writers.get(name));
            }
        }
        return writers.get(name);
    }

    private void writeBatch(Log log, Writer writer, boolean isOld, List<Future<?>> sent) {
        if (writer.isTransactional() && !writer.isInTransaction) {
            writer.producer.beginTransaction();
            writer.isInTransaction = true;
        }
        for (int count = 1 + random.nextInt(20); count > 0; count--) {
            records++;
            boolean isUnique = random.nextInt(log.isLarge ? 15 : log.uniqueEvery) == 0;
            byte[] key = isUnique ? Utils.utf8("unique" + records) : key(random.nextInt(log.keys));
            byte[] value = random.nextInt(8) == 0 ? null : value(random.nextInt(log.isLarge ? 3000 : 300));
            // Timestamps do not rise with the offsets.
            long timestamp = System.currentTimeMillis() - (isOld ? 3 * LAG_MS : 0) - random.nextInt(5000);
            var record = new ProducerRecord<>(log.topic, 0, timestamp, key, value);
            for (int headers = random.nextInt(6) - 3; headers > 0; headers--) {
                record.headers().add("header" + headers, random.nextInt(5) == 0 ? null : value(12));
            }
            sent.add(writer.producer.send(record));
        }
    }

    /** The first key is empty. Some others are long, and differ only at their end. */
    static byte[] key(int number) {
        return Utils.utf8(number == 0 ? "" : (number % 10 == 2 ? "long".repeat(35) : "key") + number);
    }

    /** Half of a value can be compressed. */
    private byte[] value(int length) {
        byte[] noise = new byte[length / 2];
        random.nextBytes(noise);
        return Arrays.copyOf(noise, length);
    }
}
