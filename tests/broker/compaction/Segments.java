import java.io.IOException;
import java.io.PrintWriter;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.zip.CRC32;
import org.apache.kafka.common.header.Header;
import org.apache.kafka.common.record.internal.ControlRecordType;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.Record;
import org.apache.kafka.common.record.internal.RecordBatch;
import org.apache.kafka.common.utils.Utils;

/** Reads the segments of a partition dir with Kafka's own decoder. segments.rs describes the lines. */
final class Segments {
    private Segments() { }

    static void dump(Path dir, PrintWriter out) throws IOException {
        out.println("partition " + dir.getFileName());
        List<Path> files;
        try (var listed = Files.list(dir)) {
            files = listed.filter(file -> file.toString().endsWith(".log")).sorted().toList();
        }
        for (Path file : files) {
            List<RecordBatch> batches = new ArrayList<>();
            // The iterator ends before an incomplete batch.
            MemoryRecords.readableRecords(ByteBuffer.wrap(Files.readAllBytes(file))).batches().forEach(batches::add);
            out.println("segment " + baseOffset(file));
            for (RecordBatch batch : batches) {
                batch.ensureValid();
                dump(batch, out);
            }
            // The indexes of the active segment are preallocated.
            if (!file.equals(files.get(files.size() - 1))) {
                checkIndexes(file, batches, out);
            }
        }
    }

    private static void dump(RecordBatch batch, PrintWriter out) {
        String kind = batch.isTransactional() ? "transactional" : "plain";
        if (batch.isControlBatch()) {
            kind = "expired_marker";
            for (Record record : batch) {
                kind = ControlRecordType.parse(record.key()) == ControlRecordType.COMMIT ? "commit" : "abort";
            }
        }
        out.println("batch " + batch.baseOffset() + " " + batch.lastOffset() + " " + batch.partitionLeaderEpoch() + " " + batch.producerId()
            + " " + batch.producerEpoch() + " " + batch.baseSequence() + " " + kind + " " + batch.compressionType() + " "
            + batch.deleteHorizonMs().isPresent() + " " + batch.sizeInBytes());
        if (batch.isControlBatch()) {
            return;
        }
        for (Record record : batch) {
            byte[] value = Utils.toNullableArray(record.value());
            out.println("record " + record.offset() + " " + record.timestamp() + " " + hex(Utils.toNullableArray(record.key())) + " "
                + content(value, record.headers()));
        }
    }

    private static void checkIndexes(Path file, List<RecordBatch> batches, PrintWriter out) throws IOException {
        Map<Integer, Long> nextOffsets = new HashMap<>();
        long nextOffset = baseOffset(file);
        long maxTimestamp = -1;
        int position = 0;
        for (RecordBatch batch : batches) {
            nextOffsets.put(position, nextOffset);
            position += batch.sizeInBytes();
            nextOffset = batch.nextOffset();
            maxTimestamp = Math.max(maxTimestamp, batch.maxTimestamp());
        }
        for (ByteBuffer index = sibling(file, ".index"); index.remaining() >= 8; ) {
            long offset = baseOffset(file) + index.getInt();
            int entry = index.getInt();
            // A fetch of this offset begins at the entry, so no earlier batch may contain the offset.
            if (entry != 0 && nextOffsets.getOrDefault(entry, Long.MAX_VALUE) > offset) {
                out.println("problem the offset index of " + file.getFileName() + " maps offset " + offset + " to byte " + entry);
            }
        }
        ByteBuffer times = sibling(file, ".timeindex");
        long indexed = times.limit() < 12 ? -1 : times.getLong(times.limit() - 12);
        if (indexed < maxTimestamp) {
            out.println("problem the time index of " + file.getFileName() + " ends at " + indexed + ", before " + maxTimestamp);
        }
    }

    private static ByteBuffer sibling(Path file, String suffix) throws IOException {
        return ByteBuffer.wrap(Files.readAllBytes(file.resolveSibling(file.getFileName().toString().replace(".log", suffix))));
    }

    private static long baseOffset(Path file) {
        return Long.parseLong(file.getFileName().toString().substring(0, 20));
    }

    static String hex(byte[] key) {
        return key == null ? "null" : "x" + HexFormat.of().formatHex(key);
    }

    /** Returns the length of the value, which is -1 for a tombstone, and a checksum of the value and the headers. */
    static String content(byte[] value, Header[] headers) {
        CRC32 crc = new CRC32();
        crc.update(value == null ? new byte[0] : value);
        for (Header header : headers) {
            crc.update(Utils.utf8(header.key() + "=" + hex(header.value())));
        }
        return (value == null ? -1 : value.length) + " " + crc.getValue();
    }
}
