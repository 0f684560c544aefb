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
    from building import library
    from spanproof.kernels._library import PATH

    parser = argparse.ArgumentParser(prog="python -m building", description=__doc__)
    parser.add_argument("--portable", action="store_true", help="no effect: every build is")
    parser.add_argument(
        "--all-avx2", action="store_true", help="every kernel in both variants, to compare them"
    )
    parser.add_argument(
        "--into", type=Path, metavar="FOLDER", help="build there, and leave the checkout as it is"
    )
    args = parser.parse_args()
    if sys.byteorder != "little" or sys.maxsize < 2**32:
        parser.error("spanproof needs a 64-bit little-endian machine")
    if args.into:
        args.into.mkdir(parents=True, exist_ok=True)
    library.build(args.into / PATH.name if args.into else PATH, all_avx2=args.all_avx2)
    if not args.into:  # as pip does for a wheel: whoever runs it may be unable to write byte code
        compileall.compile_dir(ROOT / "src", quiet=1, workers=0)


if __name__ == "__main__":
    try:
        main()
    except KeyboardInterrupt:
        sys.exit(130)
