#!/usr/bin/env bash
# Three nodes of a store under load, kill -9 and partitions; then their clients' history is judged.
#
#   torture.sh [-n FAULTS] [-s SEED] [-d DIR] [-p] [-t] [-- PROTOCOL [OPTION…]]
#
#   -n  how many faults (100)    -d  a new directory for data, logs and the history (torture)
#   -s  chooses the faults (1)   -p  cut links in a proxy, even where namespaces are allowed
#   -t  let the nodes write traces, DIR/node-N.otlp
#
# A store with stale reads: torture.sh -n 10 -- raft --mutant local-reads
# Exit status: 0 passed, 1 failed, 2 usage, 3 unknown.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
n_faults=100 seed=1 dir=torture proxy='' traced=''
usage() { sed -n '2,11s/^# \{0,1\}//p' "$0"; }
while getopts n:s:d:pth option; do
  case $option in
    n) n_faults=$OPTARG ;; s) seed=$OPTARG ;; d) dir=$OPTARG ;; p) proxy=yes ;; t) traced=yes ;;
    h) usage && exit ;; *) usage >&2 && exit 2 ;;
  esac
done
shift $((OPTIND - 1))
[ $# -gt 0 ] || set -- raft
store=("$@")
refuse() { echo "torture.sh: $*" >&2 && exit 2; }
[[ $n_faults,$seed =~ ^[1-9][0-9]*,[0-9]+$ ]] || refuse "-n takes a number from 1, and -s one from 0"
spanproof=$(command -v spanproof) || refuse "spanproof is not on the PATH"
python=$(dirname "$spanproof")/python
[ -x "$python" ] || python=python3
"$spanproof" node "${store[@]}" --maelstrom </dev/null # refuses a wrong protocol or option
mkdir -- "$dir" 2>/dev/null || refuse "cannot make the directory $dir; name a new one with -d"
RANDOM=$seed
net=spanproof-$$ pids=() helpers=() peers=() clients=''

finish() {
  kill -9 "${pids[@]}" "${helpers[@]}" 2>/dev/null || true
  wait 2>/dev/null
  [ -n "$proxy" ] || for n in 0 1 2 3; do ip netns del "$net-$n" 2>/dev/null || true; done
}
trap finish EXIT
trap 'exit 130' INT TERM

# -- the network: a namespace for each node, and number 0 for the bridge and the clients

namespaces() {
  ip netns add "$net-0" && ip -n "$net-0" link add hub type bridge &&
    ip -n "$net-0" address add 10.0.0.254/24 dev hub && ip -n "$net-0" link set hub up || return
  for n in 1 2 3; do
    ip netns add "$net-$n" &&
      ip -n "$net-0" link add "port$n" type veth peer name eth0 netns "$net-$n" &&
      ip -n "$net-0" link set "port$n" master hub up &&
      ip -n "$net-$n" address add "10.0.0.$n/24" dev eth0 && ip -n "$net-$n" link set eth0 up || return
  done
  ip netns exec "$net-1" true
}

if [ -z "$proxy" ] && namespaces 2>/dev/null; then
  network="network namespaces"
  clients=10.0.0.1:7101,10.0.0.2:7101,10.0.0.3:7101
  peers=('' "$clients" "$clients" "$clients")
else
  for n in 0 1 2 3; do ip netns del "$net-$n" 2>/dev/null || true; done
  network="a cutting proxy" proxy=yes
  mkfifo "$dir/links" "$dir/ports"
  "$python" "$here/links.py" <"$dir/links" >"$dir/ports" &
  helpers+=($!)
  exec 3>"$dir/links" 4<"$dir/ports"
  read -r clients 'peers[1]' 'peers[2]' 'peers[3]' <&4
  rm "$dir/links" "$dir/ports"
fi

within() { # NUMBER COMMAND…: takes the place of the subshell that calls it
  if [ -n "$proxy" ]; then exec "${@:2}"; else exec ip netns exec "$net-$1" "${@:2}"; fi
}

cut() {
  if [ -n "$proxy" ]; then echo "cut $1 $2" >&3; else
    ip -n "$net-$1" route replace blackhole "10.0.0.$2"
    ip -n "$net-$2" route replace blackhole "10.0.0.$1"
  fi
}

heal() {
  if [ -n "$proxy" ]; then echo heal >&3; else
    for n in 1 2 3; do ip -n "$net-$n" route flush type blackhole; done
  fi
}

# -- the nodes

start() {
  within "$1" "$spanproof" node "${store[@]}" --id "$1" --peers "${peers[$1]}" \
    --data "$dir/data-$1" ${traced:+--traces "$dir/node-$1.otlp"} 2>>"$dir/node-$1.log" &
  pids[$1]=$!
}

expect_alive() {
  for n in 1 2 3; do
    kill -0 "${pids[n]}" 2>/dev/null && continue
    echo "failed: node $n ended by itself: $(tail -n 2 "$dir/node-$n.log")"
    exit 1
  done
}

ask() { (within 0 "$spanproof" kv "$@") 2>/dev/null; }

recovered() { # every node answers a read: 0, or 1 for "no such key"
  for node in ${clients//,/ }; do
    for _ in $(seq 30); do
      expect_alive
      ask "$node" read probe --timeout 1 >/dev/null || [ $? = 1 ] && continue 2
    done
    echo "failed: $node answers nothing, 30 s after the last fault"
    exit 1
  done
}

for n in 1 2 3; do start $n; done
recovered
within 0 "$python" "$here/load.py" "$clients" "$dir" >"$dir/load.txt" &
load=$!
helpers+=("$load")

n_kills=0 n_partitions=0
for ((nth = 1; nth <= n_faults; nth++)); do
  [ ! -t 2 ] || printf '\rfault %d of %d ' "$nth" "$n_faults" >&2
  sleep "0.$((1 + RANDOM % 3))"
  a=$((1 + RANDOM % 3)) kind=$((RANDOM % 8))
  if ((RANDOM % 2)) && [[ $(ask "$clients" status) =~ \"leader\":\ ([123]) ]]; then
    a=${BASH_REMATCH[1]}
  fi
  b=$((a % 3 + 1)) c=$(((a + 1) % 3 + 1)) victims=''
  case $kind in
    0 | 1) victims=$a ;;
    2) victims="$a $b" ;;
    3) victims="1 2 3" ;;
    4 | 5) cut "$a" $b && cut "$a" $c ;;
    6) cut "$a" $b ;;
    7) cut 1 2 && cut 1 3 && cut 2 3 ;;
  esac
  if [ -n "$victims" ]; then n_kills=$((n_kills + 1)); else n_partitions=$((n_partitions + 1)); fi
  expect_alive
  for n in $victims; do kill -9 "${pids[n]}"; done
  for n in $victims; do wait "${pids[n]}" || true; done 2>/dev/null
  sleep "0.$((2 + RANDOM % 7))"
  for n in $victims; do start "$n"; done
  heal
  ((nth < n_faults && RANDOM % 4 == 0)) || recovered # now and then the next fault does not wait
done
[ ! -t 2 ] || printf '\r%30s\r' '' >&2

# -- the verdicts

judge() { "$spanproof" consistency "$1" --object cas-register --initial nil --levels linearizable; }

until [ -e "$dir/history.jsonl" ] || ! kill -0 "$load"; do sleep 0.1; done # its clients have begun
kill -TERM "$load"
status=0 lost=0 planted=0
wait "$load" || lost=$?
judge "$dir/history.jsonl" >"$dir/verdict.txt" || status=$?
judge "$dir/planted.jsonl" >"$dir/planted.txt" || planted=$?
if [ $status = 1 ] || [ $lost = 1 ]; then status=1 word=failed
elif [ $status$lost$planted = 001 ]; then word=passed
else status=3 word=unknown; fi
echo "$word: ${store[*]}, partitioned by $network"
echo "  $(head -n 1 "$dir/verdict.txt"); the evidence is in $dir/verdict.txt"
echo "  faults: $n_kills × kill -9, $n_partitions × partition"
sed 's/^/  /' "$dir/load.txt"
echo "  with one stale read planted: $(head -n 1 "$dir/planted.txt")"
exit $status
