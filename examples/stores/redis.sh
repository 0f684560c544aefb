#!/bin/sh
# Start a Redis server and a replica of it on this machine, test each of them, and
# stop them. Needs Debian's package redis-server and spanproof's extra `stores`.
#
#   examples/stores/redis.sh [options of spanproof workload]
set -eu
spanproof=${SPANPROOF:-$(command -v spanproof || echo "$(dirname "$0")/../../.venv/bin/spanproof")}
port=${PORT:-63799}
command -v "$spanproof" >/dev/null || { echo "no spanproof: see README.md" >&2; exit 2; }
command -v redis-server >/dev/null || { echo "no redis-server: apt-get install redis-server" >&2; exit 2; }

folder=$(mktemp -d)
pids=""
stop() {
  for pid in $pids; do
    kill "$pid" 2>/dev/null && wait "$pid" || true
  done
  rm -rf "$folder"
}
trap stop EXIT
trap 'exit 130' INT TERM

serve() { # PORT [options]
  at=$1
  shift
  redis-server --port "$at" --bind 127.0.0.1 --dir "$folder" --save "" "$@" >"$folder/$at.log" &
  pids="$pids $!"
  until redis-cli -p "$at" ping >/dev/null 2>&1; do sleep 0.1; done
}
serve "$port"
serve $((port + 1)) --replicaof 127.0.0.1 "$port"
until redis-cli -p $((port + 1)) info replication | grep -q master_link_status:up; do sleep 0.1; done

url=redis://127.0.0.1:$port/0
echo "== one server"
"$spanproof" workload redis --url "$url" "$@"
printf '\n== writes to it, reads from its replica, which is cut off\n'
# It catches up, and then follows no more: a short run could fall between cuts that come and go.
printf 'publish spanproof cut\nwait 1 0\n' | redis-cli -p "$port" >/dev/null
redis-cli -p $((port + 1)) replicaof no one >/dev/null
status=0
"$spanproof" workload redis --url "$url" --replica "redis://127.0.0.1:$((port + 1))/0" "$@" || status=$?
[ "$status" = 1 ] || { echo "expected to see an old value" >&2; exit 1; }
