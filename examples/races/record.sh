#!/bin/sh
# Records the proof that `./run demo race` shows outside Linux. Needs Linux, and the activated .venv.
#
#   examples/races/record.sh [FILE]     (default: examples/races/recorded/pay.jsonl)
set -eu
to=$(realpath "${1:-$(dirname "$0")/recorded/pay.jsonl}")
cd -P "$(dirname "$0")/../.."
new=$(mktemp -d)
trap 'rm -rf "$new"' EXIT
trap 'exit 130' INT TERM

export OTEL_SERVICE_NAME=bookings # else it is named after the clone's folder
spanproof dev --races --quiet --fail-on never --data "$new/store" -- python examples/races/pay.py
spanproof convert --quiet "$new/store" "$new/pay.jsonl"
sed "s|$PWD/||g" "$new/pay.jsonl" >"$to" # so that its paths suit any clone
