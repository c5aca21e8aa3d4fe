"""Writes and reads records over HTTP, with Python's standard library alone.

  ./fed up
  ./fed topic create sample-http-py --home eu --mirror us
  python3 Samples/records-http.py

Other addresses: python3 Samples/records-http.py URL URL-TO-READ. A tenant adds the header Authorization: Basic ...
"""
import json
import sys
import time
import urllib.error
import urllib.parse
import urllib.request
import uuid

eu, us = sys.argv[1:] or ["http://127.0.0.1:8080", "http://127.0.0.1:8180"]
TOPIC = "/kafka/topics/sample-http-py"


def call(url, body=None, headers=None):
    """Sends a request, and repeats it while the region asks for that or is unreachable."""
    for attempts_left in reversed(range(10)):
        try:
            with urllib.request.urlopen(urllib.request.Request(url, body, headers or {}), timeout=60) as answer:
                return json.load(answer)
        except urllib.error.HTTPError as error:
            if error.code not in (429, 503) or not attempts_left:
                sys.exit(f"{url}: {error.read().decode()}")
            time.sleep(float(error.headers.get("Retry-After", 1)))
        except OSError as error:
            if not attempts_left:
                sys.exit(f"{url}: {error}")
            time.sleep(1)


def read(region, start):
    return call(f"{region}{TOPIC}/records?" + urllib.parse.urlencode({"from": start, "format": "json", "wait": 10}))


cursor = call(f"{eu}{TOPIC}/records?from=latest")["cursor"]

# All attempts have the same Idempotency-Key, so the record is stored once.
flight = json.dumps({"flight": "BA117", "to": "JFK"}).encode()
written = call(f"{eu}{TOPIC}/records?key=LHR", flight, {"Content-Type": "application/json", "Idempotency-Key": str(uuid.uuid4())})
print(f"written: partition {written['partition']}, offset {written['offset']}")

# The cursor is from eu, and is valid in us too.
for record in read(us, cursor)["records"]:
    print(f"read: {record['value']['flight']} to {record['value']['to']}")
