"""Objects and call.c as one shared library, by the machine's C compiler or by Zig's from PyPI."""

from __future__ import annotations

import os
import platform
import re
import shlex
import subprocess
import sys
import sysconfig
import tempfile
from pathlib import Path
from typing import Final

ZIG: Final = "ziglang>=0.14,<0.18"
_PROCESSORS: Final = ("aarch64", "x86_64")  # compilers, LLVM and wheels agree on these names
_CALL: Final = Path(__file__).with_name("call.c")


def compiler() -> list[str] | None:
    """The command of a C compiler that makes shared libraries here, if there is one."""
    if sys.platform == "win32":  # call.c is not in the dialect of Microsoft's
        return None
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "probe.c").write_text("int probe(void) { return 0; }\n", "utf-8")
        for name in filter(None, (os.environ.get("CC"), "cc", "gcc", "clang")):
            command = shlex.split(name)
            probe = [*command, "-shared", "-fPIC", "-o", "probe.so", "probe.c"]
            try:
                subprocess.run(probe, cwd=folder, check=True, capture_output=True)
            except (OSError, subprocess.CalledProcessError):
                continue
            return command
    return None


def chosen_processor() -> str | None:
    """The processor of the compiler in `CC`, so that Linux can build for its other processor.

    GCC and Clang print their target for `-dumpmachine`, with the processor first
    (https://gcc.gnu.org/onlinedocs/gcc/Developer-Options.html).
    """
    if sys.platform != "linux" or not os.environ.get("CC") or not (command := compiler()):
        return None
    target = subprocess.run([*command, "-dumpmachine"], capture_output=True, text=True, check=False)
    processor = target.stdout.partition("-")[0]
    return processor if processor in _PROCESSORS else None


def link(objects: list[bytes], table: str, name: str) -> bytes:
    """The library of that file name; `table` is the table.h that call.c includes."""
    own = compiler()
    command = own or [sys.executable, "-m", "ziglang", "cc", "-mcpu=baseline"]
    command += ["-shared", "-O2", "-g0", "-fPIC", "-I.", "-o", name]
    command += system_options(platform.system(), platform.machine(), zig=not own)
    files = {f"{i}.o": code for i, code in enumerate(objects)} | {"call.c": _CALL.read_bytes()}
    # On Windows a virus scanner may still have the new library open, and then it cannot be deleted.
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as folder:
        for file, content in (files | {"table.h": table.encode()}).items():
            Path(folder, file).write_bytes(content)
        homeless = os.environ | {"ZIG_GLOBAL_CACHE_DIR": folder, "ZIG_LOCAL_CACHE_DIR": folder}
        subprocess.run([*command, *files, "-lm"], cwd=folder, env=homeless, check=True)
        return Path(folder, name).read_bytes()


def system_options(system: str, machine: str, *, zig: bool) -> list[str]:
    """The compiler's options for a system and a processor, as `platform` names them."""
    if system == "Windows":
        return []
    if system != "Darwin":
        return ["-s", "-Wl,-z,defs", "-Wl,-z,noexecstack"]
    if zig:  # it accepts -mmacosx-version-min, but takes the version from its target
        return ["-target", f"{machine.replace('arm64', 'aarch64')}-macos.11.0"]
    # Under Rosetta, the compiler's own processor need not be Python's.
    return ["-arch", machine, "-mmacosx-version-min=11.0"]


def platform_tag(library: bytes) -> str:
    """The platform in the name of a wheel that holds this library."""
    if platform.system() == "Darwin":  # Python may be for both processors; the library is not
        return f"macosx_11_0_{platform.machine()}"
    chosen = chosen_processor()
    tag = f"linux_{chosen}" if chosen else re.sub(r"[-.]", "_", sysconfig.get_platform())
    # PEP 600: manylinux_2_N runs with glibc 2.N and later. The library names the versions that it
    # needs; 2.17 is the first for all processors. Other C libraries keep the plain tag.
    minors = [int(minor) for minor in re.findall(rb"GLIBC_2\.(\d+)", library)]
    if not minors:
        return tag
    oldest = 36 if b"GLIBC_ABI_DT_RELR" in library else 17
    return tag.replace("linux", f"manylinux_2_{max(oldest, *minors)}")
