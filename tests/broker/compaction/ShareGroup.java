import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.TreeSet;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.ListShareGroupOffsetsSpec;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/** A share group, whose members and initialized partitions are stored in __consumer_offsets. It needs Kafka 4.2 or later. */
public final class ShareGroup implements CompactionClient.Commands {
    private static final String GROUP = "workers";
    private static final String TOPIC = "tasks";

    @Override
    public String run(CompactionClient client, String[] words) throws Exception {
        return switch (words[1]) {
            case "create" -> {
                client.admin.createTopics(List.of(new NewTopic(TOPIC, 1, (short) 1))).all().get();
                client.awaitLeaders(List.of(TOPIC));
                var reset = new AlterConfigOp(new ConfigEntry("share.auto.offset.reset", "earliest"), AlterConfigOp.OpType.SET);
                client.admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.GROUP, GROUP), List.of(reset))).all().get();
                yield "";
            }
            case "work" -> work(client);
            case "offset" -> {
                var offsets = client.admin.listShareGroupOffsets(Map.of(GROUP, new ListShareGroupOffsetsSpec())).all().get().get(GROUP);
                yield String.join(",", offsets.values().stream().map(info -> "" + info.startOffset()).toList());
            }
            default -> throw new IllegalArgumentException(words[1]);
        };
    }

    /** Writes ten records, and lets a new member acknowledge them. Returns the first offset that the member got. */
    private static String work(CompactionClient client) throws Exception {
        long last = -1;
        try (var producer = new KafkaProducer<>(client.properties(), new ByteArraySerializer(), new ByteArraySerializer())) {
            for (int number = 0; number < 10; number++) {
                last = producer.send(new ProducerRecord<>(TOPIC, new byte[10])).get().offset();
            }
        }
        long wanted = last;
        Properties properties = client.properties();
        properties.put("group.id", GROUP);
        TreeSet<Long> offsets = new TreeSet<>();
        try (var consumer = new KafkaShareConsumer<>(properties, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            consumer.subscribe(List.of(TOPIC));
            CompactionClient.await("the share group gets its records", () -> {
                consumer.poll(Duration.ofMillis(50)).forEach(record -> offsets.add(record.offset()));
                return offsets.contains(wanted);
            });
            for (var error : consumer.commitSync().values()) {
                if (error.isPresent()) {
                    throw error.get();
                }
            }
        }
        return "" + offsets.first();
    }
}
