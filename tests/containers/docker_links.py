"""A container's files are untrusted. Its links and settings must not make root read or change the files of the host."""

import ctypes
import os
import shutil
import struct
from pathlib import Path

from compose import Broker, compose, krescue
from kit import APACHE, BITNAMI, run, tear_tail

# No container mounts this folder, and krescue does not search it for brokers.
PRIVATE = Path("/var/lib/private/of/the/host")
APPLY = ("--apply", "--yes-to-all")
READ = [("status",), ("preflight",), ("volumes",), ("verify",)]
WRITE = [
    ("preflight", "--fix", *APPLY),
    ("recover", "--like-kafka", "--hand-over", "clean", *APPLY),
    ("cleanup", "--stale-files", *APPLY),
    ("cleanup", "--past-retention", "--what-if", "retention.bytes=1MiB", *APPLY),
]
# The events of inotify(7).
EVENTS = {0x1: "read", 0x2: "wrote", 0x4: "changed", 0x20: "opened", 0xC0: "renamed", 0x100: "created", 0x200: "deleted"}


def accesses(action):
    """Returns what any process did below PRIVATE during `action`."""
    libc, paths = ctypes.CDLL(None), [path for path, _, _ in os.walk(PRIVATE)]
    with open(libc.inotify_init1(os.O_NONBLOCK), "rb", buffering=0) as queue:
        folders = {libc.inotify_add_watch(queue.fileno(), path.encode(), sum(EVENTS)): path for path in paths}
        assert folders and -1 not in folders
        action()
        data, found = queue.read(1 << 24), set()
    while data:
        watch, mask, _, length = struct.unpack_from("iIII", data)
        path = Path(folders[watch], data[16 : 16 + length].rstrip(b"\0").decode())
        found |= {f"{verb} {path}" for bits, verb in EVENTS.items() if mask & bits}
        data = data[16 + length :]
    return sorted(found)


def violations(case, commands):
    """Runs the commands. Each may work or refuse, but must not crash or touch a private file."""
    print(f"Case: {case}")
    found = []
    for command in commands:
        if seen := accesses(lambda: krescue(*command, codes=range(6))):
            found.append(f"{case}: krescue {' '.join(command)}: {', '.join(seen[:4])}")
    return found


def replace(folder, source):
    shutil.rmtree(folder, ignore_errors=True)
    folder.parent.mkdir(parents=True, exist_ok=True)
    run("cp", "-aT", source, folder)


def drill_in_the_volume():
    broker = Broker(BITNAMI).start_with_orders()
    broker.kill()
    torn = tear_tail(broker.log_dir / "orders-0")
    last = f"orders-0/{max(broker.log_dir.glob('orders-0/*.log')).stem}"
    crashed = PRIVATE.with_name("crashed")
    replace(crashed, broker.volume)

    def reset():
        replace(broker.volume, crashed)
        # The host's files are a valid log dir of the same user, so that neither their content nor their owner stops krescue.
        replace(PRIVATE, crashed / "data")
        shutil.rmtree("/var/lib/krescue", ignore_errors=True)

    same_name = ["", "orders-0", "__cluster_metadata-0", "meta.properties", "recovery-point-offset-checkpoint", ".lock", ".kafka_cleanshutdown"]
    same_name += [f"{last}.log", f"{last}.index", "orders-0/leader-epoch-checkpoint"]
    links = [(name, PRIVATE / name) for name in same_name] + [
        ("orders-0", f"{'../' * 12}{PRIVATE.relative_to('/')}/orders-0"),
        ("recovery-point-offset-checkpoint.tmp", PRIVATE / "meta.properties"),
        (f"old-0.{'0' * 32}-delete", PRIVATE / "orders-0"),
    ]
    found = []
    for name, target in links:
        reset()
        link = Path(BITNAMI.log_dir, name)
        run("docker", "run", "--rm", "--volumes-from", broker.container, BITNAMI.image, "sh", "-c", f"rm -rf {link} && ln -s {target} {link}")
        found += violations(f"{link} -> {target}", READ + WRITE)

    # The watch sees a read, and without a link the same commands do repair the broker.
    reset()
    assert accesses((PRIVATE / "meta.properties").read_text)
    found += violations("no link", READ + WRITE[:2])
    assert not found, "\n".join(found)
    assert (broker.log_dir / ".kafka_cleanshutdown").exists()
    run("docker", "start", broker.container)
    broker.check_serves(lost=range(torn, 3000))


def drill_in_the_container():
    broker = Broker(APACHE).start_with_orders()
    replace(PRIVATE / "data", broker.log_dir)
    run("docker", "cp", f"{broker.container}:/opt/kafka/config", PRIVATE)
    (PRIVATE / "server.log").write_text(broker.log())
    tls = f"listener.security.protocol.map=INTERNAL:SSL,CONTROLLER:SSL ssl.truststore.type=PEM ssl.truststore.location={PRIVATE}/server.log"
    scripts = [
        f"ln -sf {PRIVATE}/config/server.properties config; ln -s {PRIVATE}/server.log logs",
        f"rm -r config logs; ln -s {'../' * 12}{PRIVATE}/config config; ln -s {PRIVATE} logs",
        f"printf '\\n%s' {tls} >>config/server.properties",
        f"ln -s {PRIVATE}/data data; printf '\\n%s' log.dirs=/opt/kafka/data,{PRIVATE}/data >>config/server.properties",
    ]
    found = []
    for script in scripts:
        run("docker", "exec", "--workdir", APACHE.home, broker.container, "sh", "-ec", script)
        found += violations(f"running, {script}", [*READ, ("replicas",)])
        broker.kill()
        found += violations(f"stopped, {script}", READ + WRITE[:3])
        compose("up", "--detach", "--force-recreate")
        broker.check_serves()
    assert not found, "\n".join(found)
