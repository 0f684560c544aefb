# https://docs.github.com/en/actions/creating-actions/metadata-syntax-for-github-actions
# Inputs reach the scripts only as environment variables, so no input becomes part of a script.
name: spanproof
description: Check the OpenTelemetry traces of a command or of files, and write a job summary and SARIF.
branding:
  icon: check-circle
  color: blue

inputs:
  command:
    description: A Bash command whose traces are checked, as by `spanproof serve -- COMMAND`.
  probe:
    description: With `true`, the command runs under `spanproof dev`, which traces Python and Node without an SDK. If package.json has a library that needs OpenTelemetry's packages, they are installed outside the project.
    default: "false"
  paths:
    description: Instead of a command, the files, folders, globs, URLs or backends (`jaeger=URL`) for `spanproof check`, quoted as in a shell.
  before:
    description: The traces of the base branch. With them, `paths` are compared by `spanproof why --counts` instead of checked, and the step fails only if a route makes more queries or calls.
  args:
    description: More options, such as `--baseline known.json`, quoted as in a shell.
  working-directory:
    description: Where the command runs, and where paths and settings are looked for.
    default: .
  requirements:
    description: More arguments for `pip install`, such as a package with checks of your own.
  python-version:
    description: The Python that runs spanproof. The job's own Python is not changed.
    default: "3.12"

outputs:
  verdict:
    description: passed, failed or unknown; error if there is no report.
    value: ${{ steps.check.outputs.verdict }}
  exit-status:
    description: That of the command if it failed, and otherwise that of the check.
    value: ${{ steps.check.outputs.exit-status }}
  sarif:
    description: The path of the SARIF file; empty if there is no report, or with `before`.
    value: ${{ steps.check.outputs.sarif }}
  summary:
    description: The path of the summary in Markdown, which fits into a comment.
    value: ${{ steps.check.outputs.summary }}

runs:
  using: composite
  steps:
    - id: python
      uses: actions/setup-python@v6
      with:
        python-version: ${{ inputs.python-version }}
        update-environment: false
    - id: install
      name: Install spanproof
      shell: bash
      working-directory: ${{ inputs.working-directory }}
      env:
        SPANPROOF_ACTION_PYTHON: ${{ steps.python.outputs.python-path }}
        SPANPROOF_ACTION_REQUIREMENTS: ${{ inputs.requirements }}
      run: bash "$GITHUB_ACTION_PATH/action/install.sh"
    - id: check
      name: Check the traces
      shell: bash
      working-directory: ${{ inputs.working-directory }}
      env:
        SPANPROOF_ACTION_COMMAND: ${{ inputs.command }}
        SPANPROOF_ACTION_PROBE: ${{ inputs.probe }}
        SPANPROOF_ACTION_PATHS: ${{ inputs.paths }}
        SPANPROOF_ACTION_BEFORE: ${{ inputs.before }}
        SPANPROOF_ACTION_ARGS: ${{ inputs.args }}
      run: exec bash "$GITHUB_ACTION_PATH/action/check.sh"
