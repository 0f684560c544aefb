#!/usr/bin/env bash
# Runs spanproof once, writes the job summary and the outputs, and ends with spanproof's status.
set -euo pipefail
# shellcheck source=action/common.sh
source "$GITHUB_ACTION_PATH/action/common.sh"

command=${SPANPROOF_ACTION_COMMAND:-}
probe=${SPANPROOF_ACTION_PROBE:-false}
paths=${SPANPROOF_ACTION_PATHS:-}
before=${SPANPROOF_ACTION_BEFORE:-}
reports=$(mktemp -d "$home/reports.XXXXXX")
sarif=$reports/spanproof.sarif
summary=$reports/summary.md
advice=

# These are for the job's own Python, so only the command gets them.
for_command=(${PYTHONHOME+"PYTHONHOME=$PYTHONHOME"})
python_path=${PYTHONPATH-} has_python_path=${PYTHONPATH+yes}
unset PYTHONHOME PYTHONPATH

compare_counts() {
  if [ -n "$command" ] || [ -z "$paths" ]; then
    echo "spanproof: the input before needs the input paths, and no command"
    return 2
  fi
  local word options=()
  split_words args "${SPANPROOF_ACTION_ARGS:-}" || return
  options+=(${words[@]+"${words[@]}"})
  split_words before "$before" || return
  for word in ${words[@]+"${words[@]}"}; do options+=("--before=$word"); done
  split_words paths "$paths" || return
  for word in ${words[@]+"${words[@]}"}; do options+=("--during=$word"); done
  local status=0
  "$bin/spanproof" why --counts ${options[@]+"${options[@]}"} --format markdown -o "$summary" ||
    status=$?
  [ ! -s "$summary" ] || cat "$summary"
  return "$status"
}

read_probe() {
  case $probe in
    true | True | TRUE) probe=true ;;
    false | False | FALSE) probe=false ;;
    *)
      echo "spanproof: the input probe must be true or false, not '$probe'"
      return 2
      ;;
  esac
  if [ "$probe" = true ] && { [ -z "$command" ] || [ -n "$paths$before" ]; }; then
    echo "spanproof: the input probe needs the input command, and neither paths nor before"
    return 2
  fi
}

# Most Node projects need none, and a job in Python may not even have npm.
needs_node_packages() {
  [ -f package.json ] && "$bin/python" -I -c '
import pathlib, sys
from spanproof.serve.dev.node import list_unhooked
sys.exit(not list_unhooked(pathlib.Path.cwd()))
'
}

# Whether the server ran, and stored no span.
has_no_spans() {
  [ -f "$home/telemetry/FORMAT" ] && "$bin/python" -I -c '
import sys
from spanproof.formats.store.reader import StoreReader
sys.exit(StoreReader(sys.argv[1]).count_spans(0) > 0)
' "$home/telemetry"
}

# check_command OPTION…
# shellcheck disable=SC2016 # the single quotes hold a script and Markdown
check_command() {
  local mode=(serve) shell=(bash -e -o pipefail -c "$command") status=0
  local hint='To trace Python or Node without an SDK, set the input `probe: true`.'
  if [ "$probe" = true ]; then
    mode=(dev)
    if needs_node_packages; then mode+=(--install); fi
    hint='The command must run Python or Node outside a container, and make a request or a query.'
    hint+=' It may add to `PYTHONPATH` and `NODE_OPTIONS`, but must not replace them.'
    # `dev` puts the probe into PYTHONPATH, so the job's own entries are appended after that.
    shell=(bash -c 'PYTHONPATH+=${1:+:$1}; exec "${@:2}"' bash "$python_path" "${shell[@]}")
  elif [ -n "$has_python_path" ]; then
    for_command+=("PYTHONPATH=$python_path")
  fi
  rm -rf "$home/telemetry" # always this path, since GitHub knows an alert by its file too
  "$bin/spanproof" "${mode[@]}" --data "$home/telemetry" "$@" -- \
    env ${for_command[@]+"${for_command[@]}"} "${shell[@]}" || status=$?
  if [ "$status" != 0 ] && has_no_spans; then advice="No span arrived. $hint"; fi
  return "$status"
}

run_spanproof() {
  read_probe || return
  if [ -n "$before" ]; then
    compare_counts
    return
  fi
  split_words args "${SPANPROOF_ACTION_ARGS:-}" || return
  local options=(
    --also "markdown=$summary" --also "sarif=$sarif" --source-root "$GITHUB_WORKSPACE"
    ${words[@]+"${words[@]}"}
  )
  if [ -n "$command" ] && [ -z "$paths" ]; then
    check_command "${options[@]}"
  elif [ -z "$command" ] && [ -n "$paths" ]; then
    split_words paths "$paths" || return
    "$bin/spanproof" check "${options[@]}" -- ${words[@]+"${words[@]}"}
  else
    echo "spanproof: give exactly one of the inputs command and paths"
    return 2
  fi
}

# A span's name may look like a workflow command. The runner obeys none until it sees this token,
# and one stream keeps all lines before it.
# https://docs.github.com/en/actions/writing-workflows/choosing-what-your-workflow-does/workflow-commands-for-github-actions#stopping-and-starting-workflow-commands
resume_token=$("$bin/python" -I -c 'import secrets; print(secrets.token_hex())')
echo "::stop-commands::$resume_token"
trap 'printf "\n::%s::\n" "$resume_token"' EXIT
status=0
run_spanproof 2>&1 || status=$?

if [ -s "$sarif" ]; then
  read -r verdict verdict_status < <("$bin/python" -I -c '
import json, sys
with open(sys.argv[1], "rb") as file:
    status = json.load(file)["runs"][0]["invocations"][0]["exitCode"]
print({0: "passed", 1: "failed", 3: "unknown"}[status], status)
' "$sarif")
  if [ "$status" != "$verdict_status" ]; then
    report=$(cat "$summary")
    printf '**The run ended with status %s.** The log of this step says why.\n\n%s\n' \
      "$status" "$report" >"$summary"
  fi
elif [ -n "$before" ] && [ -s "$summary" ]; then
  case $status in 0) verdict=passed ;; 1) verdict=failed ;; 3) verdict=unknown ;; *) verdict=error ;; esac
  sarif=
else
  verdict=error sarif=
  [ "$status" != 0 ] || status=2 # nothing was checked, which is no pass
  printf '## spanproof: no report\n\nThe run ended with status %s. The log of this step says why.\n' \
    "$status" >"$summary"
fi
[ -z "$advice" ] || printf '\n%s\n' "$advice" | tee -a "$summary"
{ echo && cat "$summary"; } >>"$GITHUB_STEP_SUMMARY"
printf '%s\n' "verdict=$verdict" "exit-status=$status" "sarif=$sarif" "summary=$summary" >>"$GITHUB_OUTPUT"
exit "$status"
