#!/usr/bin/env python3
"""Writes chains.tar.zst, and the answers of Kafka's Java client to java.tsv.

Usage: make_chains.py CLASS_PATH, with the jars of kafka-clients and slf4j-api. Needs Java and the package cryptography.
"""

from __future__ import annotations

import subprocess
import sys
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime
from ipaddress import ip_address, ip_network
from pathlib import Path

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, padding, rsa
from cryptography.x509.name import _ASN1Type

Key = ec.EllipticCurvePrivateKey | rsa.RSAPrivateKey | ed25519.Ed25519PrivateKey
# An extension, and whether it is critical.
Extension = tuple[x509.ExtensionType, bool]


@dataclass
class Issued:
    key: Key
    certificate: x509.Certificate


# A name, the certificates that the server sends, and those in the trust store.
Case = tuple[str, list[Issued], list[Issued]]

SERVER_KEY = ec.generate_private_key(ec.SECP256R1())
ANY, GOLD, SILVER = "2.5.29.32.0", "1.2.3.1", "1.2.3.2"
SERVER_AUTH, CLIENT_AUTH, ANY_PURPOSE = "1.3.6.1.5.5.7.3.1", "1.3.6.1.5.5.7.3.2", "2.5.29.37.0"
LOCALHOST = x509.DNSName("localhost")
dn = x509.Name.from_rfc4514_string


def issue(
    name: str | x509.Name,
    issuer: Issued | None,
    *extensions: Extension,
    key: Key | None = None,
    years: tuple[int, int] = (2020, 2120),
    digest: hashes.SHA256 | hashes.SHA384 | hashes.SHA512 = hashes.SHA256(),
    pss: padding.PSS | None = None,
) -> Issued:
    """Signs a certificate. Of two extensions of one type, the later one counts."""
    subject = dn(name) if isinstance(name, str) else name
    key = key or ec.generate_private_key(ec.SECP256R1())
    signer = issuer.key if issuer else key
    builder = x509.CertificateBuilder(
        issuer_name=issuer.certificate.subject if issuer else subject,
        subject_name=subject,
        public_key=key.public_key(),
        serial_number=x509.random_serial_number(),
        not_valid_before=datetime(years[0], 1, 1),
        not_valid_after=datetime(years[1], 1, 1),
    )
    for extension, is_critical in {it[0].oid: it for it in extensions}.values():
        builder = builder.add_extension(extension, is_critical)
    is_edwards = isinstance(signer, ed25519.Ed25519PrivateKey)
    return Issued(key, builder.sign(signer, None if is_edwards else digest, rsa_padding=pss))


def authority(limit: int | None = None) -> Extension:
    return x509.BasicConstraints(True, limit), True


def names(*items: x509.GeneralName) -> Extension:
    return x509.SubjectAlternativeName(items), False


def usage(*bits: str, is_critical: bool = True) -> Extension:
    order = "sign commit encipher_key encipher_data agree sign_certificates sign_crl encipher_only decipher_only"
    return x509.KeyUsage(*(bit in bits for bit in order.split())), is_critical


def purposes(*ids: str) -> Extension:
    return x509.ExtendedKeyUsage(map(x509.ObjectIdentifier, ids)), True


def raw(oid: str, der: str, is_critical: bool) -> Extension:
    return x509.UnrecognizedExtension(x509.ObjectIdentifier(oid), bytes.fromhex(der)), is_critical


def policy(oid: str, link: str | None = None, is_critical: bool = True) -> Extension:
    information = x509.PolicyInformation(x509.ObjectIdentifier(oid), [link] if link else None)
    return x509.CertificatePolicies([information]), is_critical


def permit(*bases: x509.GeneralName) -> Extension:
    return x509.NameConstraints(bases, None), True


def exclude(*bases: x509.GeneralName) -> Extension:
    return x509.NameConstraints(None, bases), True


def server(issuer: Issued | None, *extensions: Extension, name: str = "CN=broker,O=Shop") -> Issued:
    return issue(name, issuer, names(LOCALHOST), *extensions, key=SERVER_KEY)


ROOT = issue("CN=Root CA", None, authority())


def chain(case: str, *levels: list[Extension], name: str = "CN=broker,O=Shop") -> Case:
    """Builds a chain below ROOT from the extensions of each authority, and then of the server."""
    path = [ROOT]
    for number, extensions in enumerate(levels[:-1], 1):
        path.append(issue(f"CN=Middle {number},O=Shop", path[-1], authority(), *extensions))
    return case, [server(path[-1], *levels[-1], name=name), *reversed(path[1:])], [ROOT]


def below_root(case: str, *extensions: Extension, key: Key | None = None) -> Case:
    root = issue("CN=Root CA", None, authority(), *extensions, key=key)
    return case, [server(root)], [root]


def usages() -> Iterator[Case]:
    yield chain("usage-signature", [usage("sign_certificates")], [usage("sign")])
    yield chain("usage-encipherment", [usage("encipher_key")])
    yield chain("usage-agreement-not-critical", [usage("agree", is_critical=False)])
    yield chain("usage-issuer", [usage("sign", "sign_crl")], [])
    yield chain("usage-issuer-not-critical", [usage("sign", is_critical=False)], [])
    yield below_root("usage-root", usage("sign"))
    pinned = server(None, authority(), usage("sign_certificates"), purposes(CLIENT_AUTH))
    yield "usage-pinned", [pinned], [pinned]
    yield chain("purpose-any", [purposes(ANY_PURPOSE)])
    yield chain("purpose-any-issuer", [purposes(ANY_PURPOSE)], [purposes(SERVER_AUTH)])
    yield chain("purpose-gated", [purposes("1.3.6.1.4.1.311.10.3.3")])
    yield chain("purpose-client", [purposes(CLIENT_AUTH)])
    yield chain("purpose-client-issuer", [purposes(CLIENT_AUTH)], [])
    yield chain("netscape-server", [raw("2.16.840.1.113730.1.1", "03020640", False)])
    yield chain("netscape-client", [raw("2.16.840.1.113730.1.1", "03020780", False)])
    yield chain("netscape-critical", [raw("2.16.840.1.113730.1.1", "03020640", True)])
    yield chain("unknown", [raw("1.2.3.4", "0500", False)])
    yield chain("unknown-critical", [raw("1.2.3.4", "0500", True)])
    yield chain("unknown-critical-issuer", [raw("1.2.3.4", "0500", True)], [])
    yield below_root("unknown-critical-root", raw("1.2.3.4", "0500", True))


def policies() -> Iterator[Case]:
    def require(after: int, no_mapping: int | None = None) -> Extension:
        return x509.PolicyConstraints(after, no_mapping), True

    gold, silver, every = policy(GOLD), policy(SILVER), policy(ANY)
    gold_is_silver = raw("2.5.29.33", "300c300a06032a030106032a0302", True)
    no_any = x509.InhibitAnyPolicy(0), True
    yield chain("policy-critical", [gold], [gold])
    yield chain("policy-other", [gold], [silver])
    yield chain("policy-link", [policy(GOLD, "http://example.com/", is_critical=False)])
    yield chain("policy-link-critical", [policy(GOLD, "http://example.com/")])
    yield chain("policy-link-critical-any", [policy(ANY, "http://example.com/")], [gold])
    yield chain("policy-link-critical-unused", [], [policy(GOLD, "http://example.com/")])
    yield chain("policy-required", [gold, require(0)], [gold])
    yield chain("policy-required-other", [gold, require(0)], [silver])
    yield chain("policy-required-none", [gold, require(0)], [])
    yield chain("policy-required-not-critical", [gold, (require(0)[0], False)], [])
    yield chain("policy-required-after-1", [require(1)], [])
    yield chain("policy-required-after-2", [require(2)], [])
    yield chain("policy-required-by-server", [require(0)])
    yield chain("policy-any-issuer", [every, require(0)], [gold])
    yield chain("policy-any-server", [gold, require(0)], [every])
    yield chain("policy-any-inhibited", [gold, require(0), no_any], [every])
    yield chain("policy-any-inhibited-unused", [gold, require(0), no_any], [gold])
    yield chain("policy-any-inhibited-later", [gold, require(0), (x509.InhibitAnyPolicy(1), True)], [every])
    yield chain("policy-mapped", [gold, require(0), gold_is_silver], [silver])
    yield chain("policy-mapped-away", [gold, require(0), gold_is_silver], [gold])
    yield chain("policy-mapping-inhibited", [gold, require(0, 0)], [gold, gold_is_silver], [silver])
    yield chain("policy-mapping-inhibited-later", [gold, require(0, 1)], [gold, gold_is_silver], [silver])


def constraints() -> Iterator[Case]:
    dns, email, uri = x509.DNSName, x509.RFC822Name, x509.UniformResourceIdentifier
    shop, bank = x509.DirectoryName(dn("O=shop")), x509.DirectoryName(dn("O=Bank"))
    network = x509.IPAddress(ip_network("10.1.0.0/16"))

    def also(name: x509.GeneralName) -> list[Extension]:
        return [names(LOCALHOST, name)]

    yield chain("directory-met", [permit(bank, shop)], [], [])
    yield chain("directory-unmet", [permit(bank)], [])
    yield chain("directory-unmet-by-issuer", [permit(bank)], [], [], name="CN=broker,O=Bank")
    yield chain("directory-unmet-by-alternative", [permit(shop)], also(bank))
    yield chain("directory-excluded", [exclude(shop)], [])
    yield chain("directory-other-excluded", [exclude(bank)], [])
    example = permit(LOCALHOST, dns("example.com"))
    yield chain("dns-met", [example], also(dns("*.A.Example.com")))
    yield chain("dns-unmet", [example], also(dns("badexample.com")))
    yield chain("dns-unmet-by-two", [permit(dns("example.com"))], [example], [])
    yield chain("dns-excluded", [exclude(dns("example.com"))], also(dns("a.example.com")))
    only_address = [names(x509.IPAddress(ip_address("10.1.2.3")))]
    yield chain("dns-common-name-met", [example], only_address, name="CN=localhost")
    yield chain("dns-common-name-unmet", [permit(dns("example.com"))], only_address, name="CN=localhost")
    addresses = {"met": "10.1.2.3", "unmet": "10.2.2.3", "other-family": "fd00::1", "same-bytes": "a01::1"}
    for case, address in addresses.items():
        yield chain(f"address-{case}", [permit(network)], also(x509.IPAddress(ip_address(address))))
    yield chain("email-met", [permit(email("example.com"))], also(email("ops@example.com")))
    yield chain("email-unmet", [permit(email("example.com"))], also(email("ops@a.example.com")))
    yield chain("uri-unused", [permit(uri("example.com"))], [])
    yield chain("uri-met", [permit(uri("example.com"))], also(uri("spiffe://example.com/kafka")))
    yield chain("uri-unmet", [permit(uri("example.com"))], also(uri("spiffe://example.org/kafka")))
    yield below_root("root-constraint-met", permit(shop, LOCALHOST))
    yield below_root("root-constraint-unmet", permit(dns("example.com")))


def algorithms() -> Iterator[Case]:
    rsa_key = rsa.generate_private_key(65537, 2048)
    yield below_root("key-rsa", key=rsa_key)
    yield below_root("key-rsa-1024", key=rsa.generate_private_key(65537, 1024))
    yield below_root("key-p384", key=ec.generate_private_key(ec.SECP384R1()))
    yield below_root("key-p521", key=ec.generate_private_key(ec.SECP521R1()))
    yield below_root("key-ed25519", key=ed25519.Ed25519PrivateKey.generate())
    root = issue("CN=Root CA", None, authority(), key=rsa_key)
    pss = padding.PSS(padding.MGF1(hashes.SHA256()), 32)
    yield "rsa-pss", [issue("CN=localhost", root, key=SERVER_KEY, pss=pss)], [root]
    yield "p256-sha384", [issue("CN=localhost", ROOT, key=SERVER_KEY, digest=hashes.SHA384())], [ROOT]
    own = issue("CN=localhost", ROOT, key=SERVER_KEY, digest=hashes.SHA512())
    yield "p256-sha512", [own], [ROOT]
    yield "p256-sha512-pinned", [own], [own]
    middle = issue("CN=Middle CA", ROOT, authority(), digest=hashes.SHA512())
    yield "p256-sha512-issuer", [server(middle), middle], [ROOT]
    yield "p256-sha512-issuer-pinned", [server(middle), middle], [middle]
    root = issue("CN=Root CA", None, authority(), digest=hashes.SHA512())
    yield "p256-sha512-root", [server(root), root], [root]


def paths() -> Iterator[Case]:
    old = issue("CN=Root CA", None, authority(), key=ROOT.key, years=(2020, 2021))
    yield "reissued-old-sent", [server(old), old], [ROOT]
    yield "reissued-old-trusted", [server(ROOT), ROOT], [old]
    printable = x509.Name([x509.NameAttribute(x509.OID_COMMON_NAME, "Root CA", _ASN1Type.PrintableString)])
    for case, name in [("string-type", printable), ("case", dn("CN=ROOT  ca")), ("renamed", dn("CN=Root CA 2"))]:
        yield f"reissued-{case}", [server(ROOT)], [issue(name, None, authority(), key=ROOT.key)]
    other = issue("CN=Root CA", None, authority())
    yield "reissued-new-key", [server(other), other], [ROOT]
    yield "reissued-both-keys", [server(other)], [ROOT, other]
    link = issue("CN=Root CA", ROOT, authority(), key=other.key)
    yield "reissued-linked", [server(other), link], [ROOT]
    own = server(None)
    yield "reissued-server", [server(None)], [own]

    yield chain("length-met", [authority(1)], [], [])
    yield chain("length-unmet", [authority(0)], [], [])
    yield chain("length-ten", *[[]] * 10)
    short = issue("CN=Middle CA", ROOT, authority(0))
    rekeyed = issue("CN=Middle CA", short, authority(0))
    yield "length-new-key", [server(rekeyed), rekeyed, short], [ROOT]
    lower = issue("CN=Lower CA", short, authority())
    yield "length-of-trusted", [server(lower), lower], [short]
    yield chain("issuer-no-authority", [(x509.BasicConstraints(False, None), True)], [])

    middle = issue("CN=Middle CA", ROOT, authority())
    lower = issue("CN=Lower CA", middle, authority())
    expired = issue("CN=Middle CA", ROOT, authority(), key=middle.key, years=(2020, 2021))
    future = issue("CN=Middle CA", ROOT, authority(), key=middle.key, years=(2119, 2120))
    yield "order-mixed", [server(lower), middle, other, lower], [ROOT]
    yield "issuer-missing", [server(lower), lower], [ROOT]
    yield "issuer-forged", [server(middle), issue("CN=Middle CA", ROOT, authority())], [ROOT]
    yield "issuer-expired", [server(middle), expired], [ROOT]
    yield "issuer-not-yet-valid", [server(middle), future], [ROOT]
    yield "issuer-expired-and-renewed", [server(middle), expired, middle], [ROOT]
    circle = [issue("CN=Circle", None, authority(), key=other.key) for _ in range(9)]
    yield "issuers-in-a-circle", [server(circle[0]), *circle], [ROOT]


def main(class_path: str) -> None:
    here = Path(__file__).resolve().parent
    cases = [*usages(), *policies(), *constraints(), *algorithms(), *paths()]
    with tempfile.TemporaryDirectory() as work:
        encoding = serialization.Encoding
        key = SERVER_KEY.private_bytes(encoding.DER, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
        files = {"server.key": key}
        for name, sent, trusted in cases:
            for kind, items in [("chain", sent), ("trust", trusted)]:
                files[f"{name}.{kind}"] = b"".join(it.certificate.public_bytes(encoding.PEM) for it in items)
        for name, content in files.items():
            Path(work, name).write_bytes(content)
        java = ["java", "-XX:TieredStopAtLevel=1", "-cp", class_path, str(here / "TryChains.java")]
        answers = subprocess.check_output([*java, *(case[0] for case in cases)], cwd=work)
        (here / "java.tsv").write_bytes(answers)
        tar = ["tar", "--zstd", "--owner=0", "--group=0", "-cf", str(here / "chains.tar.zst"), *files]
        subprocess.run(tar, cwd=work, check=True)


if __name__ == "__main__":
    main(sys.argv[1])
