"""Compares two periods of telemetry: what changed, and where did it begin?

`scene` prepares the spans, and `periods` and `moment` divide them. Each of `timing`, `failures`,
`behaviour`, `resources` and `findings` tests what a place does itself, and returns `Change`s.
`blame` ranks them by harm. `comparison` runs these steps. The method is in docs/why.md.
"""
