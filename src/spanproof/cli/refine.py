"""`spanproof refine FILE.csp`: the assertions of a CSPm script."""

from __future__ import annotations

import argparse
from collections.abc import Iterator
from typing import TYPE_CHECKING, Final

from spanproof.cli import models, options, usage
from spanproof.cli.answers import Answer, as_json
from spanproof.cli.progress import doing
from spanproof.cli.terminal import complain

if TYPE_CHECKING:
    from spanproof.topics.processes.csp.assertions import Assertion, Mistake
    from spanproof.topics.processes.csp.checking import Result

_FORMATS: Final = ("text", "json")
_EPILOG: Final = """\
assertions (each may begin with "not"):
  Spec [T= Impl               every trace of Impl is a trace of Spec
  Spec [F= Impl               also, Impl refuses only what Spec can refuse
  Spec [FD= Impl              also, Impl diverges only where Spec can
  P :[deadlock free [F]]      with [FD], P is also divergence free
  P :[divergence free]
  P :[deterministic [FD]]     with [F], divergence is allowed
  P :[has trace [T]]: <a, b>  with [F], P cannot refuse it; with [FD], the
                              default, P cannot diverge on it either

Exit status: 0 all passed, 1 one failed, 2 the script has an error, 3 one is unknown. After an
error in one assertion, the others are still checked.
"""


def parser() -> argparse.ArgumentParser:
    parser = usage.parser(
        "refine",
        "Check the assertions of a CSPm script. Each failure comes with a shortest counterexample.",
        _EPILOG,
    )
    parser.add_argument(
        "path", type=options.input_path, metavar="FILE", help="a script, or - for standard input"
    )
    parser.add_argument(
        "--assert",
        dest="assertions",
        metavar="TEXT",
        action="append",
        default=[],
        help="also check this assertion; may be repeated",
    )
    parser.add_argument("--only", action="store_true", help="skip the script's own assertions")
    parser.add_argument("--brief", action="store_true", help="print one line for each assertion")
    parser.add_argument(
        "--reveal-taus", action="store_true", help="show hidden events as [event], not as τ"
    )
    parser.add_argument(
        "--no-compression",
        action="store_true",
        help="compress components only where the script asks for it",
    )
    options.add_output(parser, _FORMATS)
    models.add_emit_trace(parser)
    models.add_bounds(parser)
    return parser


def run(args: argparse.Namespace) -> int:
    from spanproof.findings.verdicts import Verdict
    from spanproof.topics.processes.csp import report
    from spanproof.topics.processes.csp.checking import Checker, Result

    output = options.output(args, args.path)
    models.check_emit_trace(args, [args.path])
    assertions = _assertions(args)
    checker = Checker(models.bounds(args), compress=not args.no_compression)
    answers: list[Result | Mistake] = []
    errors = set[str]()

    def check_each() -> Iterator[Result | Mistake]:
        for number, assertion in enumerate(assertions, 1):
            doing(f"checking assertion {number} of {len(assertions)}")
            answers.append(answer := checker.answer(assertion))
            yield answer
            if not isinstance(answer, Result) and str(answer.error) not in errors:
                errors.add(str(answer.error))
                complain(f"spanproof: {answer.error}\n")

    def text() -> Iterator[str]:
        for answer in check_each():
            yield (
                report.brief(answer)
                if args.brief
                else report.text(answer, reveal=args.reveal_taus) + "\n"
            )
        yield report.summary(answers) + "\n"

    def json() -> Iterator[str]:
        """One document, written assertion by assertion."""
        yield '{\n  "assertions": [\n'
        for answer in check_each():
            entry = as_json(report.document(answer)).rstrip().replace("\n", "\n    ")
            yield f"    {entry}" + (",\n" if len(answers) < len(assertions) else "\n  ]\n}\n")

    output.write(Answer({"text": text, "json": json}, summary=lambda: report.summary(answers)))
    results = [answer for answer in answers if isinstance(answer, Result)]
    models.emit_trace(args, report.runs(results))
    return 2 if errors else Verdict.of([result.verdict for result in results]).exit_status


def _assertions(args: argparse.Namespace) -> list[Assertion | Mistake]:
    from spanproof.errors import UsageError
    from spanproof.topics.processes.csp.assertions import Mistake
    from spanproof.topics.processes.cspm.script import load
    from spanproof.topics.processes.lts.sources import ModelError

    script = load(args.path, keep_going=True)
    models.write_notes(args, script.notes)
    found = [] if args.only else script.each_assertion()
    for text in args.assertions:
        try:
            found.append(script.assertion(text))
        except ModelError as error:
            found.append(Mistake(text, None, error))
    if not found:
        raise UsageError(
            f"{args.path}: no assertion to check", 'add one, such as --assert "P :[deadlock free]"'
        )
    return found
