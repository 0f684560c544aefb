"""Keeps a worker from changing anything outside its private folder, also from C.

`inheritance` takes away what a fork could still reach. `confining` makes the kernel hold each
system call that could reach something new, and `supervising` decides on those calls.
`datagrams` are dropped instead of refused, and `waiting` finds out who expects an answer to one.
`trial` finds out beforehand whether the system allows all this.
None of it needs a privilege. It guards against accidents, not against hostile code.
"""
