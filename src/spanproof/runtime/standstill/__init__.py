"""What each thread and task of a program is at, once it has stopped moving.

Nothing here costs a program that moves more than a glance every now and then. `parties` lists
threads and tasks, `frames` reads their stacks, `waits` and `futures` say what a stack waits for
and who could end that, `movement` tells who has stopped, `snapshot` has the events to write, and
`onlooker` decides when.
"""
