"""`python -m building`: bring the library of this checkout up to date with its kernels."""

from __future__ import annotations

import argparse
import compileall
import sys
from pathlib import Path

ROOT = Path(__file__).parents[1]


def main() -> None:
    """Build what the command line asks for."""
    sys.path.insert(0, str(ROOT / "src"))  # of this checkout, whatever is installed
    from building import generating, library
    from spanproof.kernels._library import PATH

    parser = argparse.ArgumentParser(prog="python -m building", description=__doc__)
    parser.add_argument(
        "--portable",
        action="store_true",
        help="for every processor of this platform, as in a wheel (default: for this one)",
    )
    parser.add_argument(
        "--into", type=Path, metavar="FOLDER", help="build there, and leave the checkout as it is"
    )
    args = parser.parse_args()
    if sys.byteorder != "little" or sys.maxsize < 2**32:
        parser.error("spanproof needs a 64-bit little-endian machine")
    library.build(
        args.into / PATH.name if args.into else PATH,
        generating.variants(portable=args.portable),
        cache=(args.into or ROOT / "build") / "objects",
    )
    if not args.into:  # as pip does for a wheel: whoever runs it may be unable to write byte code
        compileall.compile_dir(ROOT / "src", quiet=1)


if __name__ == "__main__":
    try:
        main()
    except KeyboardInterrupt:
        sys.exit(130)
