"""No configuration of the machine's OpenSSL aborts the broker."""
import hashlib
import hmac

import pytest

from peers import Peers
from waiting import until

pytestmark = pytest.mark.ours

CONFIGS = {
    "absent FIPS module": "alg_section = a\n[a]\ndefault_properties = fips=yes",
    "no algorithms": "providers = a\n[a]\nnull = b\n[b]\nactivate = 1",
    "unknown generator": "random = a\n[a]\nrandom = absent",
    "only TLS 1.2": "ssl_conf = a\n[a]\nsystem_default = b\n"
                    "[b]\nMaxProtocol = TLSv1.2",
}


@pytest.fixture(params=CONFIGS)
def openssl_conf(request, tmp_path):
    path = tmp_path / "openssl.cnf"
    path.write_text("config_diagnostics = 1\nopenssl_conf = init\n[init]\n"
                    f"{CONFIGS[request.param]}\n")
    return str(path)


def test_plugins_get_the_right_hashes(openssl_conf, start_broker, tmp_path):
    """A broker does not start if a plugin fails to load."""
    (tmp_path / "plugins").mkdir()
    (tmp_path / "plugins/hashes.lua").write_text(f"""
        assert(tm.hex.encode(tm.hash.sha256("a")) ==
               "{hashlib.sha256(b"a").hexdigest()}")
        assert(tm.hex.encode(tm.hash.hmac_sha256("k", "a")) ==
               "{hmac.digest(b"k", b"a", "sha256").hex()}")
        return function() return 0 end""")
    config = tmp_path / "config.lua"
    config.write_text("topics = { a = { partitioner = 'hashes' } }")
    broker = start_broker(CONFIG=str(config), OPENSSL_CONF=openssl_conf)
    assert "(1 topic" in broker.log()


def test_a_broker_without_tls_names_the_reason(openssl_conf, tmp_path):
    with Peers(tmp_path, 2) as peers:
        brokers = [peers.start(node, "cluster.always_tls=true",
                               OPENSSL_CONF=openssl_conf) for node in (1, 2)]

        def has_advice():
            log = peers.log(1) + peers.log(2)
            if "check openssl.cnf" in log:
                return True
            assert [b.poll() for b in brokers] == [None, None], log
            return False

        until(has_advice)
        for broker in brokers:
            broker.terminate()
        assert [broker.wait(60) for broker in brokers] == [0, 0]
