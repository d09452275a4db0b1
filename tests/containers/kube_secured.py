"""Brokers without a plaintext listener, in the layouts of Strimzi and of Bitnami's chart."""

import base64
import os
import tempfile
from pathlib import Path

from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, ConfigResource, NewTopic
from kit import APACHE, BITNAMI, MIB, run, wait_for
from kube_kit import NAMESPACE, Broker, apply

SMALL = {"offsets.topic.replication.factor": 1, "offsets.topic.num.partitions": 1, "log.cleaner.dedupe.buffer.size": 2 * MIB}
SLOW_START = "trap : TERM; sleep 10"
# Strimzi's provider asks the Kubernetes API. This one has its name, and reads the same Secrets from a folder.
PROVIDER = """package io.strimzi.kafka;
import java.util.*;
import org.apache.kafka.common.config.ConfigData;
public class KubernetesSecretConfigProvider extends org.apache.kafka.common.config.provider.DirectoryConfigProvider {
    public ConfigData get(String secret, Set<String> keys) { return super.get("/mnt/api/" + secret, keys); }
}
"""


def properties(settings):
    return "".join(f"{key}={value}\n" for key, value in settings.items())


def mount(name, path, **more):
    return {"name": name, "mountPath": path, **more}


class SecuredBroker(Broker):
    """A broker whose settings are in a file. `login` has librdkafka's settings, and `names` resolve to the pod."""

    def start(self):
        del self.container["envFrom"]
        self.spec["hostAliases"] = [{"ip": "127.0.0.1", "hostnames": self.names}]
        return super().start()

    def seed(self):
        wait_for(f"{self.pod} to be ready", lambda: self.status()["ready"], timeout=360)
        with open("/etc/hosts", "a") as hosts:
            print(self.json()["status"]["podIP"], *self.names, file=hosts)
        self.admin = AdminClient(self.login)
        self.admin.create_topics([NewTopic("orders", 1, 1)], operation_timeout=60)["orders"].result()
        producer = Producer(self.login)
        for _ in range(500):
            producer.produce("orders", os.urandom(1000))
        assert producer.flush(90) == 0
        return self

    def retention(self):
        topic = ConfigResource("topic", "orders")
        return self.admin.describe_configs([topic])[topic].result()["retention.ms"].value


class Strimzi(SecuredBroker):
    """Mutual TLS and ACLs. The listeners, paths, Secrets and certificate names are those of Strimzi's operator."""

    def __init__(self):
        super().__init__(APACHE, "my-cluster-brokers", labels={"strimzi.io/cluster": "my-cluster"})
        self.names = [f"{self.pod}.my-cluster-kafka-brokers.{NAMESPACE}.svc", "my-cluster-kafka-brokers"]
        self.keys = Path(tempfile.mkdtemp())
        self._issue_certificates()
        self.login = {"bootstrap.servers": f"{self.names[0]}:9091", "security.protocol": "SSL"}
        files = {"ca": "ca.crt", "certificate": "broker.crt", "key": "broker.key"}
        self.login |= {f"ssl.{kind}.location": str(self.keys / name) for kind, name in files.items()}

        apply("Namespace", NAMESPACE)
        secrets = {
            "my-cluster-cluster-ca-cert": {"ca.crt": "ca.crt"},
            "my-cluster-trustbundle": {"cluster-ca.crt": "ca.crt"},
            self.pod: {f"{self.pod}.crt": "broker.crt", f"{self.pod}.key": "broker.key"},
        }
        for name, files in secrets.items():
            apply("Secret", name, stringData={key: (self.keys / file).read_text() for key, file in files.items()})
        script = f"""#!/bin/bash
            set -e; {SLOW_START}; cd /opt/kafka
            cp custom-config/server.config /tmp/strimzi.properties
            bin/kafka-run-class.sh kafka.tools.StorageTool format -t MkU3OEVBNTcwNTJENDM2Qg -c /tmp/strimzi.properties -g
            exec /opt/kafka/bin/kafka-server-start.sh /tmp/strimzi.properties"""
        apply("ConfigMap", self.pod, data={"server.config": properties(self._settings())})
        apply("ConfigMap", "image", data={"run": script}, binaryData={"provider": self._provider()})
        self.spec["volumes"] += [
            {"name": "config", "configMap": {"name": self.pod}},
            {"name": "image", "configMap": {"name": "image", "defaultMode": 0o755}},
            {"name": "own", "secret": {"secretName": self.pod}},
            {"name": "trust", "secret": {"secretName": "my-cluster-trustbundle"}},
        ]
        self.container |= {"command": ["/opt/kafka/kafka_run.sh"], "env": [], "readinessProbe": {"tcpSocket": {"port": 9091}}}
        self.container["volumeMounts"] += [
            mount("config", "/opt/kafka/custom-config/"),
            mount("image", "/opt/kafka/kafka_run.sh", subPath="run"),
            mount("image", "/opt/kafka/libs/provider.jar", subPath="provider"),
            mount("own", f"/mnt/api/{NAMESPACE}/{self.pod}"),
            mount("trust", f"/mnt/api/{NAMESPACE}/my-cluster-trustbundle"),
        ]

    def _issue_certificates(self):
        def issue(name, common_name, *more):
            key = "-newkey", "rsa:2048", "-nodes", "-keyout", f"{name}.key"
            run("openssl", "req", "-x509", *key, "-out", f"{name}.crt", "-subj", f"/O=io.strimzi/CN={common_name}", *more, cwd=self.keys)

        issue("ca", "cluster-ca v0")
        names = "subjectAltName=" + ",".join(f"DNS:{it}" for it in self.names)
        issue("broker", "my-cluster-kafka", "-CA", "ca.crt", "-CAkey", "ca.key", "-addext", names, "-addext", "basicConstraints=CA:false")

    def _provider(self):
        (self.keys / "KubernetesSecretConfigProvider.java").write_text(PROVIDER)
        run("sh", "-c", 'docker run --rm "$0" sh -c "cat /opt/kafka/libs/kafka-clients-*.jar" >clients.jar', APACHE.image, cwd=self.keys)
        run("javac", "-cp", "clients.jar", "-d", ".", "KubernetesSecretConfigProvider.java", cwd=self.keys)
        run("jar", "--create", "--file", "provider.jar", "io", cwd=self.keys)
        return base64.b64encode((self.keys / "provider.jar").read_bytes()).decode()

    def _settings(self):
        host, log_dir = self.names[0], "/var/lib/kafka/data/kafka-log0"
        settings = SMALL | {
            "node.id": 0,
            "process.roles": "broker,controller",
            "controller.listener.names": "CONTROLPLANE-9090",
            "controller.quorum.voters": f"0@{host}:9090",
            "log.dirs": log_dir,
            "metadata.log.dir": log_dir,
            "listener.security.protocol.map": "CONTROLPLANE-9090:SSL,REPLICATION-9091:SSL",
            "listeners": "CONTROLPLANE-9090://0.0.0.0:9090,REPLICATION-9091://0.0.0.0:9091",
            "advertised.listeners": f"CONTROLPLANE-9090://{host}:9090,REPLICATION-9091://{host}:9091",
            "inter.broker.listener.name": "REPLICATION-9091",
            "sasl.enabled.mechanisms": "",
            "ssl.endpoint.identification.algorithm": "HTTPS",
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users": "User:CN=my-cluster-kafka,O=io.strimzi",
            "config.providers": "strimzisecrets",
            "config.providers.strimzisecrets.class": "io.strimzi.kafka.KubernetesSecretConfigProvider",
        }
        tls = {
            "truststore.certificates": f"${{strimzisecrets:{NAMESPACE}/my-cluster-trustbundle:cluster-ca.crt}}",
            "truststore.type": "PEM",
            "keystore.certificate.chain": f"${{strimzisecrets:{NAMESPACE}/{self.pod}:{self.pod}.crt}}",
            "keystore.key": f"${{strimzisecrets:{NAMESPACE}/{self.pod}:{self.pod}.key}}",
            "keystore.type": "PEM",
            "client.auth": "required",
        }
        for listener in "controlplane-9090", "replication-9091":
            settings |= {f"listener.name.{listener}.ssl.{key}": value for key, value in tls.items()}
        return settings


class BitnamiChart(SecuredBroker):
    """The defaults of chart 32: SASL on each listener, in a server.properties that an init container writes."""

    PASSWORDS = {"client-passwords": "c1ient-pw", "inter-broker-password": "br0ker-pw", "controller-password": "c0ntroller-pw"}

    def __init__(self):
        super().__init__(BITNAMI, "kafka-controller", labels={"app.kubernetes.io/managed-by": "Helm"})
        self.names = [f"{self.pod}.kafka-controller-headless.{NAMESPACE}.svc.cluster.local"]
        self.login = {"bootstrap.servers": f"{self.names[0]}:9092", "security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN"}
        self.login |= {"sasl.username": "user1", "sasl.password": self.PASSWORDS["client-passwords"]}
        config, secrets = f"{BITNAMI.home}/config/server.properties", f"{BITNAMI.home}/config/secrets"

        # Like Bitnami's entry script, and unlike the test image's, this one keeps a mounted server.properties.
        script = f"""#!/bin/bash
            set -e; [[ $* == */run.sh* ]] || exec "$@"
            {SLOW_START}
            {BITNAMI.home}/bin/kafka-run-class.sh kafka.tools.StorageTool format -t $KAFKA_KRAFT_CLUSTER_ID -c {config} -g --standalone
            exec "$@" """
        apply("Namespace", NAMESPACE)
        apply("Secret", "kafka-user-passwords", stringData=self.PASSWORDS)
        apply("ConfigMap", "kafka-controller-configuration", data={"server.properties": properties(self._settings())})
        apply("ConfigMap", "image", data={"entrypoint": script})
        self.spec["volumes"] = [{"name": name, "emptyDir": {}} for name in ("kafka-config", "tmp", "logs")] + [
            {"name": "kafka-configmaps", "configMap": {"name": "kafka-controller-configuration"}},
            {"name": "kafka-sasl", "projected": {"sources": [{"secret": {"name": "kafka-user-passwords"}}]}},
            {"name": "image", "configMap": {"name": "image", "defaultMode": 0o755}},
        ]
        fill_in = " ".join(f'-e "s/{name}-placeholder/$(cat {secrets}/{name})/g"' for name in self.PASSWORDS)
        write = f"sed {fill_in} /configmaps/server.properties >/config/server.properties; echo node.id=0 >>/config/server.properties"
        sasl = mount("kafka-sasl", secrets, readOnly=True)
        self.container["securityContext"]["runAsGroup"] = 1001
        self.spec["initContainers"][0] |= {
            "name": "prepare-config",
            "command": ["bash", "-ec", write],
            "volumeMounts": [mount("kafka-config", "/config"), mount("kafka-configmaps", "/configmaps"), sasl],
        }
        variables = {
            "KAFKA_CFG_PROCESS_ROLES": "controller,broker",
            "KAFKA_KRAFT_CLUSTER_ID": "MkU3OEVBNTcwNTJENDM2Qg",
            "BITNAMI_DEBUG": "false",
            "KAFKA_INTER_BROKER_USER": "inter_broker_user",
            "KAFKA_INTER_BROKER_PASSWORD_FILE": f"{secrets}/inter-broker-password",
        }
        self.container["env"] = [{"name": name, "value": value} for name, value in variables.items()]
        self.container["readinessProbe"]["tcpSocket"]["port"] = 9092
        self.container["volumeMounts"] = [
            mount("data", BITNAMI.mount),
            mount("logs", f"{BITNAMI.home}/logs"),
            mount("kafka-config", config, subPath="server.properties"),
            mount("tmp", "/tmp"),
            mount("image", "/opt/bitnami/scripts/kafka/entrypoint.sh", subPath="entrypoint"),
            sasl,
        ]

    def _settings(self):
        host = self.names[0]
        settings = SMALL | {
            "listeners": "CLIENT://:9092,INTERNAL://:9094,CONTROLLER://:9093",
            "listener.security.protocol.map": "CONTROLLER:SASL_PLAINTEXT,CLIENT:SASL_PLAINTEXT,INTERNAL:SASL_PLAINTEXT",
            "advertised.listeners": f"CLIENT://{host}:9092,INTERNAL://{host}:9094",
            "inter.broker.listener.name": "INTERNAL",
            "log.dir": BITNAMI.log_dir,
            "logs.dir": f"{BITNAMI.home}/logs",
            "process.roles": "controller,broker",
            "controller.listener.names": "CONTROLLER",
            "controller.quorum.bootstrap.servers": f"{host}:9093",
            "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512",
            "sasl.mechanism.inter.broker.protocol": "PLAIN",
            "sasl.mechanism.controller.protocol": "PLAIN",
        }
        peers = {"internal": ("inter_broker_user", "inter-broker-password"), "controller": ("controller_user", "controller-password")}
        for listener in "client", "internal", "controller":
            own, users = "", ' user_user1="client-passwords-placeholder"'
            if listener in peers:
                user, secret = peers[listener]
                own = f' username="{user}" password="{secret}-placeholder"'
                users = f' user_{user}="{secret}-placeholder"{users}'
            module = "org.apache.kafka.common.security"
            settings[f"listener.name.{listener}.plain.sasl.jaas.config"] = f"{module}.plain.PlainLoginModule required{own}{users};"
            for bits in 256, 512:
                settings[f"listener.name.{listener}.scram-sha-{bits}.sasl.jaas.config"] = f"{module}.scram.ScramLoginModule required{own};"
        return settings
