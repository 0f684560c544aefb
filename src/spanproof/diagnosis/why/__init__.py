"""Compares two periods of telemetry: what changed, and where did it begin?

`scene` prepares the spans, and `telemetry`, `moment` and `groups` divide them. Each of `timing`,
`failures`, `behaviour`, `resources` and `findings` tests what a place does itself, and returns
`Change`s. `comparison` runs them, `blame` ranks the changes, and `summary` builds the result.
"""
