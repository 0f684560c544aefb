"""The compiled inner loops: arrays in, arrays out, one explicit signature each.

Nothing here knows the rest of the package. Building the package compiles every kernel into one
library (`building/`); importing a module of kernels binds its functions to that library's.
"""


class KernelsError(ImportError):
    """Kernels cannot run as they are installed, or as SPANPROOF_KERNELS asks."""
