"""What a worker changes in the program's libraries.

A module's `HOOKS` are called with a library's module and the gate, now or after its import. Its
`detach` makes the existing objects forget their connections, without closing them.
"""
