#!/usr/bin/env bash
# How much a mirror copies from one cluster of Apache Kafka to another for each second of processor time: MirrorMaker 2, then Federation, between the same two brokers.
#   Loadtests/races/mirror-kafka.sh
# Each first copies a backlog to warm up. Then it is frozen while a second backlog is written, which is measured. Federation's figure is that of both regions' processes, with
# their gateways and control nodes. Needs Java, and the built programs. Takes about 3 minutes.
# PEERS: the folder of the race tool. PORT: the first of 80 free ports (24100). GIGABYTES: of each backlog (0.5). LOAD: further options of `kload produce`.
set -uo pipefail
export LC_ALL=C
root=$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/../..
peers=${PEERS:-$root/../shared/peers/race}
kafka=$peers/../kafka/bin kload=$peers/kload
PORT=${PORT:-24100} gigabytes=${GIGABYTES:-0.5}
a=127.0.0.1:$PORT b=127.0.0.1:$((PORT + 50)) eu=$((PORT + 60)) us=$((PORT + 70))
dir=$(mktemp -d) mirror=''
unset KAFKA_OPTS KAFKA_HEAP_OPTS # These could switch off Java's optimizing compiler.

die() { echo "mirror-kafka.sh: $*" >&2; tail -n 5 "$dir"/*.log >&2; exit 1; }
end() { for pid in $mirror; do kill -9 "$pid" && wait "$pid"; done 2>/dev/null; mirror=''; }
trap 'end; for side in a b; do [ ! -d "$dir/$side" ] || "$kafka/cluster" down "$dir/$side"; done; rm -rf "$dir"' EXIT
trap 'exit 130' INT TERM

seconds() { for pid; do sed 's/.*) //' "/proc/$pid/stat"; done | awk -v hz="$(getconf CLK_TCK)" '{ ticks += $12 + $13 } END { print ticks / hz }'; }
write() { # TOPIC
  "$kload" produce --bootstrap "$a" --topic "$1" --create --partitions 4 --gigabytes "$gigabytes" --warmup 0 --seconds 600 --json "$dir/written.json" ${LOAD:-} >"$dir/write.log" 2>&1 ||
    die "the records cannot be written"
  records=$((records + $("$kload" get "$dir/written.json" records_with_warmup)))
}
copied() { "$kload" watch --bootstrap "$b" --topic "$1" --records "$records" --every 100ms >"$dir/watch.log" 2>&1 || die "the records do not arrive"; }

start_mirrormaker() { # TOPIC
  cat > "$dir/mirror.properties" <<P
clusters = a, b
a.bootstrap.servers = $a
b.bootstrap.servers = $b
a->b.enabled = true
a->b.topics = $1
b->a.emit.heartbeats.enabled = false
tasks.max = 4
$(printf '%s.replication.factor = 1\n' {checkpoints,heartbeats,offset-syncs}.topic {offset,status,config}.storage)
replication.factor = 1
P
  "$kafka/connect-mirror-maker.sh" "$dir/mirror.properties" >"$dir/mirror.log" 2>&1 </dev/null &
  mirror=$!
}
region() { # NAME FIRST-PORT BROKER
  cat > "$dir/$1.yaml" <<Y
region: $1
data: $dir/$1
roles: [gateway, control, link, http]
cluster: { bootstrap: ["$3"] }
control-nodes: { us: "127.0.0.1:$((us + 2))", eu: "127.0.0.1:$((eu + 2))" }
gateway: { listeners: { clients: { bind: "127.0.0.1:$2" } } }
http: { listeners: { http: { bind: "127.0.0.1:$(($2 + 1))" } } }
control: { listeners: { peers: { bind: "127.0.0.1:$(($2 + 2))" }, api: { bind: "127.0.0.1:$(($2 + 3))" } } }
link: { listeners: { link: { bind: "127.0.0.1:$(($2 + 5))" } } }
Y
  dotnet "$root/artifacts/bin/Federation.Standalone/release/Federation.Standalone.dll" run --config "$dir/$1.yaml" >"$dir/$1.log" 2>&1 </dev/null &
  mirror="$mirror $!"
}
start_federation() { # TOPIC
  region us "$us" "$b"
  region eu "$eu" "$a"
  for port in $((us + 1)) $((eu + 1)); do
    curl -fs --max-time 5 --retry 120 --retry-delay 1 --retry-all-errors "http://127.0.0.1:$port/health/ready" >/dev/null || die "a region is not ready"
  done
  dotnet "$root/artifacts/bin/Federation.Cli/release/Federation.Cli.dll" topic create "${1#demo.}" --adopt --home eu --mirror us --url "http://127.0.0.1:$((us + 1))" >"$dir/topic.log" 2>&1
  case $? in 0 | 8) ;; *) die "the topic cannot be adopted" ;; esac
}

measure() { # NAME SUBJECT TOPIC TOPIC-IN-B
  local own brokers began
  records=0
  write "$3"
  "start_$2" "$3"
  copied "$4"
  kill -STOP $mirror
  write "$3"
  own=$(seconds $mirror) brokers=$(seconds $(cat "$dir"/{a,b}/1.pid)) began=$EPOCHREALTIME
  kill -CONT $mirror
  copied "$4"
  echo "$own $(seconds $mirror) $brokers $(seconds $(cat "$dir"/{a,b}/1.pid)) $began $EPOCHREALTIME" | awk -v name="$1" -v mb="${gigabytes}e3" \
    '{ printf "| %s | %.0f | %.0f | %.0f |\n", name, mb / ($2 - $1), mb / ($2 - $1 + $4 - $3), mb / ($6 - $5) }'
  end
}

"$kafka/cluster" up "$dir/a" --port "$PORT" >/dev/null & first=$!
"$kafka/cluster" up "$dir/b" --port $((PORT + 50)) >/dev/null && wait "$first" || die "Apache Kafka does not start"
echo '| mirror | MB per second of its processor time | the same, with both brokers | MB/s |'
echo '|---|---:|---:|---:|'
measure "MirrorMaker 2" mirrormaker backlog a.backlog
measure Federation federation demo.backlog demo.backlog
