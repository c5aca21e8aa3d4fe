#!/usr/bin/python3
"""How fast one consumer reads records that are only in tiered storage, and how much that delays the writes of another topic.

  Loadtests/races/tiering.py [s3] [folder] [kafka]

s3: our broker with SeaweedFS (`weed`) behind 100 ms of delay. folder: our broker with a folder. kafka: Apache Kafka with a folder. Default: all, one after the other.
Build first with `dotnet build Federation.sln -c Release`. PEERS: the folder of the race tool. PORT: the first of 100 free ports (24100). GIGABYTES: the history (1.5).
ROUNDS: the rounds after one to warm up (3). SECONDS_EACH: the length of a measurement of latency (4).
"""
import contextlib
import fcntl
import json
import os
import signal
import socket
import statistics
import subprocess
import sys
import tempfile
import threading
import time
import urllib.request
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


def delay(stack, port, to):
    """A proxy that delays the first bytes of each request."""
    server = stack.enter_context(socket.create_server(("127.0.0.1", port), backlog=256))
    stack.callback(server.shutdown, socket.SHUT_RDWR)

    def copy(source, target, answered, is_request):
        out, into = os.pipe()
        fcntl.fcntl(into, fcntl.F_SETPIPE_SZ, 1 << 20)
        with contextlib.suppress(OSError):
            while count := os.splice(source.fileno(), into, 1 << 20):
                if not is_request:
                    answered.set()
                elif answered.is_set():
                    answered.clear()
                    time.sleep(DELAY_SECONDS)
                while count:
                    count -= os.splice(out, target.fileno(), count)
        with contextlib.suppress(OSError):
            target.shutdown(socket.SHUT_RDWR)
        os.close(out)
        os.close(into)

    def accept():
        with contextlib.suppress(OSError):
            while True:
                client, upstream, answered = server.accept()[0], socket.create_connection(("127.0.0.1", to)), threading.Event()
                answered.set()
                for ends in (client, upstream, answered, True), (upstream, client, answered, False):
                    ends[0].setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                    threading.Thread(target=copy, args=ends, daemon=True).start()

    threading.Thread(target=accept, daemon=True).start()


def start_ours(stack, folder, *tiering):
    options = [word for setting in tiering for word in ("--tiering", setting)] + [word for setting in PROPERTIES[:2] for word in ("--set", setting)]
    program = ROOT / "artifacts/bin/Broker.Node/release/Broker.Node.dll"
    start(stack, folder, ["dotnet", program, "--data", folder / "data", "--listen", f"127.0.0.1:{PORT}", "--flush", "os", *options],
          AWS_ACCESS_KEY_ID="test", AWS_SECRET_ACCESS_KEY="dummy-secret", AWS_EC2_METADATA_DISABLED="true")
    until(lambda: "READY" in (folder / "log").read_text(), "the broker has not started")


def start_folder(stack, folder):
    (folder / "store").mkdir()
    start_ours(stack, folder, f"folder={folder / 'store'}")


def start_s3(stack, folder):
    (folder / "weed").mkdir()
    identity = {"name": "test", "credentials": [{"accessKey": "test", "secretKey": "dummy-secret"}], "actions": ["Admin", "Read", "Write", "List"]}
    (folder / "s3.json").write_text(json.dumps({"identities": [identity]}))
    ports = [f"-{part}.port{kind}={PORT + 20 + i + more}" for i, part in enumerate(["master", "volume", "filer", "s3"]) for kind, more in (("", 0), (".grpc", 4))]
    start(stack, folder / "weed", ["weed", "server", f"-dir={folder / 'weed'}", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.peers=none", "-master.electionTimeout=500ms",
                                   "-master.heartbeatInterval=100ms", "-master.telemetry=false", "-volume.max=100", "-volume.minFreeSpace=0", "-s3", "-s3.port.iceberg=0",
                                   f"-s3.config={folder / 's3.json'}", *ports])
    first_file = urllib.request.Request(f"http://127.0.0.1:{PORT + 22}/buckets/records/ready", b"1", method="PUT")
    until(lambda: socket.create_connection(("127.0.0.1", PORT + 23)).close() or urllib.request.build_opener(urllib.request.ProxyHandler({})).open(first_file, timeout=30),
          "SeaweedFS has not started")
    delay(stack, PORT + 30, PORT + 23)
    start_ours(stack, folder, "bucket=records", f"endpoint=http://127.0.0.1:{PORT + 30}")


def start_kafka(stack, folder):
    kafka = PEERS / "../kafka"
    subprocess.run(["java", "-m", "jdk.compiler/com.sun.tools.javac.Main", "-proc:none", "-cp", os.pathsep.join(map(str, (kafka / "libs").glob("*.jar"))),
                    "-d", folder / "classes", kafka / "FolderStorage.java"], check=True)
    settings = PROPERTIES + [
        "remote.log.storage.system.enable=true", "remote.log.storage.manager.class.name=FolderStorage", f"remote.log.storage.manager.class.path={folder / 'classes'}",
        f"rsm.config.dir={folder / 'store'}", "remote.log.metadata.manager.listener.name=PLAINTEXT", "rlmm.config.remote.log.metadata.topic.replication.factor=1",
        "rlmm.config.remote.log.metadata.topic.min.isr=1", "rlmm.config.remote.log.metadata.topic.num.partitions=1"]
    stack.callback(subprocess.run, [kafka / "bin/cluster", "down", folder / "data"], stdout=subprocess.DEVNULL)
    subprocess.run([kafka / "bin/cluster", "up", folder / "data", "--port", str(PORT), *[word for setting in settings for word in ("--set", setting)]],
                   check=True, stdout=subprocess.DEVNULL)


def kload(command, topic, *options):
    return subprocess.Popen([PEERS / "kload", command, "--bootstrap", f"127.0.0.1:{PORT}", "--topic", topic, "--json", "-", *map(str, options)], stdout=subprocess.PIPE)


def figures(process):
    output = process.communicate(timeout=LIMIT_SECONDS)[0]
    return json.loads(output) if process.returncode == 0 else sys.exit(f"tiering.py: {process.args[1]} has failed: {output.decode()}")


def p99():
    return figures(kload("latency", "other", "--create", "--rate", 1000, "--seconds", SECONDS, "--warmup", 1))["ack_p99_ms"]


def measure(folder):
    settings = f"remote.storage.enable=true,local.retention.bytes=1,retention.ms=-1,segment.bytes={SEGMENT_BYTES},file.delete.delay.ms=0"
    figures(kload("produce", "history", "--create", "--topic-config", settings, "--gigabytes", GIGABYTES, "--seconds", LIMIT_SECONDS, "--warmup", 0))
    until(lambda: sum(file.stat().st_size for file in (folder / "data").glob("**/history-0/*.log")) <= 2 * SEGMENT_BYTES, "the history was not uploaded")
    os.sync()
    rounds = []
    for _ in range(ROUNDS + 1):
        speed = figures(kload("fetch", "history", "--copy"))["mb_per_s"]
        quiet = p99()
        reader = kload("fetch", "history", "--copy", "--repeat", "--seconds", SECONDS + 2)
        busy = p99()
        rounds.append((speed, quiet, busy, figures(reader)["mb_per_s"]))
        print("MB/s %.0f, p99 %.2f ms alone, %.2f ms beside %.0f MB/s" % rounds[-1], file=sys.stderr)
    return [statistics.median(column) for column in zip(*rounds[1:])]


def main():
    subjects = {"s3": ("Federation, S3 with 100 ms of delay", start_s3), "folder": ("Federation, folder", start_folder), "kafka": ("Apache Kafka, folder", start_kafka)}
    if not set(sys.argv[1:]) <= set(subjects):
        sys.exit(__doc__)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(130))
    print("| subject | history, MB/s | p99 of other writes alone, ms | while history is read, ms | at MB/s |\n|---|---:|---:|---:|---:|")
    for title, begin in map(subjects.get, sys.argv[1:] or subjects):
        with contextlib.ExitStack() as stack:
            folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="tiering-")))
            begin(stack, folder)
            print("| %s | %.0f | %.2f | %.2f | %.0f |" % (title, *measure(folder)), flush=True)


main()
