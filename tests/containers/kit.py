"""What the drills of all engines share. It works only on the private host that `host` starts."""

import errno
import json
import os
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
import time
from dataclasses import dataclass
from pathlib import Path

HERE = Path(__file__).resolve().parent
REPOSITORY = HERE.parent.parent
ARCH = os.uname().machine
MIB = 1 << 20
# The client that runs single containers. The host of Kubernetes has Docker too.
CLIENT = "podman" if os.environ.get("CONTAINER_ENGINE") == "podman" else "docker"

if "CONTAINER_ENGINE" not in os.environ or os.uname().nodename != "node":
    sys.exit("Drills need a private host. Start them with tests/containers/run.")


@dataclass(frozen=True)
class Layout:
    """How a vendor's image is used. A volume belongs at `mount`, and `prefix` starts the variable of each setting."""

    image: str
    version: str
    uid: int
    gid: int
    prefix: str
    home: str
    mount: str
    log_dir: str

    def variable(self, key):
        return self.prefix + key.upper().replace(".", "_")

    def environment(self, host, settings=None):
        """Returns the variables of a single broker that advertises HOST:29092. `settings` adds or replaces settings."""
        defaults = {
            "node.id": 1,
            "process.roles": "broker,controller",
            "listeners": "INTERNAL://:29092,CONTROLLER://:9093",
            "advertised.listeners": f"INTERNAL://{host}:29092",
            "listener.security.protocol.map": "INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT",
            "inter.broker.listener.name": "INTERNAL",
            "controller.listener.names": "CONTROLLER",
            "controller.quorum.voters": "1@localhost:9093",
            "offsets.topic.replication.factor": 1,
            "offsets.topic.num.partitions": 1,
            "log.cleaner.dedupe.buffer.size": 2 * MIB,
        }
        if self is APACHE:
            defaults["log.dirs"] = self.log_dir
        return {self.variable(key): str(value) for key, value in (defaults | (settings or {})).items()}

    def log_dir_in(self, folder):
        """Returns the host's path of the log dir, if the host's `folder` is mounted at `mount`."""
        return Path(folder) / Path(self.log_dir).relative_to(self.mount)


APACHE = Layout("apache/kafka:4.4.0", "4.4.0", 1000, 1000, "KAFKA_", "/opt/kafka", "/var/lib/kafka/data", "/var/lib/kafka/data")
BITNAMI = Layout("bitnami/kafka:3.9.1", "3.9.1", 1001, 0, "KAFKA_CFG_", "/opt/bitnami/kafka", "/bitnami/kafka", "/bitnami/kafka/data")


def run(*command, codes=(0,), show=False, input="", timeout=300, **options):
    """Runs a command, whose exit code must be in `codes` unless that is None. The result's `text` has both outputs."""
    command = [str(word) for word in command]
    result = subprocess.run(command, input=input, capture_output=True, text=True, errors="replace", timeout=timeout, **options)
    result.text = result.stdout + result.stderr
    transcript = f"$ {shlex.join(command)}\n{result.text}[exit code {result.returncode}]"
    assert codes is None or result.returncode in codes, transcript
    if show:
        print(transcript, flush=True)
    return result


def wait_for(what, condition, timeout=240):
    """Polls `condition` until it returns a true value, and returns that. A failed assertion counts as not yet."""
    deadline = time.monotonic() + timeout
    while True:
        try:
            if last := condition():
                return last
        except AssertionError as error:
            last = error
        if time.monotonic() > deadline:
            raise TimeoutError(f"waited {timeout} s for {what}. The last result was: {last}")
        time.sleep(0.5)


def volume(name, mib=64, layout=None):
    """Mounts an empty ext4 file system at /srv/NAME and returns its path. It belongs to the user of `layout`, or to root."""
    image, path = Path(f"/var/lib/{name}.ext4"), Path("/srv", name)
    run("mkfs.ext4", "-q", "-m", 0, "-b", 4096, image, f"{mib}M")
    run("mount", "--mkdir", "-o", "loop", image, path)
    (path / "lost+found").rmdir()
    if layout:
        os.chown(path, layout.uid, layout.gid)
    return path


def fill(path):
    """Grows the file `path` until its volume has no free block."""
    with open(path, "ab") as file:
        for step in (MIB, 4096):
            try:
                while True:
                    os.posix_fallocate(file.fileno(), os.path.getsize(path), step)
            except OSError as error:
                if error.errno != errno.ENOSPC:
                    raise
            run("sync", "--file-system", path)


def tear_tail(partition_dir):
    """Truncates a partition in the middle of its last batch. Returns that batch's base offset, the first that is lost."""
    segment = max(it for it in Path(partition_dir).glob("*.log") if it.stat().st_size)
    data, start = segment.read_bytes(), 0
    while (end := start + 12 + int.from_bytes(data[start + 8 : start + 12], "big")) < len(data):
        start = end
    os.truncate(segment, (start + len(data)) // 2)
    return int.from_bytes(data[start : start + 8], "big")


def krescue_image(tag="krescue:test"):
    """Builds packaging/Dockerfile over the local base image, makes the result available to pods, and returns its tag."""
    with tempfile.TemporaryDirectory() as files:
        shutil.copy(shutil.which("krescue"), f"{files}/krescue-{ARCH}")
        run("tar", "-czf", f"{files}/krescue-licenses-{ARCH}.tar.gz", "-C", REPOSITORY, "LICENSE")
        dockerfile = REPOSITORY / "packaging/Dockerfile"
        run("env", "DOCKER_BUILDKIT=1", "docker", "build", "--build-arg", "BASE=base:1", "--file", dockerfile, "--tag", tag, files)
    if os.environ["CONTAINER_ENGINE"] == "kubernetes":
        run("sh", "-c", 'docker save "$0" | ctr images import -', tag)
    return tag


def grant(rights, namespace="default"):
    """Gives the kubectl context `limited` exactly these rights, such as {"pods": "get list", "pods/exec": "create"}."""
    head = {"apiVersion": "rbac.authorization.k8s.io/v1", "metadata": {"name": "limited", "namespace": namespace}}
    # A right to a made-up resource shows when the API server enforces this version of the role.
    marker = f"marker{time.monotonic_ns()}"
    rules = [{"apiGroups": ["*"], "resources": [name], "verbs": verbs.split()} for name, verbs in (rights | {marker: "get"}).items()]
    role = {"apiGroup": "rbac.authorization.k8s.io", "kind": "Role", "name": "limited"}
    for body in ({"kind": "Role", "rules": rules}, {"kind": "RoleBinding", "roleRef": role, "subjects": [{"kind": "User", "name": "limited"}]}):
        run("kubectl", "apply", "-f", "-", input=json.dumps(head | body))
    wait_for("the role", lambda: run("kubectl", "--context", "limited", "-n", namespace, "auth", "can-i", "get", marker))


class Oracle:
    """Keeps a ledger of the records that Kafka acknowledged, and compares it with what a consumer reads.

    `bootstrap` is HOST:PORT, or a function that returns it. With `container`, the client has that container's network and names.
    """

    def __init__(self, bootstrap, container=None):
        self.bootstrap, self.container = bootstrap, container
        self.ledger = {}
        self.unacknowledged = set()

    def _call(self, *request, timeout=300):
        command = [sys.executable, HERE / "client.py"]
        if self.container:
            pid, *files = run(CLIENT, "inspect", "-f", "{{.State.Pid}} {{.ResolvConfPath}} {{.HostsPath}}", self.container).stdout.split()
            script = 'mount --bind "$0" /etc/resolv.conf && mount --bind "$1" /etc/hosts && shift && exec "$@"'
            command = ["nsenter", f"--net=/proc/{pid}/ns/net", "unshare", "--mount", "sh", "-c", script, *files, *command]
        bootstrap = self.bootstrap() if callable(self.bootstrap) else self.bootstrap
        return json.loads(run(*command, input=json.dumps([bootstrap, *request]), timeout=timeout).stdout)

    def cluster(self):
        """Returns the IDs of the `brokers`, and the `leader` and `isr` of the `partitions`."""
        return self._call("cluster")

    def wait_until_up(self, brokers=1):
        def is_up():
            cluster = self.cluster()
            return len(cluster["brokers"]) == brokers and all(it["leader"] >= 0 for it in cluster["partitions"].values())

        wait_for(f"{brokers} brokers and a leader for each partition", is_up, timeout=360)

    def create(self, topic, partitions=1, replicas=1, config=None):
        self._call("create", topic, partitions, replicas, {key: str(value) for key, value in (config or {}).items()})
        wait_for(f"the topic {topic}", lambda: f"{topic}-0" in self.cluster()["partitions"])

    def config(self, topic):
        return self._call("topic_config", topic)

    def produce(self, topic, count, size=1000, partition=0, may_fail=False, timeout=90):
        """Writes random records in batches of up to 10, and returns how many Kafka acknowledged within `timeout` seconds."""
        values = [os.urandom(size // 2).hex() for _ in range(count)]
        acknowledged = dict(self._call("produce", topic, partition, values, timeout))
        self.ledger.setdefault((topic, partition), {}).update(acknowledged)
        self.unacknowledged |= set(values) - set(acknowledged.values())
        assert may_fail or len(acknowledged) == count, f"Kafka acknowledged {len(acknowledged)} of {count} records"
        return len(acknowledged)

    def write_steadily(self, topic: str, clients: int, records_per_s: int, flag: Path) -> tuple[dict[int, float], list[str]]:
        """Writes records of 10,000 bytes while `flag` exists. Returns when each offset was acknowledged, and the errors."""
        acknowledged, errors = self._call("write_steadily", topic, clients, records_per_s, str(flag), timeout=1200)
        return dict(acknowledged), errors

    def consume(self, topic, partition=0):
        """Returns the value at each offset."""
        return dict(self._call("consume", topic, partition))

    def missing(self, topic, partition=0):
        """Returns the acknowledged offsets that Kafka no longer serves. Fails if a record was changed or invented."""
        ledger, served = self.ledger[topic, partition], self.consume(topic, partition)
        for offset, value in served.items():
            is_known = value == ledger[offset] if offset in ledger else value in self.unacknowledged
            assert is_known, (
                f"{topic}-{partition} has a wrong record at offset {offset}. Was that offset acknowledged? {offset in ledger}. "
                f"The record was acknowledged at the offsets {[at for at, it in ledger.items() if it == value]}."
            )
        return sorted(ledger.keys() - served.keys())

    def check(self, topic, partition=0, lost=()):
        """Fails unless Kafka serves all acknowledged records except exactly the offsets `lost`."""
        missing = self.missing(topic, partition)
        assert missing == list(lost), f"{topic}-{partition} lacks {len(missing)} records ({missing[:1]} to {missing[-1:]}), expected {lost}"


class Terminal:
    """Runs a command in tmux, within a `with` block."""

    def __init__(self, *command, columns=120, rows=40):
        self.socket = f"drill-{time.monotonic_ns()}"
        script = shlex.join(map(str, command)) + '; echo "[exit code $?]"; exec cat'
        self._tmux("new-session", "-d", "-x", columns, "-y", rows, "env", "LANG=C.UTF-8", "sh", "-c", script)

    def __enter__(self):
        return self

    def __exit__(self, failure, *_):
        if failure:
            print(f"The last screen:\n{self.screen()}", flush=True)
        self._tmux("kill-server")

    def _tmux(self, *arguments):
        return run("tmux", "-u", "-f", "/dev/null", "-L", self.socket, *arguments).stdout

    def screen(self):
        return self._tmux("capture-pane", "-p").rstrip()

    def press(self, *keys):
        """Presses keys by tmux's names, such as y, Enter or Escape."""
        self._tmux("send-keys", *keys)

    def type(self, text):
        self._tmux("send-keys", "-l", "--", text)

    def expect(self, pattern, timeout=120):
        """Waits until the screen matches a regular expression, prints the screen and returns the match."""
        match = wait_for(f"/{pattern}/ on the screen", lambda: re.search(pattern, self.screen(), re.M), timeout)
        print(f"The screen with /{pattern}/:\n{match.string}", flush=True)
        return match

    def exit_code(self, timeout=120):
        return int(self.expect(r"\[exit code (\d+)\]", timeout)[1])
