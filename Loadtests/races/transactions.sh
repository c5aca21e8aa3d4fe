#!/usr/bin/env bash
# Transactions per second and their latency, with Apache Kafka's Java client. Measures subjects of the race in turn. From the root:
#   Loadtests/races/transactions.sh ../shared/peers/race/peers-kafka-3.sh Loadtests/races/brokers-3.sh
# Needs Java. PEERS: the folder of the race tool. PORT: the first of 100 free ports (24100). PRODUCERS: the numbers of producers ("1 8").
# WARMUP: seconds before the first measurement (40). RUN: seconds of each measurement (8).
. "$(dirname "$(readlink -f "$0")")/java-load.sh"

echo '| subject | producers | transactions/s | commit p50 / p99, ms | whole transaction p50 / p99, ms |'
echo '|---|---:|---:|---:|---:|'
for subject; do
  # shellcheck disable=SC2086
  measure "$subject" Transactions.java "${WARMUP:-40}" "${RUN:-8}" ${PRODUCERS:-1 8} || { echo "transactions.sh: $subject has failed" >&2; exit 1; }
done
