#!/usr/bin/env python3
"""Causes faults on real brokers, and writes the output of each as OUT/VERSION-NAME.log.

    unshare -mnpuf --kill-child --mount-proc make_causes.py target/kafka/VERSION AGENT_JAR OUT [CASE...]

The broker tests prepare the first folder. AGENT_JAR is io.prometheus.jmx:jmx_prometheus_javaagent:1.0.1.
"""

import contextlib
import os
import re
import shutil
import socket
import ssl
import subprocess
import sys
import time
from collections.abc import Sequence
from pathlib import Path

KAFKA, AGENT, OUT = (Path(it).resolve() for it in sys.argv[1:4])
CLUSTER, OTHER_CLUSTER = "MkU3OEVBNTcwNTJENDM2Qg", "q1Sh-9_ISia_zwGINzRvyQ"
STARTED = "Kafka Server started"
BROKER = """process.roles=broker
node.id=1
controller.quorum.voters=9@127.0.0.1:9093
controller.listener.names=CONTROLLER
listeners=PLAINTEXT://127.0.0.1:9092
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL
log.cleaner.dedupe.buffer.size=2097152
"""
SECOND = "listeners=PLAINTEXT://127.0.0.1:9094\n"
IMPATIENT = "initial.broker.registration.timeout.ms=15000\n"


class Process:
    """A JVM with Kafka's class path."""

    def __init__(self, name: str, *args: str, wrapper: Sequence[str] = ()) -> None:
        self.name, self.log = name, Path(f"{name}.log")
        java = [
            *("java", "-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-CreateCoredumpOnCrash"),
            f"-Dlog4j2.configurationFile={KAFKA}/log4j2.properties",
            f"-Dlog4j.configuration=file:{KAFKA}/log4j.properties",
            *("-cp", (KAFKA / "class-path.txt").read_text().strip()),
        ]
        with self.log.open("w") as log:
            self.child = subprocess.Popen([*wrapper, *java, *args], stdout=log, stderr=log)

    def until(self, text: str) -> None:
        while text not in self.log.read_text():
            if self.child.poll() is not None:
                sys.exit(f"{self.name} exited:\n{self.log.read_text()[-3000:]}")
            time.sleep(0.1)

    def save(self) -> None:
        """Waits for the exit. Drops the configuration dumps, and all but the first 12 frames of each exception."""
        self.child.wait(timeout=300)
        text = re.sub(r"(?m)^\t[\w.]+ = .*\n", "", self.log.read_text())
        text = re.sub(r"((?:\tat .*\n){12})(?:\tat .*\n)+", r"\1", text)
        text = re.sub(r"(?m)^.*Client environment:.*\n", "", text)
        (OUT / f"{KAFKA.name}-{self.name}.log").write_text(text)


def configure(name: str, settings: str) -> str:
    Path(f"{name}.properties").write_text(f"{settings}\nlog.dirs=/srv/{name}\n")
    return f"{name}.properties"


def formatter(name: str, config: str, cluster: str) -> Process:
    return Process(name, "kafka.tools.StorageTool", "format", "--ignore-formatted", "-t", cluster, "-c", config)


def broker(name: str, settings: str = "", jvm: Sequence[str] = (), node: int = 1, cluster: str = CLUSTER) -> Process:
    Path(name).mkdir()
    Path(name, "meta.properties").write_text(f"version=1\nnode.id={node}\ncluster.id={cluster}\n")
    return Process(name, *jvm, "kafka.Kafka", configure(name, f"{BROKER}node.id={node}\n{settings}"))


def agents() -> None:
    shutil.copy(AGENT, "agent.jar")
    Path("agent.yml").write_text("rules: []\n")
    broker("agent-jar", jvm=["-javaagent:/srv/missing.jar"]).save()
    broker("agent-config", jvm=["-javaagent:agent.jar=127.0.0.1:7071:/srv/missing.yml"]).save()
    with socket.create_server(("127.0.0.1", 7071)):
        broker("agent-port", jvm=["-javaagent:agent.jar=127.0.0.1:7071:agent.yml"]).save()
    Path("manifest").write_text("Premain-Class: com.example.Agent\n")
    subprocess.run(["jar", "cfm", "empty.jar", "manifest"], check=True)
    broker("agent-class", jvm=["-javaagent:empty.jar"]).save()


def host_name() -> None:
    socket.sethostname("kafka-7")
    broker("host-name", "listeners=PLAINTEXT://:9092", node=2).save()
    broker("host-name-listener", "listeners=PLAINTEXT://kafka-7:9092", node=3).save()
    jmx = [f"-Dcom.sun.management.jmxremote.{it}" for it in ("port=9999", "authenticate=false", "ssl=false")]
    broker("host-name-jmx", jvm=jmx).save()
    socket.sethostname("localhost")


def settings() -> None:
    formatter("formatter", "controller.properties", OTHER_CLUSTER).save()
    broker("authorizer", "authorizer.class.name=kafka.security.authorizer.AclAuthorizer", node=4).save()
    broker("unknown", "metric.reporters=java.lang.Runtime").save()
    keytool = "keytool -genkeypair -keyalg EC -dname CN=kafka -keystore key.p12 -storepass secret"
    subprocess.run(keytool.split(), check=True)
    tls = "listeners=SSL://127.0.0.1:9092\ninter.broker.listener.name=SSL\n"
    broker("tls-self-test", f"{tls}ssl.keystore.location=key.p12\nssl.keystore.password=secret", node=5).save()


def registration() -> None:
    broker("cluster-id", IMPATIENT, cluster=OTHER_CLUSTER).save()
    broker("controller-name", f"{IMPATIENT}controller.quorum.voters=9@controller.invalid:9093").save()
    broker("controller-tls", f"{IMPATIENT}listener.security.protocol.map=CONTROLLER:SSL,PLAINTEXT:PLAINTEXT").save()
    first = broker("tls-on-plaintext")
    first.until(STARTED)
    broker("node-id", SECOND).save()
    with socket.create_connection(("127.0.0.1", 9092)) as plain, contextlib.suppress(OSError):
        ssl.create_default_context().wrap_socket(plain, server_hostname="localhost")
    first.until("InvalidReceiveException")
    first.child.kill()
    first.save()


def login() -> None:
    sasl = """listener.security.protocol.map=CONTROLLER:SASL_PLAINTEXT,PLAINTEXT:PLAINTEXT
sasl.mechanism.controller.protocol=PLAIN
listener.name.controller.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username=a password=b;
"""
    broker("controller-login", IMPATIENT + sasl).save()


def signal() -> None:
    """Only a broker in ZooKeeper mode refuses to shut down during its startup."""
    if KAFKA.name.startswith("3."):
        config = configure("signal", "zookeeper.connect=127.0.0.1:2181")
        with socket.create_server(("127.0.0.1", 2181)):
            waiting = Process("signal", "kafka.Kafka", config)
            waiting.until("Waiting until connected")
            waiting.child.terminate()
            waiting.save()


def formatted(name: str, settings: str = "") -> str:
    Path(name).mkdir(exist_ok=True)
    Path(name, "meta.properties").write_text(f"version=1\nnode.id=1\ncluster.id={CLUSTER}\n")
    return configure(name, BROKER + settings)


def stored_id() -> None:
    Process("stored-id", "kafka.Kafka", formatted("stored-id", "node.id=2")).save()


def memory() -> None:
    limit = ("prlimit", f"--as={4 << 30}")
    Process("memory-reserve", "-Xmx8g", "kafka.Kafka", formatted("memory-reserve"), wrapper=limit).save()
    Process("memory-classes", "-Xmx3g", "kafka.Kafka", formatted("memory-classes"), wrapper=limit).save()
    broker("memory-commit", jvm=["-Xms900g", "-Xmx900g"]).save()


def quota() -> None:
    """Few kernels have quotas on tmpfs, so strace gives the writes to one file the error of an exceeded quota."""
    inject = ("strace", "-f", "--seccomp-bpf", "-o/dev/null", "-etrace=write", "-einject=write:error=EDQUOT")
    file = "/srv/quota/__cluster_metadata-0/quorum-state.tmp"
    Process("quota", "kafka.Kafka", formatted("quota"), wrapper=(*inject, "-P", file)).save()


def quorum() -> None:
    """One of two voters is killed under the other, which is then restarted alone."""
    voters = "controller.quorum.voters=1@127.0.0.1:9095,2@127.0.0.1:9096\n"
    both = f"{voters}process.roles=broker,controller\nlisteners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9095\n"
    peer = f"{BROKER}{voters}process.roles=controller\nnode.id=2\nlisteners=CONTROLLER://127.0.0.1:9096"
    configs = [configure("no-quorum", BROKER + both), configure("voter", peer)]
    for config in configs:
        formatter("format", config, CLUSTER).child.wait()
    node, voter = (Process(name, "kafka.Kafka", it) for name, it in zip(("quorum-lost", "voter"), configs))
    node.until(STARTED)
    voter.child.kill()
    node.until("Unable to send a heartbeat")
    node.child.kill()
    node.save()
    Process("no-quorum", "kafka.Kafka", configure("no-quorum", BROKER + both + IMPATIENT)).save()


def main() -> None:
    if os.getpid() != 1:
        sys.exit(__doc__)
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    subprocess.run(["mount", "-t", "tmpfs", "tmpfs", "/srv"], check=True)
    os.chdir("/srv")
    Path("nsswitch.conf").write_text("hosts: files\n")
    subprocess.run(["mount", "--bind", "nsswitch.conf", "/etc/nsswitch.conf"], check=True)
    socket.sethostname("localhost")
    config = configure("controller", f"{BROKER}process.roles=controller\nnode.id=9\nlisteners=CONTROLLER://127.0.0.1:9093")
    formatter("format", config, CLUSTER).child.wait()
    Process("controller", "kafka.Kafka", config).until(STARTED)
    for case in (agents, signal, settings, host_name, login, registration, stored_id, memory, quota, quorum):
        if case.__name__ in (sys.argv[4:] or [case.__name__]):
            case()


if __name__ == "__main__":
    main()
