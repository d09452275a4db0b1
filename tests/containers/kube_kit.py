"""Brokers in StatefulSets with claims, for the drills in kube_*.py."""

import contextlib
import ctypes
import json
import os
import select
import signal
import struct
import threading
from pathlib import Path

from kit import APACHE, BITNAMI, Oracle, run, volume, wait_for

NAMESPACE = "kafka"
HELD = "HELD-BY-KRESCUE"
RIGHTS = {"pods": "get patch", "pods/log": "get", "pods/exec": "create", "pods/ephemeralcontainers": "patch"}
BAD_SETTING = {"num.io.threads": "many"}
RESTRICTED = {"allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]}}


def kubectl(*arguments, **options):
    return run("kubectl", "-n", NAMESPACE, *arguments, **options)


def get(*what):
    return json.loads(kubectl("get", *what, "-o", "json").stdout)


def apply(kind, name, api="v1", metadata=None, **body):
    kubectl("apply", "-f", "-", input=json.dumps({"apiVersion": api, "kind": kind, "metadata": {"name": name, **(metadata or {})}, **body}))


def json_lines(result):
    return [json.loads(line) for line in result.stdout.splitlines()]


def assert_says(result, *phrases):
    for phrase in phrases:
        assert phrase in " ".join(result.text.split()), f"{phrase!r} is missing from:\n{result.text}"


def processes(text):
    """Returns the private host's processes, in any container, that have `text` in their command line."""
    found = []
    for path in Path("/proc").glob("[0-9]*/cmdline"):
        with contextlib.suppress(OSError):
            if text.encode() in path.read_bytes():
                found.append(int(path.parent.name))
    return found


def login_copies():
    """Returns each file of a login that a process of the host has open, by its link in /proc."""
    found = []
    for link in Path("/proc").glob("[0-9]*/fd/*"):
        with contextlib.suppress(OSError):
            if ".login." in os.readlink(link):
                found.append(link)
    return found


def wait_until_nothing_is_left():
    wait_for("the plugin to end", lambda: not processes("kubectl"), timeout=60)
    wait_for("krescue to end", lambda: not processes("/tmp/krescue/krescue\0"), timeout=60)
    assert not list(Path("/tmp").glob("krescue.*"))


class Broker:
    """A cluster of one node, in a namespace that enforces the pod security level `restricted`.

    Its settings come from a ConfigMap. Change `spec` or `container` before `start`.
    """

    def __init__(self, layout, name="kafka", settings=None, labels=None, mib=64):
        self.layout, self.name, self.pod = layout, name, f"{name}-0"
        self.labels = {"app": name, **(labels or {})}
        self.oracle = Oracle(lambda: f"{self.json()['status'].get('podIP', '127.0.0.1')}:29092")
        self.claim = volume(name, mib)
        self.settings = layout.environment("$(POD_IP)", {"node.id": 0, "controller.quorum.voters": "0@localhost:9093", **(settings or {})})
        advertised = layout.variable("advertised.listeners")
        self.container = {
            "name": "kafka",
            "image": layout.image,
            "env": [
                {"name": "POD_IP", "valueFrom": {"fieldRef": {"fieldPath": "status.podIP"}}},
                {"name": advertised, "value": self.settings.pop(advertised)},
            ],
            "envFrom": [{"configMapRef": {"name": name}}],
            "securityContext": {"runAsUser": layout.uid, **RESTRICTED},
            "readinessProbe": {"tcpSocket": {"port": 29092}, "periodSeconds": 1},
        }
        self.spec = {
            "containers": [self.container],
            "securityContext": {"fsGroup": layout.uid, "runAsNonRoot": True, "seccompProfile": {"type": "RuntimeDefault"}},
            "terminationGracePeriodSeconds": 240,
            "volumes": [{"name": "scratch", "emptyDir": {"medium": "Memory", "sizeLimit": "5Mi"}}],
        }
        {APACHE: self._like_apache, BITNAMI: self._like_bitnami}[layout]()

    def _like_apache(self):
        """The command sets the node's ID, and /tmp is as small as Strimzi's."""
        del self.settings["KAFKA_NODE_ID"]
        self.container["command"] = ["sh", "-c", "export KAFKA_NODE_ID=${HOSTNAME##*-}; exec /etc/kafka/docker/run"]
        self.container["volumeMounts"] = [{"name": "data", "mountPath": APACHE.mount}, {"name": "scratch", "mountPath": "/tmp"}]
        self.log_dir = self.claim / os.path.relpath(self.settings["KAFKA_LOG_DIRS"], APACHE.mount)

    def _like_bitnami(self):
        """The root file system is read-only, and every mount has a subPath."""
        copy = {"name": "config", "image": BITNAMI.image, "command": ["cp", "-r", f"{BITNAMI.home}/config", "/scratch"]}
        copy |= {"securityContext": self.container["securityContext"], "volumeMounts": [{"name": "scratch", "mountPath": "/scratch"}]}
        self.spec["initContainers"] = [copy]
        self.container["securityContext"]["readOnlyRootFilesystem"] = True
        self.container["volumeMounts"] = [
            {"name": "data", "mountPath": BITNAMI.mount, "subPath": "broker"},
            {"name": "scratch", "mountPath": f"{BITNAMI.home}/config", "subPath": "config"},
            {"name": "scratch", "mountPath": "/tmp", "subPath": "tmp"},
        ]
        self.log_dir = BITNAMI.log_dir_in(self.claim / "broker")

    def start(self):
        apply("Namespace", NAMESPACE, metadata={"labels": {"pod-security.kubernetes.io/enforce": "restricted"}})
        self.configure({})
        storage, size = {"accessModes": ["ReadWriteOnce"], "storageClassName": self.name}, {"storage": "64Mi"}
        node = {"required": {"nodeSelectorTerms": [{"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "Exists"}]}]}}
        apply("PersistentVolume", self.name, spec={**storage, "capacity": size, "local": {"path": str(self.claim)}, "nodeAffinity": node})
        spec = {
            "selector": {"matchLabels": self.labels},
            "template": {"metadata": {"labels": self.labels}, "spec": self.spec},
            "volumeClaimTemplates": [{"metadata": {"name": "data"}, "spec": {**storage, "resources": {"requests": size}}}],
        }
        apply("StatefulSet", self.name, "apps/v1", spec=spec)
        return self

    def configure(self, settings):
        """Sets what the next container gets in addition to the first settings."""
        apply("ConfigMap", self.name, data=self.settings | {self.layout.variable(key): value for key, value in settings.items()})

    def wait_until_up(self):
        wait_for(f"{self.pod} to be ready", lambda: self.status()["ready"], timeout=360)
        self.oracle.wait_until_up()

    def seed(self):
        self.wait_until_up()
        self.oracle.create("orders")
        self.oracle.produce("orders", 500)
        return self

    def json(self):
        return get("pod", self.pod)

    def status(self, container="kafka"):
        found = [it for it in self.json()["status"].get("containerStatuses", []) if it["name"] == container]
        assert found, f"{container} has no status"
        return found[0]

    def log(self, container="kafka"):
        return kubectl("logs", self.pod, "-c", container).stdout

    def identity(self):
        """Returns what changes if the pod or its StatefulSet is replaced or edited."""
        owner = get("statefulset", self.name)["metadata"]
        return self.json()["metadata"]["uid"], owner["uid"], owner["generation"]

    def signal(self, number):
        run("ctr", "tasks", "kill", "--signal", int(number), self.status()["containerID"].split("/")[-1])

    def wait_for_back_off(self):
        """Waits until a startup has failed, so that the kubelet's back-off has just begun."""
        before = self.status()["restartCount"]
        wait_for("a crash loop", lambda: (it := self.status())["restartCount"] > before and "running" not in it["state"])

    def crash_loop(self, settings):
        """Kills the broker, and lets it restart with settings that Kafka rejects."""
        self.configure(settings)
        self.signal(signal.SIGKILL)
        self.wait_for_back_off()

    def command(self, *arguments):
        return ["kubectl", "krescue", self.pod, "-n", NAMESPACE, *arguments]

    def plugin(self, *arguments, **options):
        return run(*self.command(*arguments), show=True, **options)

    def release(self, *arguments):
        self.plugin("--release", *arguments)
        self.assert_not_held()

    def assert_held(self):
        pod = self.json()
        assert pod["spec"]["containers"][0]["image"] == HELD
        assert pod["metadata"]["annotations"]["krescue/image"] == self.layout.image
        assert "running" not in self.status()["state"]

    def assert_not_held(self):
        pod = self.json()
        assert pod["spec"]["containers"][0]["image"] == self.layout.image
        assert not [key for key in pod["metadata"].get("annotations", {}) if key.startswith("krescue/")], pod["metadata"]

    def segments(self):
        return {path: path.read_bytes() for path in self.log_dir.glob("orders-0/*.log")}


@contextlib.contextmanager
def stalled_job(path):
    """Makes a job of krescue wait when it opens `path`, as on a slow disk. Yields a list that gets the job's process ID."""
    class_content, close_on_exec, mark_add, open_permission, allow = 4, 1, 1, 0x10000, 1
    libc, jobs, done = ctypes.CDLL(None, use_errno=True), [], threading.Event()
    events = libc.fanotify_init(class_content | close_on_exec, os.O_RDONLY | os.O_CLOEXEC)
    assert libc.fanotify_mark(events, mark_add, ctypes.c_uint64(open_permission), -1, bytes(path)) == 0, os.strerror(ctypes.get_errno())

    def answer():
        while not done.is_set():
            if select.select([events], [], [], 0.1)[0]:
                file, pid = struct.unpack("16xii", os.read(events, 24))
                if Path(f"/proc/{pid}/cmdline").read_bytes().startswith(b"krescue\0"):
                    jobs.append(pid)
                else:
                    os.write(events, struct.pack("iI", file, allow))
                    os.close(file)

    thread = threading.Thread(target=answer)
    thread.start()
    try:
        yield jobs
    finally:
        done.set()
        thread.join()
        os.close(events)
