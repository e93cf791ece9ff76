"""The CAs of other distributions, in a mount namespace that looks like them."""
import os
import subprocess

import pytest

from clients import PROGRAM
from secure import secure  # noqa: F401

# Not each machine allows the namespace.
pytestmark = [pytest.mark.ours, pytest.mark.slow]

FEDORA = "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem"
MACHINE = """
    mount -t tmpfs none /usr/lib/ssl && mount -t tmpfs none /etc
    for path in $FILES; do install -D "$CA" "$path"; done
    exec "$@" """


@pytest.mark.parametrize("files, variable, is_trusted", (
    (FEDORA, None, True),
    ("/etc/ssl/ca-bundle.pem", None, True),
    ("/etc/ssl/certs/ca-certificates.crt", None, True),
    ("", None, False),
    (FEDORA, "SSL_CERT_FILE", False),
    (FEDORA, "SSL_CERT_DIR", False),
    (f"{FEDORA} /usr/lib/ssl/certs/unused", None, False)))
def test_a_bundle_counts_only_if_openssl_has_no_cas(
        files, variable, is_trusted, secure):  # noqa: F811
    remote = secure.remote()
    remote.run("profile", "add", "p", "--server", secure.bootstrap, "--tls",
               "--user", "boss", "--password-file", "password", code=0)
    env = {name: value for name, value in remote.env.items()
           if not name.startswith("SSL_CERT_")}
    env.update(FILES=files, CA=secure.ca)
    if variable:
        env[variable] = os.devnull
    done = subprocess.run(
        ["unshare", "-Urm", "sh", "-ec", MACHINE, "sh", PROGRAM, "topic",
         "list"], env=env, text=True, capture_output=True, timeout=100,
        check=False)
    assert (done.returncode == 0) == is_trusted, done
    assert is_trusted or "certificate" in done.stderr, done
