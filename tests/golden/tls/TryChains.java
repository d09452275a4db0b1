import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyFactory;
import java.security.Principal;
import java.security.PrivateKey;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.Map;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLEngineResult.HandshakeStatus;
import javax.net.ssl.SSLException;
import javax.net.ssl.X509ExtendedKeyManager;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.security.ssl.DefaultSslEngineFactory;

/** Runs a handshake in memory between Kafka's TLS client and a server with each chain, and prints the client's answer. */
public class TryChains {
    /** Presents one chain as it is. A key store would refuse a chain that is out of order. */
    static class Fixed extends X509ExtendedKeyManager {
        PrivateKey key;
        X509Certificate[] chain;

        public String chooseEngineServerAlias(String type, Principal[] issuers, SSLEngine engine) {
            return type.equals("EC") ? "server" : null;
        }
        public X509Certificate[] getCertificateChain(String alias) { return chain; }
        public PrivateKey getPrivateKey(String alias) { return key; }
        public String[] getClientAliases(String type, Principal[] issuers) { return null; }
        public String[] getServerAliases(String type, Principal[] issuers) { return null; }
        public String chooseClientAlias(String[] types, Principal[] issuers, Socket socket) { return null; }
        public String chooseServerAlias(String type, Principal[] issuers, Socket socket) { return null; }
    }

    public static void main(String[] names) throws Exception {
        for (String name : names) {
            SSLEngine client = client(name), server = server(name);
            ByteBuffer up = ByteBuffer.allocate(1 << 20), down = ByteBuffer.allocate(1 << 20);
            String answer = "accepted";
            client.beginHandshake();
            while (client.getHandshakeStatus() != HandshakeStatus.NOT_HANDSHAKING) {
                try {
                    step(client, down, up);
                } catch (SSLException error) {
                    answer = "refused\t" + error.getMessage().replaceAll("(\\w+\\.)+\\w+Exception: ", "").lines().findFirst().get();
                    break;
                }
                step(server, up, down);
            }
            System.out.println(name + "\t" + answer);
        }
    }

    static SSLEngine client(String name) {
        DefaultSslEngineFactory factory = new DefaultSslEngineFactory();
        factory.configure(new ConfigDef().withClientSslSupport().parse(
            Map.of("ssl.truststore.type", "PEM", "ssl.truststore.location", name + ".trust")));
        return factory.createClientSslEngine("localhost", 9093, "https");
    }

    static SSLEngine server(String name) throws Exception {
        Fixed keys = new Fixed();
        keys.key = KeyFactory.getInstance("EC").generatePrivate(new PKCS8EncodedKeySpec(Files.readAllBytes(Path.of("server.key"))));
        try (var file = Files.newInputStream(Path.of(name + ".chain"))) {
            keys.chain = CertificateFactory.getInstance("X.509").generateCertificates(file).toArray(X509Certificate[]::new);
        }
        SSLContext context = SSLContext.getInstance("TLS");
        context.init(new KeyManager[] {keys}, null, null);
        SSLEngine engine = context.createSSLEngine();
        engine.setUseClientMode(false);
        return engine;
    }

    static void step(SSLEngine engine, ByteBuffer input, ByteBuffer output) throws SSLException {
        engine.wrap(ByteBuffer.allocate(0), output);
        engine.unwrap(input.flip(), ByteBuffer.allocate(1 << 16));
        input.compact();
        for (Runnable task; (task = engine.getDelegatedTask()) != null; ) {
            task.run();
        }
    }
}
