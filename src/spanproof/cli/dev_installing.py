"""What `dev` puts into the user's cache before it starts a command. A download needs consent."""

from __future__ import annotations

import argparse
import os
import sys
from collections.abc import Callable
from pathlib import Path

from spanproof.cli.command_runs import format_warning
from spanproof.cli.terminal import complain
from spanproof.serve.dev import node
from spanproof.serve.dev.cache import locate_cache
from spanproof.serve.dev.java import compiling, fetching
from spanproof.serve.dev.java.launching import Jars, Need, choose_need, is_java
from spanproof.serve.dev.java.sources import find_roots
from spanproof.serve.dev.programs import Program
from spanproof.serve.dev.setups.java import Tracing, find_tracing, is_extension_off


def provide_packages(args: argparse.Namespace, program: Program) -> Path | None:
    """Return the folder with OpenTelemetry's packages for Node."""
    if args.races and node.is_node_command(args.command):
        _warn("--races covers only Python applications, not those in Node")
    packages = node.find_packages(Path.cwd())
    names = node.list_unhooked(Path.cwd()) if node.is_node_command(args.command) else []
    is_asked = args.install and not is_java(program, has_consent=True)  # or else it means the agent
    if packages or not (is_asked or names):
        return packages
    needs = f"tracing {', '.join(names)} needs OpenTelemetry's packages"
    has_consent = _ask(args, needs, node.describe_installation, "them")
    return node.install_packages() if has_consent else None


def provide_java(args: argparse.Namespace, program: Program) -> Jars | None:
    if not is_java(program, has_consent=args.install):
        return None
    if args.races:
        _warn("--races covers only Python applications, not those in Java")
    is_off = is_extension_off(program.words, os.environ)
    tracing = find_tracing(program.words, program.project, os.environ)
    need = choose_need(tracing, is_extension_off=is_off, has_consent=args.install)
    if tracing is Tracing.SDK and not args.quiet:
        complain("spanproof: the application has tracing of its own, so it gets no agent\n")
    if need is Need.NOTHING:
        return None
    cache = locate_cache("java")
    agent = fetching.find_agent(cache)  # it serves a JVM that turns out to have none of its own
    if need is Need.AGENT and not (agent := agent or _fetch_agent(args, cache)):
        return None
    jars = Jars(cache, find_roots(program.project), agent)
    try:
        jars = jars._replace(starter=compiling.build_starter(cache))
        if agent and not is_off:
            jars = jars._replace(extension=compiling.build_extension(cache, agent))
    except compiling.CompileError as error:
        _warn(compiling.describe_agent_alone(str(error)))
        return jars if jars.starter or need is Need.AGENT else None
    if not (is_off or any(jars.roots)):
        _warn("this folder has no Java source, so findings have no line; run `dev` in the project")
    return jars


def _fetch_agent(args: argparse.Namespace, cache: Path) -> Path | None:
    where = args.command, Path.cwd(), cache
    needs = "tracing Java needs OpenTelemetry's agent"
    has_consent = _ask(args, needs, lambda: fetching.describe_fetch(*where), "it")
    return fetching.fetch_agent(*where) if has_consent else None


def _ask(args: argparse.Namespace, needs: str, describe: Callable[[], str], pronoun: str) -> bool:
    """Return whether the user allows the installation. Only a terminal is asked."""
    if args.install:
        complain(f"spanproof: {describe()}\n")
        return True
    if not (sys.stdin.isatty() and sys.stderr.isatty()):
        _warn(f"{needs}; to install {pronoun}, run `spanproof dev --install -- …`")
        return False
    complain(f"spanproof: {needs}. {describe()} Your project stays as is.\n")
    sys.stderr.write(f"Install {pronoun}? [y/N] ")
    sys.stderr.flush()
    return sys.stdin.readline().strip().lower() in ("y", "yes")


def _warn(sentence: str) -> None:
    complain(f"spanproof: {format_warning(sentence)}")
