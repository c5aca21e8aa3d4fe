"""Writes and reads records over gRPC. Needs the packages grpcio and protobuf, and protoc.

  ./fed up
  ./fed topic create sample-grpc-py --home eu --mirror us
  protoc -I Protocol/Contracts --python_out=/tmp records.proto
  PYTHONPATH=/tmp python3 Samples/records-grpc.py

Other addresses: python3 Samples/records-grpc.py HOST:PORT HOST:PORT-TO-READ. A tenant adds metadata=[("authorization", "Basic ...")] to each call.
"""
import sys
import uuid

import grpc
from records_pb2 import NewRecord, ProduceRequest, ProduceResponse, ReadRequest, ReadResponse

eu, us = sys.argv[1:] or ["127.0.0.1:8084", "127.0.0.1:8184"]
SERVICE = "/federation.records.v1.RecordService"
TOPIC = "sample-grpc-py"

with grpc.insecure_channel(eu) as channel:
    produce = channel.unary_unary(f"{SERVICE}/Produce", ProduceRequest.SerializeToString, ProduceResponse.FromString)

    # With a key, the call can be repeated after a failure, and stores the record once.
    request = ProduceRequest(topic=TOPIC, records=[NewRecord(key=b"LHR", value=b"BA117 to JFK")], idempotency_key=str(uuid.uuid4()))
    written = produce(request, timeout=30).results[0]
    print(f"written: partition {written.partition}, offset {written.offset}")

with grpc.insecure_channel(us) as channel:
    read = channel.unary_stream(f"{SERVICE}/Read", ReadRequest.SerializeToString, ReadResponse.FromString)

    # `from` is a keyword in Python. An application would store response.cursor, and continue from there.
    request = ReadRequest(topic=TOPIC, follow=True, limit=1, **{"from": "earliest"})
    for response in read(request, timeout=30):
        for record in response.records:
            print(f"read: {record.value.decode()}")
