"""Compares two periods of telemetry: what changed, and where did it begin?

`scene` prepares the spans, and `telemetry`, `moment` and `groups` divide them. Each of `timing`,
`backlogs`, `failures`, `statuses`, `behaviour`, `resources` and `findings` tests what a place does
itself, and returns `Change`s. `locks`, `systems`, `caches`, `holders`, `storms` and `surges` look
between requests for what explains those. `comparison` runs them, `blame` ranks the changes, and
`summary` builds the result. `gate` compares only the counts of `routes`.

A *place* is where a change can be: a service, an instance, an operation, or a link between two.
Arrays are *by row* of the spans, *by trace*, or aligned with a list of rows, and −1 means none. In
a test, `k0` of `n0` are bad in the first period, and `k1` of `n1` in the second. Its *surprise* is
−log₁₀ p. Adding `SURPRISE_MIN - split.surprise_min(n)` corrects that for being one of n tests.
"""
