import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.zip.CRC32C;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.ConsumerGroupMetadata;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.ElectionType;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/** Writes the logs of the judge to brokers 1 and 2: java Traffic.java BOOTSTRAP SEGMENT_KEY */
public final class Traffic {
    static final List<String> CODECS = List.of("none", "gzip", "snappy", "lz4", "zstd");
    static final List<String> INTERNAL = List.of("__consumer_offsets", "__transaction_state");
    static final List<String> TOPICS = new ArrayList<>(CODECS);
    static final Map<String, KafkaProducer<byte[], byte[]>> PRODUCERS = new HashMap<>();
    static final Random RANDOM = new Random(1);
    static String bootstrap;
    static Admin admin;

    public static void main(String[] args) throws Exception {
        bootstrap = args[0];
        admin = Admin.create(Map.of("bootstrap.servers", bootstrap));
        await(() -> admin.describeCluster().nodes().get().size() == 2);
        TOPICS.addAll(List.of("carrier", "trimmed", "transactional", "compacted", "compacted-plain", "compacted-transactional"));
        List<NewTopic> topics = new ArrayList<>();
        for (String name : TOPICS) {
            topics.add(new NewTopic(name, Map.of(0, List.of(1, 2), 1, List.of(1, 2))).configs(Map.of(
                args[1], "10000", "index.interval.bytes", name.matches("none|zstd|compacted-plain") ? "4096" : "1500",
                "cleanup.policy", name.startsWith("compacted") ? "compact" : "delete")));
        }
        admin.createTopics(topics).all().get();
        for (String codec : CODECS) {
            producer(codec, Map.of("compression.type", codec, "enable.idempotence", !codec.matches("none|gzip")));
        }
        for (int number = 0; number < 3; number++) {
            producer("t" + number, Map.of("transactional.id", "t" + number, "compression.type", CODECS.get(number * 3 % 5))).initTransactions();
        }
        commit(0);
        TOPICS.addAll(INTERNAL);
        configure(INTERNAL, args[1], "10000");
        for (int round = 0; round < 72; round++) {
            if (round % 14 == 13) {
                lead(round / 14 % 2 == 0 ? List.of(1, 2) : List.of(2, 1));
            }
            if (round == 50) {
                // The cleaner runs only here, so that each compacted log has a clean and a dirty section.
                List<String> compacted = TOPICS.stream().filter(it -> it.matches("compacted.*|__.*")).toList();
                configure(compacted, "min.compaction.lag.ms", "0");
                Thread.sleep(20_000);
                configure(compacted, "min.compaction.lag.ms", "86400000");
                Thread.sleep(3_000);
            }
            write(round);
        }
        admin.deleteRecords(Map.of(new TopicPartition("trimmed", 0), RecordsToDelete.beforeOffset(100),
            new TopicPartition("trimmed", 1), RecordsToDelete.beforeOffset(40))).all().get();
        Runtime.getRuntime().halt(0);
    }

    static void await(Callable<Boolean> condition) throws Exception {
        while (!condition.call()) {
            Thread.sleep(200);
        }
    }

    static void configure(List<String> topics, String key, String value) throws Exception {
        Map<ConfigResource, java.util.Collection<AlterConfigOp>> changes = new HashMap<>();
        topics.forEach(it -> changes.put(new ConfigResource(ConfigResource.Type.TOPIC, it),
            List.of(new AlterConfigOp(new ConfigEntry(key, value), AlterConfigOp.OpType.SET))));
        admin.incrementalAlterConfigs(changes).all().get();
    }

    /** Starts a new leader epoch. */
    static void lead(List<Integer> replicas) throws Exception {
        Map<TopicPartition, Optional<NewPartitionReassignment>> moves = new HashMap<>();
        for (String topic : TOPICS) {
            for (int partition = 0; partition < 2; partition++) {
                moves.put(new TopicPartition(topic, partition), Optional.of(new NewPartitionReassignment(replicas)));
            }
        }
        admin.alterPartitionReassignments(moves).all().get();
        admin.electLeaders(ElectionType.PREFERRED, new HashSet<>(moves.keySet())).partitions().get();
    }

    static KafkaProducer<byte[], byte[]> producer(String name, Map<String, Object> settings) {
        Map<String, Object> all = new HashMap<>(settings);
        all.putAll(Map.of("bootstrap.servers", bootstrap, "linger.ms", 1000, "retry.backoff.ms", 20));
        PRODUCERS.put(name, new KafkaProducer<>(all, new ByteArraySerializer(), new ByteArraySerializer()));
        return PRODUCERS.get(name);
    }

    static void write(int round) throws Exception {
        for (String codec : CODECS) {
            send(codec, 8, codec);
        }
        send("none", 7, "compacted-plain", "carrier");
        send(round % 3 == 0 ? "lz4" : "snappy", 8, "compacted", "trimmed");
        List<String> names = List.of("t" + round % 3, "t" + (round + 1) % 3);
        names.forEach(name -> PRODUCERS.get(name).beginTransaction());
        for (String name : List.of(names.get(0), names.get(1), names.get(0))) {
            send(name, 2, "transactional", "compacted-transactional");
        }
        PRODUCERS.get(names.get(0)).sendOffsetsToTransaction(offsets(round), new ConsumerGroupMetadata("group" + round % 6));
        for (String name : names) {
            if (RANDOM.nextInt(3) == 0) {
                PRODUCERS.get(name).abortTransaction();
            } else {
                PRODUCERS.get(name).commitTransaction();
            }
        }
        commit(round);
    }

    static Map<TopicPartition, OffsetAndMetadata> offsets(int round) {
        return Map.of(new TopicPartition(CODECS.get(RANDOM.nextInt(5)), 0), new OffsetAndMetadata(round));
    }

    static void commit(int round) throws Exception {
        for (int count = 0; count < 6; count++) {
            await(() -> {
                try {
                    admin.alterConsumerGroupOffsets("plain" + RANDOM.nextInt(60), offsets(round)).all().get();
                    return true;
                } catch (ExecutionException notYet) {
                    return false;
                }
            });
        }
    }

    /** Writes one batch to each partition. */
    static void send(String producer, int most, String... topics) {
        for (String topic : topics) {
            for (int partition = 0; partition < 2; partition++) {
                for (int count = 1 + RANDOM.nextInt(topic.equals("carrier") ? 2 : most); count > 0; count--) {
                    String key = "key" + RANDOM.nextInt(RANDOM.nextInt(4) == 0 ? 5000 : 12);
                    byte[] value = topic.equals("carrier") ? batches() : RANDOM.nextInt(15) == 0 ? null : text(30 * most);
                    PRODUCERS.get(producer).send(new ProducerRecord<>(topic, partition, key.getBytes(StandardCharsets.UTF_8), value));
                }
            }
        }
        PRODUCERS.get(producer).flush();
    }

    static byte[] text(int most) {
        StringBuilder text = new StringBuilder();
        for (int length = 10 + RANDOM.nextInt(most); text.length() < length; ) {
            text.append("{\"id\":").append(RANDOM.nextInt(1000)).append("}");
        }
        return text.toString().getBytes(StandardCharsets.UTF_8);
    }

    /** Returns a value with whole batches of another log, whose offsets are like those of this one. */
    static byte[] batches() {
        int count = 1 + RANDOM.nextInt(5), prefix = RANDOM.nextInt(2) * 4;
        ByteBuffer value = ByteBuffer.allocate(prefix + count * 72).position(prefix);
        for (long offset = RANDOM.nextInt(110); count > 0; count--, offset++) {
            int start = value.position();
            value.putLong(offset).putInt(60).putInt(0).put((byte) 2).putInt(0).putShort((short) 0).putInt(0);
            value.putLong(1000).putLong(1000).putLong(-1).putShort((short) -1).putInt(-1).putInt(1);
            value.put(new byte[] {20, 0, 0, 0, 1, 8, 'c', 'o', 'p', 'y', 0});
            CRC32C crc = new CRC32C();
            crc.update(value.array(), start + 21, 51);
            value.putInt(start + 17, (int) crc.getValue());
        }
        return value.array();
    }
}
