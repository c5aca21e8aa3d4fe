#!/usr/bin/env bash
# How soon a group with the consumer protocol is stable, and how fast a share group reads, with Apache Kafka's Java client. From the root:
#   Loadtests/races/consumers.sh ../shared/peers/race/peers-kafka-1.sh Loadtests/races/broker.sh
# Needs Java. PEERS: the folder of the race tool. PORT: the first of 100 free ports (24100).
# ROUNDS: the rounds after one to warm up (3). RECORDS: how many the share group reads in each (2000000).
. "$(dirname "$(readlink -f "$0")")/java-load.sh"

echo '| subject | figure | rounds |'
echo '|---|---|---:|'
for subject; do measure "$subject" Consumers.java "${ROUNDS:-3}" "${RECORDS:-2000000}" || { echo "consumers.sh: $subject has failed" >&2; exit 1; }; done
