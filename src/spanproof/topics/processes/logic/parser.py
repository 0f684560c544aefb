"""Text → a property. CAAL's notation, and `not`, `until`, `diverges`, `<<a>`, `[[a]`.

property = statement {";" statement}        the last statement is the one asked
statement = [NAME ("min=" | "max=")] or
or = and {"or" and}     and = until {"and" until}     until = unary ["until" "<" actions ">" unary]
unary = {"not" | "diverges" | modality} ("tt" | "ff" | NAME | "(" or ")")

Textbook notation is read too: ⟨ā⟩, ⟪a⟫, ⟦a⟧, ∧, ∨, ¬, ⊤, ⊥; and CAAL's T and F.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from functools import partial
from typing import Final

from spanproof.errors import UsageError, suggestion
from spanproof.guards.repeats import repeat_possessively
from spanproof.topics.processes.logic import formulas
from spanproof.topics.processes.logic.formulas import Actions, Equation, Formula, Property
from spanproof.topics.processes.lts.labels import TAU
from spanproof.topics.processes.lts.sources import Source
from spanproof.topics.processes.lts.tokens import Tokens
from spanproof.topics.processes.lts.typeset import BEYOND_ASCII, SYMBOLS

_WORD: Final = rf"(?:[\w'✓]|{BEYOND_ASCII})" + repeat_possessively(rf"[\w'.?!#^-]++|{BEYOND_ASCII}")
_IN_QUOTES: Final = repeat_possessively('[^"]++|""')
_TOKEN: Final = re.compile(
    rf'\*.*|(<<|>>|⟨⟨|⟩⟩|\[\[|\]\]|"{_IN_QUOTES}"|(?:min|max)\s*=|[μν](?=[A-Z]\w*\.)|{_WORD}|\S)',
    re.IGNORECASE,
)
_SYMBOLS: Final = SYMBOLS | {
    "⟨⟨": "<<", "⟩⟩": ">>", "⟪": "<<", "⟫": ">>", "⟦": "[[", "⟧": "]]", "−": "-", "–": "-",
    "∧": "and", "∨": "or", "¬": "not", "⊤": "tt", "⊥": "ff",
}  # fmt: skip
_CONSTANTS: Final = dict.fromkeys(("tt", "true"), formulas.TRUE) | dict.fromkeys(
    ("ff", "false"), formulas.FALSE
)
_MODALITIES: Final = {brackets: meaning for meaning, brackets in formulas.BRACKETS.items()}
_EXAMPLE: Final = "write a formula such as <a>tt and [b]ff, or D min= [-]ff or <->D"
_QUOTE: Final = 'quote an action that contains special characters: <"send(1, 2)">tt'


def parse(source: Source, variable: str | None = None) -> Property:
    """The property; of `variable` instead of the last statement. Raises ModelError, UsageError."""
    parser = _Parser(Tokens(source, _TOKEN, _SYMBOLS))
    asked, equations = parser.statements(), parser.equations
    for name, offset in parser.used.items():
        if name not in equations:
            hint = suggestion(name, equations, f"add an equation: {name} min= … or {name} max= …")
            raise source.error(offset, f"{name} is not defined", hint)
    if variable is not None and variable not in equations:
        known = f"variables: {', '.join(equations) or 'none'}"
        raise UsageError(f"the formula has no variable {variable!r}", known)
    return Property(formulas.variable(variable) if variable else asked, equations)


class _Parser:
    def __init__(self, tokens: Tokens) -> None:
        self.tokens = tokens
        self.equations: dict[str, Equation] = {}
        self.used: dict[str, int] = {}
        defined = re.findall(r"\b([TF])\s+(?i:min|max)\s*=", tokens.source.text)
        truths = ("T", formulas.TRUE), ("F", formulas.FALSE)
        self.truths = {name: truth for name, truth in truths if name not in defined}

    def statements(self) -> Formula:
        tokens = self.tokens
        plain = None
        while True:
            offset, formula = tokens.offset, self.disjunction()
            if formula.name and tokens.next.endswith("=") and tokens.next != "=":
                if formula.name in self.equations:
                    raise tokens.source.error(offset, f"{formula.name} is defined twice")
                least = tokens.take().lower().startswith("min")
                self.equations[formula.name] = Equation(least, self.disjunction())
            elif plain:
                raise tokens.source.error(
                    offset, "found a second unnamed formula", "join the formulas with `and`"
                )
            else:
                plain = formula
            if tokens.next and not tokens.skip(";"):
                raise tokens.unexpected("`and`, `or` or `;`", _EXAMPLE)
            if not tokens.next:
                return plain or formula

    def disjunction(self) -> Formula:
        return formulas.any_of(self.tokens.separated("or", self.conjunction))

    def conjunction(self) -> Formula:
        return formulas.all_of(self.tokens.separated("and", self.until))

    def until(self) -> Formula:
        meanwhile = self.unary()
        if not self.tokens.skip("until"):
            return meanwhile
        self.tokens.expect("<", "write φ until <a>ψ")
        actions = self.actions()
        self.tokens.expect(">", _QUOTE)
        return formulas.until(meanwhile, actions, self.unary())

    def unary(self) -> Formula:
        operators = list(iter(self.operator, None))
        formula = self.atom()
        for operator in reversed(operators):
            formula = operator(formula)
        return formula

    def operator(self) -> Callable[[Formula], Formula] | None:
        tokens = self.tokens
        if tokens.next in ("not", "diverges"):
            return formulas.negated if tokens.take() == "not" else formulas.diverges
        if tokens.next not in ("<", "<<", "[", "[["):
            return None
        opening, actions = tokens.take(), self.actions()
        if actions == ("ε",) and len(opening) == 2:  # the empty sequence of visible actions
            actions = (TAU,)
        if (opening, tokens.next) not in _MODALITIES:
            raise tokens.unexpected(f"the bracket that closes `{opening}`", _QUOTE)
        kind, reach = _MODALITIES[opening, tokens.take()]
        return partial(formulas.may if kind == "may" else formulas.must, actions, reach=reach)

    def atom(self) -> Formula:
        tokens = self.tokens
        if tokens.next == "(":
            with tokens.parenthesised():
                return self.disjunction()
        if tokens.next in _CONSTANTS:
            return _CONSTANTS[tokens.take()]
        if tokens.next in self.truths:
            return self.truths[tokens.take()]
        if not tokens.next[:1].isupper() or tokens.barred:
            raise tokens.unexpected("a formula", _EXAMPLE)
        self.used.setdefault(tokens.next, tokens.offset)
        return formulas.variable(tokens.take())

    def actions(self) -> Actions:
        return None if self.tokens.skip("-") else tuple(self.tokens.separated(",", self.action))

    def action(self) -> str:
        tokens = self.tokens
        if len(tokens.next) > 1 and tokens.next.startswith('"'):
            return tokens.take()[1:-1].replace('""', '"')
        if not re.fullmatch(_WORD, tokens.next):
            raise tokens.unexpected("an action, or `-` for any", _QUOTE)
        if tokens.barred and tokens.next.startswith("'"):
            raise tokens.unexpected("an action", "write a co-action with a bar or with ', not both")
        return "'" * bool(tokens.barred) + tokens.take()
