import java.io.File;
import java.util.Arrays;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.RecordBatch;
import org.apache.kafka.common.record.internal.SimpleRecord;
import org.apache.kafka.common.utils.Time;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.server.util.KafkaScheduler;
import org.apache.kafka.storage.internals.log.Cleaner;
import org.apache.kafka.storage.internals.log.LogConfig;
import org.apache.kafka.storage.internals.log.LogDirFailureChannel;
import org.apache.kafka.storage.internals.log.LogSegment;
import org.apache.kafka.storage.internals.log.LogToClean;
import org.apache.kafka.storage.internals.log.ProducerStateManagerConfig;
import org.apache.kafka.storage.internals.log.SkimpyOffsetMap;
import org.apache.kafka.storage.internals.log.UnifiedLog;
import org.apache.kafka.storage.internals.utils.Throttler;
import org.apache.kafka.storage.log.metrics.BrokerTopicStats;

/**
 * Writes, cleans or reads a partition dir with Kafka's own classes and default settings. It prints "RESULT" and its result.
 *
 * <pre>java CleanerBench DIR write BYTES KEYS | clean | digest</pre>
 */
public final class CleanerBench {
    private static final int VALUE_BYTES = 100;
    /** These fill a producer's default batch of 16 KiB. */
    private static final int BATCH_RECORDS = 128;
    private static final int DEDUPE_BUFFER_BYTES = 128 << 20;
    /** The cleaner splits log.cleaner.io.buffer.size between reading and writing. */
    private static final int IO_BUFFER_BYTES = 256 << 10;

    private CleanerBench() { }

    public static void main(String[] args) throws Exception {
        KafkaScheduler scheduler = new KafkaScheduler(1);
        scheduler.startup();
        UnifiedLog log = UnifiedLog.create(new File(args[0]), new LogConfig(Map.of("cleanup.policy", "compact")), 0, 0, scheduler,
            new BrokerTopicStats(), Time.SYSTEM, 900_000, new ProducerStateManagerConfig(86_400_000, false), 600_000,
            new LogDirFailureChannel(1), true, Optional.empty());
        String result = switch (args[1]) {
            case "write" -> write(log, Long.parseLong(args[2]), Integer.parseInt(args[3]));
            case "clean" -> clean(log);
            case "digest" -> digest(log);
            default -> throw new IllegalArgumentException(args[1]);
        };
        log.flush(true);
        log.close();
        System.out.println("RESULT " + result);
        Runtime.getRuntime().halt(0);
    }

    /** Writes each key once, and then random keys. The log ends with an empty segment, so that Kafka cleans all of it. */
    private static String write(UnifiedLog log, long bytes, int keys) throws Exception {
        Random random = new Random(1);
        long timestamp = System.currentTimeMillis();
        for (long number = 0; log.size() < bytes; ) {
            SimpleRecord[] records = new SimpleRecord[BATCH_RECORDS];
            for (int index = 0; index < records.length; index++, number++) {
                byte[] value = new byte[VALUE_BYTES];
                random.nextBytes(value);
                long key = number < keys ? number : random.nextInt(keys);
                records[index] = new SimpleRecord(timestamp, Utils.utf8("account-" + (10_000_000 + key)), value);
            }
            log.appendAsLeader(MemoryRecords.withRecords(Compression.NONE, records), 0);
        }
        log.roll();
        return "" + log.logEndOffset();
    }

    /** Returns the seconds in the cleaner. They include neither the start of the JVM nor the deletion of the old segments. */
    private static String clean(UnifiedLog log) throws Exception {
        long end = log.logEndOffset();
        log.updateHighWatermark(end);
        Throttler unlimited = new Throttler(Double.MAX_VALUE, 300, "cleaner-io", "bytes", Time.SYSTEM);
        Cleaner cleaner = new Cleaner(0, new SkimpyOffsetMap(DEDUPE_BUFFER_BYTES), IO_BUFFER_BYTES, 32 << 20, 0.9, unlimited, Time.SYSTEM, partition -> { });
        long begin = System.nanoTime();
        for (long firstDirty = 0; firstDirty < end; ) {
            firstDirty = cleaner.clean(new LogToClean(log, firstDirty, end, true)).getKey();
        }
        return "" + (System.nanoTime() - begin) / 1e9;
    }

    /** Returns the number of keys, and a hash of their newest offsets and values. Each segment may have one older record. */
    private static String digest(UnifiedLog log) {
        long count = 0;
        long[] newest = new long[Math.toIntExact(log.logEndOffset())];
        for (LogSegment segment : log.logSegments()) {
            for (RecordBatch batch : segment.log().batches()) {
                batch.ensureValid();
                for (var record : batch) {
                    count++;
                    int key = Integer.parseInt(Utils.utf8(record.key()).substring("account-".length())) - 10_000_000;
                    newest[key] = (record.offset() + 1) << 32 | Integer.toUnsignedLong(record.value().hashCode());
                }
            }
        }
        long keys = Arrays.stream(newest).filter(entry -> entry != 0).count();
        if (count > keys + log.numberOfSegments()) {
            throw new IllegalStateException(count + " records are left of " + keys + " keys");
        }
        return keys + " " + Arrays.hashCode(newest);
    }
}
