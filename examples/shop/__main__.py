"""Run a small shop on loopback for some seconds, and record its traces, metrics and logs."""

import argparse
import gzip
import json
import re
import secrets
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from examples.shop.faults import FAULTS
from examples.shop.options import parser
from examples.shop.services import database

IS_WINDOWS = sys.platform == "win32"


def say(text: str) -> None:
    print(f"shop: {text}", file=sys.stderr)


def no_javascript() -> str | None:
    if not (node := shutil.which("node")):
        return "Node is not installed"
    version = subprocess.run([node, "--version"], capture_output=True, check=False).stdout  # noqa: S603 - no input
    if [int(number) for number in re.findall(rb"[0-9]+", version)] < [20, 6]:
        return "it needs Node 20.6 or later"
    if not (Path(__file__).parent / "node_modules/.package-lock.json").exists():
        return "run npm install --prefix examples/shop"
    return None


def hosts_for(args: argparse.Namespace) -> list[str]:
    if args.one_request:
        return ["cart-1", "web-1"]
    hosts = ["queue-1", "catalogue-1", "cart-1", "checkout-1", "web-1", "mail-1"]
    if "replicas" in args.faults:
        hosts.insert(2, "catalogue-2")
    if reason := no_javascript():
        say(f"payment, the JavaScript service, is left out: {reason}")
    else:
        hosts.insert(0, "payment-1")
    return hosts


def truth(name: str, seconds: float | None, folder: Path) -> dict[str, object]:
    path, fault = folder / f"{name}.struck", FAULTS[name]
    notes = path.read_text().splitlines() if path.exists() else []
    what = fault.what.format(seconds)
    say(f"truth: {fault.where}: {what}" if notes else f"truth: {name} never struck in this run")
    when = [json.loads(note) for note in notes]
    return {"fault": name, "what": what, "seconds": seconds, "where": fault.where, "when": when}


def run_shop(args: argparse.Namespace, hosts: list[str], folder: Path, endpoint: str = "") -> None:
    from examples.shop import launch

    settings = {
        "SHOP_FAULTS": json.dumps(args.faults),
        "SHOP_VISITS": str(0 if args.one_request else args.visits),
        "SHOP_SEED": args.seed or secrets.token_hex(),
        "OTEL_TRACES_EXPORTER": "otlp,zipkin,console" if args.all_formats else "otlp",
    }
    with database.created(folder, args.postgresql) as tables:
        say(f"starting {', '.join(hosts)}; faults: {', '.join(args.faults) or 'none'}")
        launch.run(hosts, folder, settings | tables, endpoint)


def run_live(args: argparse.Namespace, folder: Path) -> None:
    from examples.shop import live

    with live.serving(args.data) as endpoint:
        run_shop(args, hosts_for(args), folder, endpoint)
        for name, seconds in args.faults.items():
            truth(name, seconds, folder)


def record(args: argparse.Namespace, folder: Path) -> None:
    from examples.shop import collector

    hosts = hosts_for(args)
    try:  # before the run, which would be lost
        args.output.parent.mkdir(parents=True, exist_ok=True)
        tempfile.TemporaryFile(dir=args.output.parent).close()
    except OSError:
        raise OSError(f"cannot write into the folder {args.output.parent}") from None
    run_shop(args, hosts, folder)

    files = {"jsonl": "".join(collector.lines).encode()}
    if args.all_formats:
        files["pb"] = b"".join(collector.messages)
        files["zipkin.json"] = json.dumps(collector.zipkin_spans).encode()
        for out in sorted(folder.glob("*.out")):
            ending = "javascript.txt" if out.stem == "payment-1" else "python.txt"
            text = collector.redacted(out.read_text("utf-8"))
            files[ending] = files.get(ending, b"") + text.encode()
    files = {f"{ending}.gz": gzip.compress(data, mtime=0) for ending, data in files.items()}
    faults = [truth(name, seconds, folder) for name, seconds in args.faults.items()]
    files["truth.json"] = f"{json.dumps({'hosts': hosts, 'faults': faults}, indent=1)}\n".encode()
    for ending, data in files.items():
        Path(f"{args.output}.{ending}").write_bytes(data)
        say(f"wrote {args.output}.{ending}")


@contextmanager
def temporary_folder() -> Iterator[Path]:
    """Windows cannot delete an open file, and a killed service takes a moment to close its own."""
    folder = Path(tempfile.mkdtemp())
    try:
        yield folder
    finally:
        for _ in range(50):
            shutil.rmtree(folder, ignore_errors=True)
            if not folder.exists():
                break
            time.sleep(0.1)


def main() -> int:
    args = parser(__doc__).parse_args()
    for number in (signal.SIGTERM, signal.SIGBREAK if IS_WINDOWS else signal.SIGHUP):
        signal.signal(number, signal.default_int_handler)
    try:
        with temporary_folder() as folder:
            (run_live if args.live else record)(args, folder)
    except ModuleNotFoundError as error:
        run, programs = (r".\run", r".venv\Scripts") if IS_WINDOWS else ("./run", ".venv/bin")
        python = Path(programs, "python")
        say(f"{error}\n  help: {run} install shop, then {python} -m examples.shop")
        return 2
    except OSError as error:
        say(str(error))
        return 2
    except KeyboardInterrupt:
        say("interrupted")
        return 130
    return 0


if __name__ == "__main__":
    sys.exit(main())
