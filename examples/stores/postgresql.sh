#!/bin/sh
# Start a PostgreSQL server of its own on this machine, judge it at each of its isolation levels,
# stop it. Needs Debian's package postgresql (or initdb on the PATH) and spanproof's extra `stores`.
#
#   examples/stores/postgresql.sh [options of spanproof workload]
set -eu
spanproof=${SPANPROOF:-$(command -v spanproof || echo "$(dirname "$0")/../../.venv/bin/spanproof")}
port=${PORT:-54329}
PATH=$PATH:$(ls -d /usr/lib/postgresql/*/bin 2>/dev/null | tail -n 1)
command -v "$spanproof" >/dev/null || { echo "no spanproof: see README.md" >&2; exit 2; }
command -v initdb >/dev/null || { echo "no initdb: apt-get install postgresql" >&2; exit 2; }

folder=$(mktemp -d)
as=""
if [ "$(id -u)" = 0 ]; then # a server of PostgreSQL refuses to run as root
  chown postgres "$folder"
  as="setpriv --reuid=postgres --regid=postgres --clear-groups"
fi
stop() {
  $as pg_ctl --pgdata="$folder/data" --mode=immediate --silent stop || true
  rm -rf "$folder"
}
trap stop EXIT
trap 'exit 130' INT TERM

cd "$folder"
$as initdb --pgdata="$folder/data" --username=spanproof --auth=trust >"$folder/initdb.log"
$as pg_ctl --pgdata="$folder/data" --log="$folder/server.log" --silent --wait \
  --options="-c listen_addresses=127.0.0.1 -c fsync=off -c unix_socket_directories=$folder -p $port" start
cd - >/dev/null

url=postgresql://spanproof@127.0.0.1:$port/postgres
worst=0
for isolation in read-committed repeatable-read serializable; do
  for how in --interleaved --object=list-append; do
    printf '\n== %s, %s\n' "$isolation" "${how#--}"
    status=0
    "$spanproof" workload postgresql --url "$url" --isolation "$isolation" "$how" "$@" || status=$?
    [ "$status" -le "$worst" ] || worst=$status
  done
done
exit "$worst"
