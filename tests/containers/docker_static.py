"""The static binary and the image of packaging/Dockerfile."""

import shutil
from pathlib import Path

from compose import Broker
from kit import APACHE, ARCH, BITNAMI, krescue_image, run

BINARY = shutil.which("krescue")
REPLICAS = ("replicas", "--all", "--bootstrap", "kafka:29092")
NSSWITCH = """\
passwd: compat sss systemd files
group: compat sss systemd files
hosts: mdns4_minimal [NOTFOUND=return] myhostname resolve files dns
"""
KERBEROS = """\
security.protocol=SASL_PLAINTEXT
sasl.mechanism=GSSAPI
sasl.kerberos.service.name=kafka
sasl.jaas.config=com.sun.security.auth.module.Krb5LoginModule required useTicketCache=true;
"""
# A broker that only accepts logins starts without a KDC.
KERBEROS_LISTENER = {
    "listeners": "INTERNAL://:29092,CONTROLLER://:9093,KERBEROS://:9094",
    "advertised.listeners": "INTERNAL://kafka:29092,KERBEROS://kafka:9094",
    "listener.security.protocol.map": "INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT,KERBEROS:SASL_PLAINTEXT",
    "sasl.kerberos.service.name": "kafka",
    "listener.name.kerberos.gssapi.sasl.jaas.config": "com.sun.security.auth.module.Krb5LoginModule required isInitiator=false "
    'useKeyTab=true storeKey=true keyTab="/tmp/kafka.keytab" principal="kafka/kafka@SHOP.TEST";',
}


def krescue_in(image, options, *arguments, codes=(0,)):
    docker = ("docker", "run", "--rm", "--network", "shop_default", "--volume", f"{BINARY}:/krescue:ro", "--entrypoint", "/krescue")
    return run(*docker, *options, image, *arguments, codes=codes, show=True).text


def drill_any_image():
    # The test means nothing unless a binary that needs glibc fails in this image.
    run("docker", "run", "--rm", "--volume", "/bin/true:/true:ro", BITNAMI.image, "/true")
    assert "no such file" in run("docker", "run", "--rm", "--volume", "/bin/true:/true:ro", APACHE.image, "/true", codes=(1,)).text
    run("sh", "-c", "tar --create --files-from /dev/null | docker import - empty:1")
    broker = Broker(APACHE, settings=KERBEROS_LISTENER).start_with_orders()

    Path("/srv/nsswitch.conf").write_text(NSSWITCH)
    other_modules = ["--volume", "/srv/nsswitch.conf:/etc/nsswitch.conf:ro"]
    # Loading this module, with the image's glibc, would end the process.
    source = "#include <unistd.h>\n__attribute__((constructor)) static void loaded(void) { _exit(99); }"
    run("cc", "-shared", "-fPIC", "-o", "/srv/module.so", "-xc", "-", input=source)
    for module in ("compat", "mdns4_minimal"):
        other_modules += ["--volume", f"/srv/module.so:/lib/{ARCH}-linux-gnu/libnss_{module}.so.2:ro"]
    for image in (APACHE.image, BITNAMI.image, "empty:1"):
        for options in ([], other_modules):
            assert "orders-0" in krescue_in(image, options, *REPLICAS)

    Path("/srv/kerberos.properties").write_text(KERBEROS)
    client = ["--volume", "/srv/kerberos.properties:/client.properties:ro"]
    login = ("replicas", "--bootstrap", "kafka:9094", "--command-config", "/client.properties")
    assert f"krescue-{ARCH}" in krescue_in(APACHE.image, client, *login, codes=(1, 2))

    run("docker", "cp", BINARY, f"{broker.container}:/tmp/krescue")
    assert "HEALTHY" in run("docker", "exec", broker.container, "/tmp/krescue", "status", show=True).text

    # An apply also looks up users, and starts the binary again as a job.
    volumes = ["--volumes-from", broker.container, "--user", "1000:1000", "--tmpfs", "/scratch"]
    about = ("--log-dirs", APACHE.log_dir, "--kafka-version", APACHE.version, "--state-dir", "/scratch/state")
    for image, options in (("empty:1", []), ("base:1", other_modules)):
        broker.kill()
        krescue_in(image, volumes + options, *about, "recover", "--hand-over", "clean", "--apply", "--yes-to-all")
        assert (broker.log_dir / ".kafka_cleanshutdown").exists()
        run("docker", "start", broker.container)
        broker.check_serves()


def drill_dockerfile():
    image = krescue_image()
    assert run("docker", "run", "--rm", image, "--version").stdout == run("krescue", "--version").stdout
    assert run("docker", "run", "--rm", "--entrypoint", "id", image, "-u").stdout == "1001\n"
