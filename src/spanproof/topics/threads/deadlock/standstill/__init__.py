"""Why a program hangs, from what `record` saw of it while it stood still.

`parties` reads what each thread and task was at, `past` adds what happened to the things that
they wait for, `roots` follows the waits to those that hold up the rest, `causes` names the kind
and what to do, `sentences` has the words, and `answer` chooses the findings.
"""
