#!/bin/sh
# Writes and reads records with curl alone.
#
#   ./fed up
#   ./fed topic create sample-curl --home eu --mirror us
#   sh Samples/records-curl.sh
#
# Other addresses: sh Samples/records-curl.sh URL URL-TO-READ. A tenant adds --user NAME:PASSWORD to each curl.
set -eu
eu=${1:-http://127.0.0.1:8080}/kafka/topics/sample-curl
us=${2:-http://127.0.0.1:8180}/kafka/topics/sample-curl

# The body is the record's value. With an Idempotency-Key, a request that curl repeats stores nothing again.
printf 'written: '
curl -sS --fail-with-body --retry 5 -H "Idempotency-Key: sample-$$-$(date +%s)" -d '{"to":"JFK"}' "$eu/records?key=LHR"

# Several records in one request, in the format of Confluent's REST Proxy.
printf '\nwritten: '
curl -sS --fail-with-body -H 'Content-Type: application/vnd.kafka.json.v2+json' \
  -d '{"records":[{"key":"ZRH","value":{"to":"SFO"}},{"key":"CDG","value":{"to":"NRT"}}]}' "$eu"

# A read waits up to 10 s for a first record. Its cursor continues after the records that it returns, in every region.
printf '\nread: '
curl -sS --fail-with-body "$us/records?from=earliest&format=json&wait=10"
printf '\n\nTo follow the topic: curl -N -H "Accept: text/event-stream" "%s/records?from=earliest"\n' "$us"
