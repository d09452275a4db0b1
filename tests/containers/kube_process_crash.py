"""A drill of a pod whose broker is killed. The pod hides the kernel's threads, so ext4's journal must prove the crash."""

import os
import re
from pathlib import Path

from kit import BITNAMI, MIB, wait_for
from kube_kit import BAD_SETTING, Broker, assert_says, json_lines


def journal_seconds(claim):
    """Returns for how long the transactions of a volume's journal have run, and keeps one running as a producer would."""
    os.utime(claim)
    device = os.stat(claim).st_dev
    name = Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}").resolve().name
    found = re.search(r"(\d+) transactions.*?(\d+)ms running", Path(f"/proc/fs/jbd2/{name}-8/info").read_text(), re.S)
    return int(found[1]) * int(found[2]) / 1000 if found else 0


def drill_skipped_batches():
    broker = Broker(BITNAMI, mib=256).start()
    wait_for("a mount that has been busy for minutes", lambda: journal_seconds(broker.claim) > 150, timeout=900)
    broker.wait_until_up()
    broker.oracle.create("orders")
    broker.oracle.produce("orders", 40_000)
    checkpoint = broker.log_dir / "replication-offset-checkpoint"
    wait_for("the high watermark", lambda: "orders 0 40000" in checkpoint.read_text())
    broker.crash_loop(BAD_SETTING)

    recovered = broker.plugin("--hold", "--", "recover", "--apply", "--yes-to-all", "--json", input="y\n")
    reads = json_lines(recovered)[-1]["process_crash"]
    assert reads["unchecked_bytes"] > 30 * MIB and not reads["full_reads"], reads
    broker.configure({})
    broker.release()
    broker.wait_until_up()
    log = broker.log()
    assert "Skipping recovery" in log and not re.search("orders-0.*Recovering unflushed segment", log), log
    broker.oracle.produce("orders", 10)
    broker.oracle.check("orders")
    assert_says(broker.plugin("--", "verify", "--skipped"), "No problems found in 1 partition")
