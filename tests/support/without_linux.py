"""Switches Linux off in a Python, which then takes the branches that it takes on macOS.

`sys.platform` is "darwin", /proc and /sys cannot be read, and the standard library lacks the names
that it has only on Linux. The kernel is still Linux, and psutil may read /proc.
"""

import os
import sys

_ONLY_ON_LINUX = {
    "os": "sched_getaffinity sched_setaffinity pidfd_open memfd_create eventfd pipe2 splice waitid "
    "fdatasync posix_fallocate posix_fadvise getrandom getxattr setxattr listxattr copy_file_range "
    "getresuid unshare setns O_PATH O_TMPFILE O_DIRECT O_NOATIME",
    "time": "CLOCK_BOOTTIME CLOCK_TAI pthread_getcpuclockid",
    "select": "epoll",
    "signal": "SIGRTMIN SIGRTMAX SIGPWR pidfd_send_signal sigtimedwait sigwaitinfo",
    "socket": "SO_PEERCRED TCP_KEEPIDLE TCP_CORK TCP_USER_TIMEOUT SOCK_CLOEXEC SOCK_NONBLOCK",
    "fcntl": "F_SETLEASE F_SETPIPE_SZ F_GETPIPE_SZ",
    "resource": "prlimit RUSAGE_THREAD",
}


def make_python(folder):
    """Return an interpreter with the packages of this one, and without Linux."""
    import sysconfig
    import venv

    venv.create(folder, symlinks=True)
    [packages] = folder.glob("lib/python*/site-packages")
    (packages / "without_linux.py").symlink_to(__file__)
    ours = f"import site; site.addsitedir({sysconfig.get_path('purelib')!r})"
    (packages / "a.pth").write_text(f"{ours}\nimport without_linux; without_linux.switch_off()\n")
    return folder / "bin" / "python"


def switch_off():
    import sysconfig
    import urllib.request  # noqa: F401 - on macOS it needs a compiled module

    if sys.platform != "linux":
        return
    import psutil  # noqa: F401 - as above

    sysconfig.get_config_vars()  # their file is named after the platform
    sys.platform = "darwin"
    for module, names in _ONLY_ON_LINUX.items():
        for name in names.split():
            vars(__import__(module)).pop(name, None)
    os.__all__[:] = [name for name in os.__all__ if hasattr(os, name)]
    for name in ("selectors", "shutil", "tempfile"):  # they have chosen what to call
        __import__("importlib").reload(__import__(name))
    __import__("fcntl").F_FULLFSYNC = -1  # as on a file system that does not support it
    sys.addaudithook(_intercept)


def _intercept(event, values):
    if event in ("open", "os.listdir", "os.scandir"):
        if str(values[0]).split("/")[:2] in (["", "proc"], ["", "sys"]):
            caller = sys._getframe(1).f_globals["__name__"]
            if not caller.startswith("psutil"):
                raise FileNotFoundError(2, "No such file or directory", values[0])
    elif event == "subprocess.Popen" and "supervisor.py" in (words := values[1]):
        # It runs without `site`. As a script, this file would pass for an untraced application.
        at = words.index("supervisor.py")
        words[at:at] = ["-c", f"exec(open({__file__!r}).read())"]


if __name__ == "__main__":
    import runpy

    sys.path.append(os.environ["SPANPROOF_LIBRARIES"])
    switch_off()
    del sys.argv[0]
    runpy.run_path(sys.argv[0], run_name="__main__")
