"""Compares two periods of telemetry: what changed, and where did it begin?

`scene` prepares the spans, and `telemetry` and `moment` divide them. Each of `timing`, `failures`,
`behaviour`, `resources` and `findings` tests what a place does itself, and returns `Change`s.
`comparison` runs them, `blame` ranks the changes by harm, and `summary` builds the result.
"""
