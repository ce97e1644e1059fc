"""Server certificates and CA bundles in the shapes that tools and companies produce."""

import collections
import itertools
import os
import subprocess

# `localhost` for URLs, and the name of a Service for aggregated APIs.
NAMES = "subjectAltName=DNS:localhost,DNS:backend.default.svc"
CA = ["basicConstraints=critical,CA:TRUE", "keyUsage=critical,keyCertSign"]
NO_KEY_IDS = ["subjectKeyIdentifier=none", "authorityKeyIdentifier=none"]
KEYS = {
    "rsa": ["RSA", "-pkeyopt", "rsa_keygen_bits:2048"],
    "ed25519": ["ED25519"],
    **{f"rsa{bits}": ["RSA", "-pkeyopt", f"rsa_keygen_bits:{bits}"] for bits in (1000, 1024)},
    **{f"p{bits}": ["EC", "-pkeyopt", f"ec_paramgen_curve:P-{bits}"] for bits in (256, 384, 521)},
}

Certificate = collections.namedtuple("Certificate", "path key")
# `chain` is the file that the server sends, and `bundle` the one that the client trusts.
Shape = collections.namedtuple("Shape", "name is_trusted chain key bundle tls12")


def read(path):
    with open(path) as file:
        return file.read()


def make(directory):
    """Writes the files into `directory`, and returns the shapes."""
    numbers, shapes = itertools.count(1), []

    def file(text=""):
        path = os.path.join(directory, f"{next(numbers)}.pem")
        with open(path, "w") as output:
            output.write(text)
        return path

    def openssl(*arguments):
        path = file()
        subprocess.run(["openssl", *arguments, "-out", path], check=True, capture_output=True)
        return path

    def issue(issuer, *extensions, subject=None, key="p256", days=2, flags=()):
        key = openssl("genpkey", "-algorithm", *KEYS[key]) if key in KEYS else key
        request = openssl(
            "req",
            "-new",
            "-config",
            os.devnull,
            "-key",
            key,
            "-subj",
            f"/CN=name-{next(numbers)}" if subject is None else subject,
        )
        signer = ["-CA", issuer.path, "-CAkey", issuer.key] if issuer else ["-signkey", key]
        listed = ["-extfile", file("\n".join(extensions))] if extensions else []
        serial = [] if "-set_serial" in flags else ["-set_serial", str(next(numbers))]
        return Certificate(
            openssl("x509", "-req", "-in", request, "-days", str(days), *signer, *listed, *serial, *flags), key
        )

    def add(name, is_trusted, chain, bundle, tls12=False):
        texts = [read(part.path) if isinstance(part, Certificate) else part for part in bundle]
        shapes.append(
            Shape(
                name,
                is_trusted,
                file("".join(read(part.path) for part in chain)),
                chain[0].key,
                file("".join(texts)),
                tls12,
            )
        )
        print(".", end="", flush=True)

    def own(name, is_trusted, *extensions, **options):
        leaf = issue(None, *extensions, **options)
        add(name, is_trusted, [leaf], [leaf])

    def signed(name, is_trusted, *extensions, by=None, tls12=False, **options):
        add(name, is_trusted, [issue(by or root, *extensions, **options)], [by or root], tls12)

    def through(name, is_trusted, *extensions, by=None, leaf=(), **options):
        middle = issue(by or root, *extensions, **options)
        add(name, is_trusted, [issue(middle, NAMES, *leaf), middle], [by or root])

    root, stranger = issue(None, *CA, subject="/CN=root"), issue(None, *CA)
    rsa_root = issue(None, *CA, key="rsa")
    rsa = rsa_root.key
    middle = issue(root, *CA)
    leaf, below = issue(root, NAMES), issue(middle, NAMES)
    not_a_ca = ["basicConstraints=critical,CA:FALSE", "keyUsage=critical,digitalSignature,keyEncipherment"]

    add("root", True, [leaf], [root])
    add("intermediate sent", True, [below, middle], [root])
    add("chain out of order, with a stranger", True, [below, stranger, root, middle], [root])
    add("intermediate as the only anchor", True, [below], [middle])
    add("leaf as the only anchor", True, [below], [below])
    add("leaf beside an unrelated root", True, [leaf], [stranger, leaf])
    add(
        "bundle with text, a key and a broken block",
        True,
        [leaf],
        ["# comment\n", read(root.key), "-----BEGIN CERTIFICATE-----\nQUJD\n-----END CERTIFICATE-----\n", root],
    )
    add("bundle with CRLF", True, [leaf], [read(root.path).replace("\n", "\r\n")])
    own("cert-manager SelfSigned", True, NAMES.replace("=", "=critical,"), *not_a_ca, *NO_KEY_IDS, subject="/", key=rsa)
    own("Helm genSelfSignedCert", True, NAMES, *not_a_ca, "extendedKeyUsage=serverAuth,clientAuth", key=rsa)
    own("self-signed CA as the server", True, NAMES, *CA, key=rsa)
    for tls12 in (False, True):
        version = " in TLS 1.2" if tls12 else ""
        signed(
            "RSA without digitalSignature" + version,
            True,
            NAMES,
            "keyUsage=keyEncipherment,dataEncipherment",
            key=rsa,
            tls12=tls12,
        )
        for key in ("ed25519", "p384", "p521"):
            signed(f"{key} keys" + version, True, NAMES, by=issue(None, *CA, key=key), key=key, tls12=tls12)
    signed("RSA of 1024 bits", True, NAMES, by=issue(None, *CA, key="rsa1024"), key="rsa1024")
    signed(
        "RSA-PSS signature",
        True,
        NAMES,
        by=rsa_root,
        flags=["-sigopt", "rsa_padding_mode:pss", "-sigopt", "rsa_pss_saltlen:digest"],
    )
    signed("SHA-512 signature", True, NAMES, flags=["-sha512"])
    signed("root signed with SHA-1", True, NAMES, by=issue(None, *CA, key=rsa, flags=["-sha1"]))
    signed("root without extensions", True, NAMES, by=issue(None))
    signed("wildcard and upper case", True, "subjectAltName=DNS:LOCALHOST,DNS:*.default.svc")
    twins = [issue(None, *CA, *NO_KEY_IDS, subject="/CN=same") for _ in range(2)]
    signed("leaf with its issuer's subject", True, NAMES, *NO_KEY_IDS, by=twins[0], subject="/CN=same")
    add("roots with equal subjects", True, [issue(twins[1], NAMES, *NO_KEY_IDS)], twins)
    add(
        "expired root before its renewal",
        True,
        [leaf],
        [issue(None, *CA, subject="/CN=root", key=root.key, days=-1), root],
    )
    through("within name constraints", True, *CA, "nameConstraints=critical,permitted;DNS:localhost,permitted;DNS:.svc")
    explicit = [*CA, "certificatePolicies=1.2.3", "policyConstraints=requireExplicitPolicy:0"]
    through("with a UUID as its policy", True, *CA, leaf=[f"certificatePolicies=2.25.{2**127}"])
    through("with a required policy", True, *explicit, leaf=["certificatePolicies=1.2.3"])

    signed("expired", False, NAMES, days=-1)
    own("expired, as its own anchor", False, NAMES, days=-1)
    signed("expired root", False, NAMES, by=issue(None, *CA, days=-1))
    through("expired intermediate", False, *CA, days=-1)
    signed("another name", False, "subjectAltName=DNS:other.example")
    own("another name, as its own anchor", False, "subjectAltName=DNS:other.example")
    signed("only the address", False, "subjectAltName=IP:127.0.0.1")
    signed("only a common name", False, *not_a_ca, subject="/CN=localhost")
    signed("wildcard for two labels", False, "subjectAltName=DNS:*,DNS:*.svc")
    add("another issuer", False, [leaf, root], [stranger])
    add("another issuer with the same subject", False, [issue(twins[0], NAMES, *NO_KEY_IDS), twins[0]], twins[1:])
    add("another leaf as the anchor", False, [issue(root, NAMES), root], [leaf])
    add("intermediate not sent", False, [below], [root])
    through("leaf used as a CA", False, NAMES, *not_a_ca)
    through("intermediate without basic constraints", False, NAMES)
    signed("leaf anchor used as a CA", False, NAMES, by=issue(None, NAMES, *not_a_ca))
    signed("root without keyCertSign", False, NAMES, by=issue(None, CA[0], "keyUsage=digitalSignature"))
    through("path too long", False, *CA, by=issue(None, CA[0] + ",pathlen:0"))
    signed("only for clients", False, NAMES, "extendedKeyUsage=clientAuth")
    through("intermediate only for clients", False, *CA, "extendedKeyUsage=clientAuth")
    signed("SHA-1 signature", False, NAMES, by=rsa_root, flags=["-sha1"])
    signed("unknown critical extension", False, NAMES, "1.2.3.4=critical,ASN1:NULL")
    signed("negative serial number", False, NAMES, flags=["-set_serial", "-5"])
    through("outside name constraints", False, *CA, "nameConstraints=permitted;DNS:example.com")
    through("excluded by name constraints", False, *CA, "nameConstraints=excluded;DNS:svc")
    signed("RSA of 1000 bits", False, NAMES, key="rsa1000")
    through("without a required policy", False, *explicit, leaf=["certificatePolicies=1.2.4"])
    return shapes
