"""Keys, certificates and signed tokens, and a key server on loopback.

The library `cryptography` comes with the extras of confluent-kafka.
"""
import base64
import contextlib
import datetime
import hmac
import http.server
import ipaddress
import json
import ssl
import subprocess
import threading
import time

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, padding, rsa, utils

ISSUER, AUDIENCE = "https://id.example", "tidemark"
HASHES = {"256": hashes.SHA256(), "384": hashes.SHA384(),
          "512": hashes.SHA512()}
CURVES = {"P-256": ec.SECP256R1(), "P-384": ec.SECP384R1(),
          "P-521": ec.SECP521R1()}
PEM = serialization.Encoding.PEM


def b64url(data):
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


class Key:
    """A signing key. kind: a curve, or the bits of RSA."""

    def __init__(self, name, kind="P-256"):
        self.name, self.kind = name, kind
        self.private = (ec.generate_private_key(CURVES[kind]) if kind in CURVES
                        else rsa.generate_private_key(65537, kind))
        self.size = (self.private.key_size + 7) // 8

    def jwk(self, **more):
        numbers = self.private.public_key().public_numbers()
        if self.kind in CURVES:
            return {"kid": self.name, "kty": "EC", "crv": self.kind,
                    "x": b64url(numbers.x.to_bytes(self.size, "big")),
                    "y": b64url(numbers.y.to_bytes(self.size, "big")), **more}
        return {"kid": self.name, "kty": "RSA", "e": "AQAB",
                "n": b64url(numbers.n.to_bytes(self.size, "big")), **more}

    def sign(self, algorithm, text):
        if algorithm == "none":
            return b""
        digest = HASHES[algorithm[2:]]
        if algorithm.startswith("HS"):  # with the public key as the secret
            return hmac.digest(self.private.public_key().public_bytes(
                PEM, serialization.PublicFormat.SubjectPublicKeyInfo),
                text, digest.name)
        if algorithm.startswith("ES"):
            pair = utils.decode_dss_signature(
                self.private.sign(text, ec.ECDSA(digest)))
            return b"".join(n.to_bytes(self.size, "big") for n in pair)
        return self.private.sign(
            text, padding.PKCS1v15() if algorithm.startswith("RS") else
            padding.PSS(padding.MGF1(digest), digest.digest_size), digest)

    def token(self, user, algorithm="ES256", header=None, **claims):
        """A member whose value is None is left out."""
        parts = ({"alg": algorithm, "kid": self.name, **(header or {})},
                 {"iss": ISSUER, "aud": AUDIENCE, "sub": user,
                  "iat": int(time.time()), "exp": int(time.time()) + 3600,
                  **claims})
        text = ".".join(b64url(json.dumps(
            {k: v for k, v in part.items() if v is not None}).encode())
            for part in parts)
        return f"{text}.{b64url(self.sign(algorithm, text.encode()))}"


def certificate(folder, name, address=None):
    """Writes a self-signed certificate with its key, and returns the path."""
    key = ec.generate_private_key(CURVES["P-256"])
    subject = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, name)])
    now, day = datetime.datetime.now(datetime.UTC), datetime.timedelta(1)
    builder = x509.CertificateBuilder(
        subject, subject, key.public_key(), x509.random_serial_number(),
        now - day, now + day)
    if address:
        builder = builder.add_extension(x509.SubjectAlternativeName(
            [x509.IPAddress(ipaddress.ip_address(address))]), critical=False)
    path = folder / f"{name}.pem"
    path.write_bytes(
        builder.sign(key, HASHES["256"]).public_bytes(PEM) + key.private_bytes(
            PEM, serialization.PrivateFormat.PKCS8,
            serialization.NoEncryption()))
    return path


class KeyHandler(http.server.BaseHTTPRequestHandler):
    timeout = 30

    def do_GET(self):
        self.server.fetches += 1
        if self.request_version != "HTTP/1.1":  # as Envoy does
            self.send_error(426)
            return
        if self.server.answer is not None:
            with contextlib.suppress(OSError):
                self.wfile.write(self.server.answer)
                if not self.server.closes:
                    self.rfile.read(1)
            return
        body = json.dumps({"keys": self.server.keys}).encode()
        self.send_response(self.server.status)
        self.send_header("Content-Type", "application/jwk-set+json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


@contextlib.contextmanager
def key_server(keys, pem=None, answer=None, closes=False):
    """Serves `keys` at `url` with `status`, and counts `fetches`. With a
    certificate it speaks HTTPS. With `answer` it sends these bytes, and then
    keeps the connection open unless it `closes`."""
    with http.server.HTTPServer(("127.0.0.1", 0), KeyHandler) as server:
        server.keys, server.status, server.fetches = keys, 200, 0
        server.answer, server.closes = answer, closes
        server.url = (f"{'https' if pem else 'http'}://127.0.0.1:"
                      f"{server.server_port}/keys")
        if pem:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(pem)
            server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=(0.05,),
                         daemon=True).start()
        try:
            yield server
        finally:
            server.shutdown()


def oauth_settings(jwks, **more):
    """Settings of a broker that trusts ISSUER."""
    return {f"security.oauth.{name}": value for name, value in {
        "issuer": ISSUER, "audience": AUDIENCE, "jwks": jwks, **more}.items()}


def issue(folder, name, issuer=None, subject=None, names=None, is_ca=False):
    """Writes NAME.crt and NAME.key."""
    subprocess.run(
        ["openssl", "req", "-x509", "-config", "/dev/null", "-nodes", "-newkey",
         "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-days", "90",
         "-keyout", f"{name}.key", "-out", f"{name}.crt",
         "-subj", subject or f"/CN={name}",
         "-addext", f"basicConstraints=critical,CA:{str(is_ca).upper()}",
         "-addext", "subjectKeyIdentifier=hash",
         "-addext", "authorityKeyIdentifier=keyid",
         *(["-addext", "keyUsage=critical,keyCertSign"] if is_ca else []),
         *(["-addext", f"subjectAltName={names}"] if names else []),
         *(["-CA", f"{issuer}.crt", "-CAkey", f"{issuer}.key"] if issuer
           else [])], cwd=folder, check=True, capture_output=True)
