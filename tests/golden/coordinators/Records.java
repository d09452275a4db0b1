import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.nio.ByteBuffer;
import java.nio.file.*;
import java.time.Instant;
import java.util.*;
import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.protocol.*;
import org.apache.kafka.common.record.internal.*;
import org.apache.kafka.coordinator.group.generated.CoordinatorRecordType;
import org.apache.kafka.coordinator.transaction.TransactionState;
import org.apache.kafka.coordinator.transaction.generated.TransactionLogKey;
import org.apache.kafka.coordinator.transaction.generated.TransactionLogValue;

/**
 * Writes each kind and version of coordinator record with Kafka's classes, and beside them the fields that went in.
 * Run it in this folder, with the jars of Kafka 4.4.0.
 */
public class Records {
    static final List<SimpleRecord> records = new ArrayList<>();
    static final List<String> lines = new ArrayList<>();
    static final long TIME = 1_700_000_000_123L;
    static ObjectNode fields;

    public static void main(String[] args) throws Exception {
        for (var type : CoordinatorRecordType.values()) {
            ApiMessage key = begin(type.newRecordKey());
            set(key, "Group|GroupId", "group", "billing");
            set(key, "MemberId", "member", "m-1");
            set(key, "RegularExpression", "regex", "ord.*");
            set(key, "Topic", "topic", "orders");
            set(key, "Partition", "partition", 7);
            add(key, null);
            ApiMessage value = type.newRecordValue();
            set(value, "Offset", "committed_offset", 4711L);
            set(value, "CommitTimestamp", "commit_timestamp", TIME);
            set(value, "Generation", "generation", 5);
            set(value, "Epoch", type.name().endsWith("TOPOLOGY") ? "topology_epoch" : "group_epoch", 11);
            set(value, "AssignmentEpoch", "assignment_epoch", 12);
            set(value, "MemberEpoch", "member_epoch", 13);
            for (short version = 0; version <= value.highestSupportedVersion(); version++) {
                add(key, MessageUtil.toVersionPrefixedBytes(version, value));
            }
        }
        write("__consumer_offsets-0");
        for (var state : TransactionState.values()) {
            ApiMessage key = begin(new TransactionLogKey());
            set(key, "TransactionalId", "transactional_id", "pay-1");
            add(key, null);
            var value = new TransactionLogValue().setTransactionStatus(state.id()).setTransactionPartitions(null);
            var partitions = fields.put("state", state.stateName()).putArray("partitions");
            if (state != TransactionState.EMPTY) {
                value.setTransactionPartitions(List.of(
                    new TransactionLogValue.PartitionsSchema().setTopic("orders").setPartitionIds(List.of(0, 7)),
                    new TransactionLogValue.PartitionsSchema().setTopic("audit").setPartitionIds(List.of(2))));
                partitions.add("orders-0").add("orders-7").add("audit-2");
            }
            set(value, "ProducerId", "producer_id", 4001L);
            set(value, "ProducerEpoch", "producer_epoch", (short) 9);
            set(value, "TransactionTimeoutMs", "timeout_ms", 60_000);
            set(value, "TransactionStartTimestampMs", "start_timestamp", TIME);
            set(value, "TransactionLastUpdateTimestampMs", "update_timestamp", TIME + 5);
            add(key, MessageUtil.toVersionPrefixedBytes((short) 0, value));
            set(value, "PreviousProducerId", "previous_producer_id", 4000L);
            set(value, "NextProducerId", "next_producer_id", 4002L);
            set(value, "NextProducerEpoch", "next_producer_epoch", (short) 3);
            set(value, "ClientTransactionVersion", "transaction_version", (short) 2);
            add(key, MessageUtil.toVersionPrefixedBytes((short) 1, value));
        }
        // A value of a later version cannot be decoded.
        add(begin(new TransactionLogKey()), new byte[] {0, 9, (byte) 0xff});
        write("__transaction_state-0");
    }

    static ApiMessage begin(ApiMessage key) {
        fields = new ObjectMapper().createObjectNode().put("type", key.getClass().getSimpleName().replace("Key", ""));
        return key;
    }

    /** Sets a field if the message has it. */
    static void set(ApiMessage message, String pattern, String name, Object value) throws Exception {
        for (var method : message.getClass().getMethods()) {
            if (method.getName().matches("set(" + pattern + ")")) {
                method.invoke(message, value);
                fields.putPOJO(name, name.endsWith("timestamp") ? Instant.ofEpochMilli((long) value).toString() : value);
            }
        }
    }

    static void add(ApiMessage key, byte[] value) {
        records.add(new SimpleRecord(TIME, MessageUtil.toCoordinatorTypePrefixedBytes(key), value));
        lines.add(fields.toString());
    }

    static void write(String partition) throws Exception {
        Path dir = Files.createDirectories(Path.of(partition));
        ByteBuffer batch = MemoryRecords.withRecords(Compression.NONE, records.toArray(SimpleRecord[]::new)).buffer();
        Files.write(dir.resolve("00000000000000000000.log"), Arrays.copyOf(batch.array(), batch.limit()));
        Files.write(dir.resolve("fields.jsonl"), lines);
        records.clear();
        lines.clear();
    }
}
