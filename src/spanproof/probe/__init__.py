"""The probe of `spanproof dev`: it traces the requests and calls of an unchanged Python program.

It runs in the program's own environment, where it has the name `_spanproof_probe`. So it uses only
the standard library of Python 3.9, and only relative imports. A process that imports no library
with a hook loads just this module, `libraries`, `import_hooks`, `spool` and `system`.

The program must behave as it does without the probe. So every hook keeps these rules:

1. It runs no code of the program or its libraries, and stores nothing on their objects (`objects`).
2. It reads an object only on the thread that is using it. Our one thread reads none (`sampler`).
3. It records facts, and judges nothing.
4. What it cannot record is reported, and makes the verdict unknown (`spool`, `guard`).

docs/reference/probe.md lists the exceptions. tests/probe/test_unchanged.py tests the first two.
"""
