#!/usr/bin/env bash
# Transactions per second and their latency, with Apache Kafka's Java client. Measures subjects of the race in turn. From the root:
#   Loadtests/races/transactions.sh ../shared/peers/race/peers-kafka-3.sh Loadtests/races/brokers-3.sh
# Needs Java. PEERS: the folder of the race tool. PORT: the first of 100 free ports (24100). PRODUCERS: the numbers of producers ("1 8").
# WARMUP: seconds before the first measurement (40). RUN: seconds of each measurement (8).
set -uo pipefail
races=$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")
# shellcheck disable=SC2034 # Subjects use it.
here=${PEERS:-$races/../../../shared/peers/race}
PORT=${PORT:-24100}
[ $# -gt 0 ] || { sed -n '2,5s/^# \{0,1\}//p' "${BASH_SOURCE[0]}" >&2; exit 2; }

measure() ( # SUBJECT
  . "$1" && title=$(name) && folder=$(mktemp -d) || exit 1
  DIR=$folder/data
  trap 'stop >&2; rm -rf "$folder" 2>/dev/null || { sleep 1; rm -rf "$folder"; }' EXIT
  trap 'exit 130' INT TERM
  start >&2 && java -XX:+UseSerialGC -Dlog4j2.level=off -cp "$here/../kafka/libs/*" "$races/Transactions.java" \
    "$(bootstrap)" "$nodes" "${WARMUP:-40}" "${RUN:-8}" ${PRODUCERS:-1 8} | while read -r figures; do echo "| $title | $figures |"; done
)

echo '| subject | producers | transactions/s | commit p50 / p99, ms | whole transaction p50 / p99, ms |'
echo '|---|---:|---:|---:|---:|'
for subject; do measure "$subject" || { echo "transactions.sh: $subject has failed" >&2; exit 1; }; done
