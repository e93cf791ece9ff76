"""A strict S3 on loopback, with faults, and the services of the three roles.

    with S3Mock() as s3:
        start_broker(**s3.settings())
        s3.fail("slow-down", count=3, method="PUT")

It checks what AWS checks: the key, region, clock, signature and Content-MD5.
It refuses what some stores lack: queries, conditions, chunks, x-amz-checksum.
Such a request also fails the test when the mock closes."""
import base64
import collections
import contextlib
import dataclasses
import datetime
import hashlib
import hmac
import http.server
import json
import pathlib
import re
import secrets
import ssl
import sys
import tempfile
import threading
import time
import urllib.parse

TIME_FORMAT = "%Y%m%dT%H%M%SZ"
UNSIGNED = "UNSIGNED-PAYLOAD"
# The faults that are an error of S3.
ERRORS = {
    "slow-down": (503, "SlowDown"),
    "error": (500, "InternalError"),
    "redirect": (301, "PermanentRedirect"),
    "expired": (400, "ExpiredToken"),
    "denied": (403, "AccessDenied"),
    "timeout": (400, "RequestTimeout"),
    "archived": (403, "InvalidObjectState"),
}
OTHER_FAULTS = {
    "away": "closes the connection without an answer",
    "hang": "gives no answer until heal(), and then closes the connection",
    "lost-answer": "carries the request out, and then closes the connection",
    "cut": "closes the connection in the middle of the content",
    "corrupt": "changes a byte of the content; a PUT then gets BadDigest",
    "no-range": "ignores the header Range",
    "wrong-range": "sends the range that begins one byte later",
    "long-range": "sends more bytes than its Content-Range says",
    "web-page": "answers with 200 and a page that ends with the connection",
    "bare-404": "answers with 404 and no code, as a proxy does",
}


def signature(secret, region, method, path, headers):
    """Signature Version 4. headers: the signed ones, in lower case."""
    names = sorted(headers)
    request = "\n".join([
        method, path, "", *(f"{name}:{headers[name]}" for name in names), "",
        ";".join(names), headers["x-amz-content-sha256"]])
    scope = [headers["x-amz-date"][:8], region, "s3", "aws4_request"]
    text = "\n".join([
        "AWS4-HMAC-SHA256", headers["x-amz-date"], "/".join(scope),
        hashlib.sha256(request.encode()).hexdigest()])
    key = f"AWS4{secret}".encode()
    for part in [*scope, text]:
        key = hmac.digest(key, part.encode(), "sha256")
    return key.hex()


def bucket_settings(folder, url, region, access_key, secret_key):
    """The settings for a bucket. It writes the keys to files in the folder."""
    found = {"tier.url": url, "tier.region": region}
    for name, key in ("access_key", access_key), ("secret_key", secret_key):
        path = pathlib.Path(folder) / name
        if not path.exists():
            path.write_text(key + "\n")
        found[f"tier.{name}"] = f"file:{path}"
    return found


class RefusalError(Exception):
    """Its arguments are a status and a code."""


@dataclasses.dataclass
class Key:
    secret: str
    token: str | None = None
    expires: float = float("inf")


@dataclasses.dataclass
class Fault:
    name: str
    count: float
    method: str | None
    match: str


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def log_message(self, *_):
        pass

    def handle(self):
        self.server.mock.count("connections")
        with contextlib.suppress(OSError):
            super().handle()

    def handle_expect_100(self):
        return True  # read_content() answers, after the checks of the head

    def read_content(self):
        if "Expect" in self.headers:
            self.wfile.write(b"HTTP/1.1 100 Continue\r\n\r\n")
        length = int(self.headers.get("Content-Length", 0))
        self.is_read = True
        is_cut = self.fault == "cut"
        content = self.rfile.read(length // 2 if is_cut else length)
        self.server.mock.count("bytes_in", len(content))
        if len(content) < length:
            raise ConnectionError
        return self.corrupted(content)

    def corrupted(self, content):
        if self.fault != "corrupt" or not content:
            return content
        changed = bytearray(content)
        changed[len(changed) // 2] ^= 1
        return bytes(changed)

    def answer(self, status, content=b"", headers=None):
        if not self.is_read and "Expect" in self.headers:
            self.close_connection = True
        elif not self.is_read:
            self.read_content()
        if self.fault == "lost-answer":
            raise ConnectionError
        self.send_response(status)
        for name, value in (headers or {}).items():
            self.send_header(name, value)
        if self.close_connection:
            self.send_header("Connection", "close")
        if status != 204 and self.fault != "web-page":
            self.send_header("Content-Length", str(len(content)))
        self.end_headers()
        if self.fault == "cut":
            content = content[:len(content) // 2]
            self.close_connection = True
        self.server.mock.count("bytes_out", len(content))
        self.wfile.write(self.corrupted(content) if status < 300 else content)

    def refuse(self, status, code):
        """Like AWS, it quotes the request, and so the token."""
        mock = self.server.mock
        mock.count(code)
        headers = {"Location": mock.origin + "/elsewhere",
                   "x-amz-bucket-region": "eu-north-9"} if status == 301 else {}
        self.answer(status, (
            f'<?xml version="1.0"?>\n<Error><Code>{code}</Code><Message>'
            f"QUOTED {self.headers}</Message></Error>").encode(), headers)

    def serve(self):
        mock = self.server.mock
        self.is_read = False
        self.fault = mock.begin(self.command, urllib.parse.unquote(self.path))
        if self.fault in ("away", "hang"):
            raise ConnectionError
        try:
            if self.fault in ERRORS:
                self.refuse(*ERRORS[self.fault])
            elif self.fault == "web-page":
                self.close_connection = True
                self.answer(200, b"<html>Welcome</html>")
            elif self.fault == "bare-404":
                self.answer(404, b"<html>Not found</html>")
            else:
                mock.serve(self)
        except RefusalError as refusal:
            self.refuse(*refusal.args)

    do_GET = do_PUT = do_DELETE = do_POST = do_HEAD = serve  # noqa: N815


class Server(http.server.ThreadingHTTPServer):
    request_queue_size = 128

    def handle_error(self, *_):
        self.mock.mistakes.append(repr(sys.exception()))


class Service:
    """A server on a free port of 127.0.0.1, until close() or the end of `with`.

    pem: a file with a certificate and its key, as keys.certificate() writes
    it; the server then uses TLS. host: for brokers in the test's own network
    namespaces.

    counts   a Counter of each method and error code, and of "requests",
             "connections", "bytes_in" and "bytes_out"
    delay    seconds before each answer"""

    def __init__(self, pem=None, host="127.0.0.1"):
        self.pem = pem
        self.counts = collections.Counter()
        self.delay = 0
        self.mistakes = []
        self.faults = []
        self.changed = threading.Condition()
        self.scratch = tempfile.TemporaryDirectory()
        self.server = Server((host, 0), Handler)
        self.server.mock = self
        if pem:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(pem)
            self.server.socket = context.wrap_socket(
                self.server.socket, server_side=True,
                do_handshake_on_connect=False)
        self.origin = (f"http{'s' if pem else ''}://{host}:"
                       f"{self.server.server_port}")
        threading.Thread(target=self.server.serve_forever, args=[0.02],
                         daemon=True).start()

    def fail(self, fault, count=float("inf"), method=None, match=""):
        """Gives a fault of ERRORS or OTHER_FAULTS to the next `count` requests
        that have this method, and `match` in their path."""
        assert fault in ERRORS or fault in OTHER_FAULTS, fault
        with self.changed:
            self.faults.append(Fault(fault, count, method, match))

    def heal(self):
        """Ends all faults of fail()."""
        with self.changed:
            self.faults = []
            self.changed.notify_all()

    def close(self):
        self.server.shutdown()
        self.server.server_close()
        self.heal()
        self.fail("away")  # for the connections that are still open
        self.scratch.cleanup()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()
        assert not self.mistakes, self.mistakes

    def count(self, name, amount=1):
        with self.changed:
            self.counts[name] += amount

    def begin(self, method, path):
        """Counts and delays a request, and returns the name of its fault."""
        self.count("requests")
        self.count(method)
        time.sleep(self.delay)
        with self.changed:
            faults = self.faults
            for fault in faults:
                if (fault.count > 0 and fault.method in (None, method)
                        and fault.match in path):
                    fault.count -= 1
                    if fault.name == "hang":
                        self.changed.wait_for(lambda: self.faults is not faults)
                    return fault.name
        return None

    def require(self, condition, mistake):
        """For what a broker must never send."""
        if not condition:
            self.mistakes.append(mistake)
            raise RefusalError(400, "InvalidRequest")


class FolderObjects(collections.abc.MutableMapping):
    """Objects as files, for more bytes than fit into memory."""

    def __init__(self, folder):
        self.folder = pathlib.Path(folder)

    def path(self, name):
        return self.folder / urllib.parse.quote(name, safe="")

    def __getitem__(self, name):
        try:
            return self.path(name).read_bytes()
        except FileNotFoundError:
            raise KeyError(name) from None

    def __setitem__(self, name, content):
        temporary = self.folder / f"#{secrets.token_hex(8)}"
        temporary.write_bytes(content)
        temporary.replace(self.path(name))

    def __delitem__(self, name):
        self.path(name).unlink(missing_ok=True)

    def __iter__(self):
        return (urllib.parse.unquote(path.name)
                for path in self.folder.glob("[!#]*"))

    def __len__(self):
        return sum(1 for _ in self)

    def part(self, name, first, end):
        try:
            with self.path(name).open("rb") as file:
                size = file.seek(0, 2)
                file.seek(min(first, size))
                return file.read(max(min(end, size) - first, 0)), size
        except FileNotFoundError:
            raise KeyError(name) from None


class MemoryObjects(dict):
    def part(self, name, first, end):
        """These bytes of the object, and its size."""
        content = self[name]
        return content[first:end], len(content)


class S3Mock(Service):
    """One bucket. Its objects are in memory, or in an existing folder.

    objects  name below the bucket -> bytes; a test may change it
    keys     access key -> Key
    skew     seconds by which the mock's clock is ahead
    is_google  a DELETE of a missing object gives NoSuchKey"""

    bucket = "bucket"
    region = "eu-west-1"
    access_key = "MOCKACCESSKEY"
    secret_key = "mock/secret+key"

    def __init__(self, folder=None, pem=None, host="127.0.0.1"):
        self.objects = FolderObjects(folder) if folder else MemoryObjects()
        self.keys = {self.access_key: Key(self.secret_key)}
        self.skew = 0
        self.is_google = False
        super().__init__(pem, host)

    def settings(self, prefix=""):
        """For --set: {"tier.url": ..., "tier.region": ..., ...}."""
        url = f"{self.origin}/{self.bucket}/{prefix}".rstrip("/")
        return bucket_settings(
            self.scratch.name, url, self.region, self.access_key,
            self.secret_key) | ({"tier.ca": str(self.pem)} if self.pem else {})

    def check_form(self, request):
        path = urllib.parse.quote(urllib.parse.unquote_to_bytes(request.path))
        self.require(path == request.path, f"the path {request.path}")
        for name in map(str.lower, request.headers):
            self.require(not name.startswith(
                ("if-", "x-amz-checksum", "transfer-encoding")), name)
        self.require(request.headers["x-amz-content-sha256"] == UNSIGNED,
                     "x-amz-content-sha256")

    def check_signature(self, request):
        found = re.fullmatch(
            r"AWS4-HMAC-SHA256 Credential=([^/]+)/(\d{8})/([^/]+)/s3/"
            r"aws4_request, ?SignedHeaders=([^,]+), ?Signature=(\w+)",
            request.headers.get("Authorization", ""))
        self.require(found, "Authorization")
        access_key, day, region, names, given = found.groups()
        signed = {name: request.headers[name] for name in names.split(";")}
        self.require(list(signed) == sorted(signed) and all(
            name in signed for name in map(str.lower, request.headers)
            if name.startswith("x-amz-") or name in ("host", "content-md5"))
            and signed["x-amz-date"].startswith(day), f"signed: {names}")
        key = self.keys.get(access_key)
        sent = datetime.datetime.strptime(
            signed["x-amz-date"], "%Y%m%dT%H%M%S%z").timestamp()
        if region != self.region:
            raise RefusalError(400, "AuthorizationHeaderMalformed")
        if key is None:
            raise RefusalError(403, "InvalidAccessKeyId")
        if key.token != signed.get("x-amz-security-token"):
            raise RefusalError(400, "InvalidToken")
        if key.expires < time.time():
            raise RefusalError(400, "ExpiredToken")
        if abs(time.time() + self.skew - sent) > 15 * 60:
            raise RefusalError(403, "RequestTimeTooSkewed")
        if given != signature(key.secret, region, request.command,
                              request.path, signed):
            raise RefusalError(403, "SignatureDoesNotMatch")

    def put(self, request, name):
        self.require("Content-MD5" in request.headers
                     and "Content-Length" in request.headers, "a PUT's head")
        content = request.read_content()
        md5 = base64.b64encode(hashlib.md5(content).digest()).decode()
        if md5 != request.headers["Content-MD5"]:
            raise RefusalError(400, "BadDigest")
        self.objects[name] = content
        request.answer(200, headers={"ETag": f'"{secrets.token_hex(16)}"'})

    def get(self, request, name):
        if "Range" not in request.headers or request.fault == "no-range":
            request.answer(200, self.objects[name])
            return
        found = re.fullmatch(r"bytes=(\d+)-(\d+)", request.headers["Range"])
        self.require(found and int(found[1]) <= int(found[2]), "Range")
        first, last = (int(number) + (request.fault == "wrong-range")
                       for number in found.groups())
        content, size = self.objects.part(name, first, last + 1)
        if first >= size:
            raise RefusalError(416, "InvalidRange")
        more = bytes(1 << 16) if request.fault == "long-range" else b""
        last = first + len(content) - 1
        request.answer(206, content + more,
                       {"Content-Range": f"bytes {first}-{last}/{size}"})

    def delete(self, request, name):
        if self.is_google:
            self.objects.part(name, 0, 0)
        with contextlib.suppress(KeyError):
            del self.objects[name]
        request.answer(204)

    def serve(self, request):
        self.check_form(request)
        self.check_signature(request)
        bucket, _, name = urllib.parse.unquote(request.path)[1:].partition("/")
        if bucket != self.bucket:
            raise RefusalError(404, "NoSuchBucket")
        self.require(name and request.command in ("PUT", "GET", "DELETE"),
                     f"{request.command} {request.path}")
        try:
            getattr(self, request.command.lower())(request, name)
        except KeyError:
            raise RefusalError(404, "NoSuchKey") from None


class RoleMock(Service):
    """The service of a role: "web-identity", "container" or "instance". It
    issues keys that the S3Mock accepts.

    lifetime     seconds, of the next keys
    environment  the variables that the broker needs; clear all other AWS_*
    counts       also has "issued" """

    ARN = "arn:aws:iam::123456789012:role/tier"
    NAMES = "/latest/meta-data/iam/security-credentials/"

    def __init__(self, s3, role, pem=None):
        self.s3 = s3
        self.role = role
        self.lifetime = 3600
        self.session = secrets.token_urlsafe()
        super().__init__(pem)
        self.token_file = pathlib.Path(self.scratch.name) / "token"
        self.change_token()
        self.environment = {
            "web-identity": {
                "AWS_ROLE_ARN": self.ARN,
                "AWS_WEB_IDENTITY_TOKEN_FILE": str(self.token_file)},
            "container": {
                "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI": "/v2/credentials/7",
                "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": str(self.token_file)},
            "instance": {}}[role]

    def settings(self, prefix=""):
        """Those of the S3Mock, with the role in place of the keys."""
        return {name: value for name, value in self.s3.settings(prefix).items()
                if not name.endswith("_key")} | {
            "tier.role": self.role, "tier.role_url": self.origin}

    def change_token(self):
        """Replaces the token that proves the broker's identity."""
        self.token = f"identity+/=&{secrets.token_hex()}"
        self.token_file.write_text(self.token + "\n")

    def expire(self):
        """Ends all issued keys before their time."""
        for key in list(self.s3.keys.values()):
            if key.token:
                key.expires = 0

    def issue(self, token_name):
        self.count("issued")
        name = f"ASIA{secrets.token_hex(8)}"
        token = "SESSION" + base64.b64encode(secrets.token_bytes(9000)).decode()
        key = Key(f"secret/+{secrets.token_hex()}", token,
                  time.time() + self.lifetime)
        self.s3.keys[name] = key
        return {"AccessKeyId": name, "SecretAccessKey": key.secret,
                token_name: token, "Expiration": time.strftime(
                    "%Y-%m-%dT%H:%M:%SZ", time.gmtime(key.expires))}

    def issue_json(self):
        return json.dumps(self.issue("Token"), indent=2).replace("/", "\\/")

    def serve_web_identity(self, request):
        self.require((request.command, request.headers["Content-Type"]) == (
            "POST", "application/x-www-form-urlencoded"), "a form")
        form = dict(urllib.parse.parse_qsl(request.read_content().decode()))
        if form.pop("WebIdentityToken") != self.token:
            raise RefusalError(400, "InvalidIdentityToken")
        self.require(form.pop("RoleSessionName") and form == {
            "Action": "AssumeRoleWithWebIdentity", "Version": "2011-06-15",
            "RoleArn": self.ARN}, f"the form {form}")
        keys = "".join(f"<{name}>{value}</{name}>\n" for name, value
                       in self.issue("SessionToken").items())
        return (f"<AssumeRoleWithWebIdentityResponse><Credentials>{keys}"
                "</Credentials></AssumeRoleWithWebIdentityResponse>")

    def serve_container(self, request):
        if (request.command, request.path) != ("GET", "/v2/credentials/7"):
            raise RefusalError(404, "NotFound")
        if request.headers["Authorization"] != self.token:
            raise RefusalError(401, "Unauthorized")
        return self.issue_json()

    def serve_instance(self, request):
        asked = (request.command, request.path)
        if asked == ("PUT", "/latest/api/token"):
            seconds = request.headers["x-aws-ec2-metadata-token-ttl-seconds"]
            self.require(1 <= int(seconds or 0) <= 21600, "the token's time")
            return self.session
        if request.headers["x-aws-ec2-metadata-token"] != self.session:
            raise RefusalError(401, "Unauthorized")
        if asked == ("GET", self.NAMES):
            return "tier-role"
        self.require(asked == ("GET", self.NAMES + "tier-role"), asked)
        return self.issue_json()

    def serve(self, request):
        serve = getattr(self, "serve_" + self.role.replace("-", "_"))
        request.answer(200, serve(request).encode())
