# Sourced by the races that run a Java program against each subject in turn. The first five lines of such a race are its help.
set -uo pipefail
races=$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")
# shellcheck disable=SC2034 # Subjects use it.
here=${PEERS:-$races/../../../shared/peers/race}
PORT=${PORT:-24100}
[ $# -gt 0 ] || { sed -n '2,5s/^# \{0,1\}//p' "$0" >&2; exit 2; }

# The program gets the bootstrap servers and the number of brokers before its own arguments, and prints the cells of table rows.
measure() ( # SUBJECT PROGRAM ARGUMENT...
  . "$1" && title=$(name) && folder=$(mktemp -d) || exit 1
  DIR=$folder/data
  trap 'stop >&2; rm -rf "$folder" 2>/dev/null || { sleep 1; rm -rf "$folder"; }' EXIT
  trap 'exit 130' INT TERM
  start >&2 && java -XX:+UseSerialGC -Dlog4j2.level=off -cp "$here/../kafka/libs/*" "$races/$2" "$(bootstrap)" "${nodes:-1}" "${@:3}" | while read -r figures; do echo "| $title | $figures |"; done
)
