import java.io.DataInputStream;
import java.io.IOException;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.util.List;
import org.apache.kafka.common.message.EndTxnRequestData;
import org.apache.kafka.common.message.EndTxnResponseData;
import org.apache.kafka.common.message.ProduceRequestData;
import org.apache.kafka.common.message.ProduceResponseData;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.requests.RequestHeader;
import org.apache.kafka.common.requests.RequestUtils;
import org.apache.kafka.common.requests.ResponseHeader;
import org.apache.kafka.common.utils.Utils;

/**
 * Single requests to one broker.
 *
 * KafkaProducer cannot continue on two copies of a broker, and it hides a lost sequence by starting a new epoch.
 */
final class Requests implements AutoCloseable {
    /** The tested releases all have this version, which names a topic instead of its id. */
    private static final short PRODUCE_VERSION = 9;

    private final Socket socket;

    Requests(String address) throws IOException {
        socket = new Socket(Utils.getHost(address), Utils.getPort(address));
        socket.setTcpNoDelay(true);
        socket.setSoTimeout(120_000);
    }

    /** Writes to partition 0 with acks=1. Returns the base offset, or the name of the error. */
    String produce(String topic, MemoryRecords records) throws IOException {
        var request = new ProduceRequestData().setAcks((short) 1).setTimeoutMs(60_000);
        var partition = new ProduceRequestData.PartitionProduceData().setIndex(0).setRecords(records);
        request.topicData().add(new ProduceRequestData.TopicProduceData().setName(topic).setPartitionData(List.of(partition)));
        var response = new ProduceResponseData(send(ApiKeys.PRODUCE, PRODUCE_VERSION, request), PRODUCE_VERSION);
        var result = response.responses().iterator().next().partitionResponses().get(0);
        return result.errorCode() == 0 ? "" + result.baseOffset() : Errors.forCode(result.errorCode()).name();
    }

    void endTransaction(String id, long producerId, int epoch, boolean commits) throws IOException {
        var request = new EndTxnRequestData().setTransactionalId(id).setProducerId(producerId).setProducerEpoch((short) epoch).setCommitted(commits);
        short version = ApiKeys.END_TXN.latestVersion(false);
        Errors.forCode(new EndTxnResponseData(send(ApiKeys.END_TXN, version, request), version).errorCode()).maybeThrow();
    }

    private ByteBufferAccessor send(ApiKeys api, short version, ApiMessage request) throws IOException {
        RequestHeader header = new RequestHeader(api, version, "compaction", 0);
        byte[] bytes = Utils.toArray(RequestUtils.serialize(header.data(), header.headerVersion(), request, version));
        socket.getOutputStream().write(ByteBuffer.allocate(4 + bytes.length).putInt(bytes.length).put(bytes).array());
        DataInputStream in = new DataInputStream(socket.getInputStream());
        ByteBuffer response = ByteBuffer.wrap(in.readNBytes(in.readInt()));
        ResponseHeader.parse(response, api.responseHeaderVersion(version));
        return new ByteBufferAccessor(response);
    }

    @Override
    public void close() throws IOException {
        socket.close();
    }
}
