#!/usr/bin/python3
"""How fast one consumer reads records that are only in tiered storage, and how much that delays the writes of another topic.

  Loadtests/races/tiering.py [s3] [folder] [kafka]

s3: our broker with a model of S3 that answers after 100 ms. folder: our broker with a folder. kafka: Apache Kafka with a folder. Default: all. They take turns in each round.
Build first with `dotnet build Federation.sln -c Release`. PEERS: the folder of the race tool. PORT: the first of 300 free ports (24100). GIGABYTES: the history (1.5).
ROUNDS: the rounds after one to warm up (3). SECONDS_EACH: the length of a measurement of latency (4).
"""
import base64
import contextlib
import http.server
import json
import os
import signal
import statistics
import subprocess
import sys
import tempfile
import threading
import time
import urllib.parse
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PEERS = Path(os.environ.get("PEERS", ROOT.parent / "shared/peers/race"))
PORT, ROUNDS = int(os.environ.get("PORT", 24100)), int(os.environ.get("ROUNDS", 3))
GIGABYTES, SECONDS = float(os.environ.get("GIGABYTES", 1.5)), float(os.environ.get("SECONDS_EACH", 4))
DELAY_SECONDS, LIMIT_SECONDS, SEGMENT_BYTES = 0.1, 180, 64 << 20
PROPERTIES = ["remote.log.manager.task.interval.ms=500", "log.retention.check.interval.ms=500", "log.initial.task.delay.ms=500"]


def until(condition, what):
    end = time.monotonic() + LIMIT_SECONDS
    while True:
        with contextlib.suppress(OSError):
            if condition():
                return
        if time.monotonic() > end:
            sys.exit(f"tiering.py: {what} within {LIMIT_SECONDS} s")
        time.sleep(0.1)


def start(stack, folder, command, **variables):
    log = stack.enter_context(open(folder / "log", "a"))
    process = subprocess.Popen(command, stdout=log, stderr=log, cwd=folder, env=os.environ | variables)
    stack.callback(lambda: (process.kill(), process.wait()))


class SlowBucket(http.server.BaseHTTPRequestHandler):
    """As much of S3 as a broker needs, in memory, with a delay before each answer. A real server would take most of the processors from the broker."""

    protocol_version, disable_nagle_algorithm = "HTTP/1.1", True
    objects, lock = {}, threading.Lock()

    def log_message(self, *_):
        pass

    def answer(self, status, body=b"", **headers):
        time.sleep(DELAY_SECONDS)
        self.send_response(status)
        for name, value in (headers | {"Content_Length": len(body)}).items():
            self.send_header(name.replace("_", "-"), value)
        self.end_headers()
        self.wfile.write(body)

    def do_GET(self):
        path, _, query = self.path.partition("?")
        if query:
            asked = dict(urllib.parse.parse_qsl(query))
            prefix = asked.get("prefix", "")
            keys = [key for key in (path.removeprefix("/records/") for path in sorted(self.objects)) if key.startswith(prefix)]
            folders = {key: key[:key.find("/", len(prefix)) + 1] if "delimiter" in asked else "" for key in keys}
            names = dict.fromkeys(f"<CommonPrefixes><Prefix>{folder}</Prefix></CommonPrefixes>" if folder else f"<Contents><Key>{key}</Key></Contents>" for key, folder in folders.items())
            return self.answer(200, f"<ListBucketResult><IsTruncated>false</IsTruncated>{''.join(names)}</ListBucketResult>".encode())
        content, tag = self.objects.get(path, (None, None))
        if content is None:
            return self.answer(404, b"<Error><Code>NoSuchKey</Code></Error>")
        if "Range" not in self.headers:
            return self.answer(200, content, ETag=tag)
        first, last = map(int, self.headers["Range"].removeprefix("bytes=").split("-"))
        part = memoryview(content)[first:last + 1]
        self.answer(206, part, ETag=tag, Content_Range=f"bytes {first}-{first + len(part) - 1}/{len(content)}")

    def do_PUT(self):
        content = self.rfile.read(int(self.headers["Content-Length"]))
        tag = '"%s"' % base64.b64decode(self.headers["Content-MD5"]).hex()
        with self.lock:
            present = self.objects.get(self.path, (None, None))[1]
            if holds := present is None if "If-None-Match" in self.headers else self.headers.get("If-Match", present) == present:
                self.objects[self.path] = content, tag
        self.answer(200, ETag=tag) if holds else self.answer(412, b"<Error><Code>PreconditionFailed</Code></Error>")

    def do_DELETE(self):
        self.objects.pop(self.path, None)
        self.answer(204)


def start_ours(stack, folder, port, *tiering):
    options = [word for setting in tiering for word in ("--tiering", setting)] + [word for setting in PROPERTIES[:2] for word in ("--set", setting)]
    program = ROOT / "artifacts/bin/Broker.Node/release/Broker.Node.dll"
    start(stack, folder, ["dotnet", program, "--data", folder / "data", "--listen", f"127.0.0.1:{port}", "--flush", "os", *options],
          AWS_ACCESS_KEY_ID="test", AWS_SECRET_ACCESS_KEY="dummy-secret", AWS_EC2_METADATA_DISABLED="true")
    until(lambda: "READY" in (folder / "log").read_text(), "the broker has not started")


def start_folder(stack, folder, port):
    (folder / "store").mkdir()
    start_ours(stack, folder, port, f"folder={folder / 'store'}")


def start_s3(stack, folder, port):
    server = stack.enter_context(http.server.ThreadingHTTPServer(("127.0.0.1", port + 30), SlowBucket))
    server.socket.listen(256)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    server.handle_error = lambda *_: None  # The broker's connections end abruptly when it is killed.
    stack.callback(lambda: (server.shutdown(), SlowBucket.objects.clear()))
    start_ours(stack, folder, port, "bucket=records", f"endpoint=http://127.0.0.1:{port + 30}")


def start_kafka(stack, folder, port):
    kafka = PEERS / "../kafka"
    subprocess.run(["java", "-m", "jdk.compiler/com.sun.tools.javac.Main", "-proc:none", "-cp", os.pathsep.join(map(str, (kafka / "libs").glob("*.jar"))),
                    "-d", folder / "classes", kafka / "FolderStorage.java"], check=True)
    settings = PROPERTIES + [
        "remote.log.storage.system.enable=true", "remote.log.storage.manager.class.name=FolderStorage", f"remote.log.storage.manager.class.path={folder / 'classes'}",
        f"rsm.config.dir={folder / 'store'}", "remote.log.metadata.manager.listener.name=PLAINTEXT", "rlmm.config.remote.log.metadata.topic.replication.factor=1",
        "rlmm.config.remote.log.metadata.topic.min.isr=1", "rlmm.config.remote.log.metadata.topic.num.partitions=1"]
    stack.callback(subprocess.run, [kafka / "bin/cluster", "down", folder / "data"], stdout=subprocess.DEVNULL)
    subprocess.run([kafka / "bin/cluster", "up", folder / "data", "--port", str(port), *[word for setting in settings for word in ("--set", setting)]],
                   check=True, stdout=subprocess.DEVNULL)


def kload(port, command, topic, *options):
    return subprocess.Popen([PEERS / "kload", command, "--bootstrap", f"127.0.0.1:{port}", "--topic", topic, "--json", "-", *map(str, options)], stdout=subprocess.PIPE)


def figures(process):
    output = process.communicate(timeout=LIMIT_SECONDS)[0]
    return json.loads(output) if process.returncode == 0 else sys.exit(f"tiering.py: {process.args[1]} has failed: {output.decode()}")


def p99(port):
    return figures(kload(port, "latency", "other", "--create", "--rate", 1000, "--seconds", SECONDS, "--warmup", 1))["ack_p99_ms"]


def fill(folder, port):
    settings = f"remote.storage.enable=true,local.retention.bytes=1,retention.ms=-1,segment.bytes={SEGMENT_BYTES},file.delete.delay.ms=0"
    figures(kload(port, "produce", "history", "--create", "--topic-config", settings, "--gigabytes", GIGABYTES, "--seconds", LIMIT_SECONDS, "--warmup", 0))
    until(lambda: sum(file.stat().st_size for file in (folder / "data").glob("**/history-0/*.log")) <= 2 * SEGMENT_BYTES, "the history was not uploaded")


def measure(title, port):
    speed, alone = figures(kload(port, "fetch", "history", "--copy"))["mb_per_s"], p99(port)
    reader = kload(port, "fetch", "history", "--copy", "--repeat", "--seconds", SECONDS + 2)
    measured = speed, alone, p99(port), figures(reader)["mb_per_s"]
    print("%s: %.0f MB/s; p99 %.2f ms alone, %.2f ms beside %.0f MB/s" % (title, *measured), file=sys.stderr)
    return measured


def main():
    subjects = {"s3": ("Federation, S3 with 100 ms of delay", start_s3), "folder": ("Federation, folder", start_folder), "kafka": ("Apache Kafka, folder", start_kafka)}
    if not set(sys.argv[1:]) <= set(subjects):
        sys.exit(__doc__)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(130))
    ports = {}
    with contextlib.ExitStack() as stack:
        for title, begin in map(subjects.get, dict.fromkeys(sys.argv[1:] or subjects)):
            folder, ports[title] = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="tiering-"))), PORT + 100 * len(ports)
            begin(stack, folder, ports[title])
            fill(folder, ports[title])
        os.sync()
        rounds = [{title: measure(title, port) for title, port in ports.items()} for _ in range(ROUNDS + 1)][1:]
    print("| subject | history, MB/s | p99 of other writes alone, ms | while history is read, ms | at MB/s |\n|---|---:|---:|---:|---:|")
    for title in ports:
        print("| %s | %.0f | %.2f | %.2f | %.0f |" % (title, *map(statistics.median, zip(*(measured[title] for measured in rounds)))))


main()
