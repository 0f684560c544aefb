"""Compiles the kernels into one library when the package is built. Not installed.

    kernels/*.py ─ translating → LLVM IR ─ generating → objects ─ linking, with call.c → library

`trimming` makes Numba translate faster, and `cache` keeps objects between builds.
`hook` is what pip and other installers call; `python -m building` does it by hand.
On Linux, a cross compiler in `CC` chooses the processor; `.ci/arm` builds that way.
"""
