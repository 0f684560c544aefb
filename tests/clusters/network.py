"""Hosts in network namespaces that are joined only to each other, and partitions between them.

One more namespace holds two bridges. Every host is plugged into the first; a partition moves some
to the second, so that packets between the sides vanish without an error. It needs root.
"""

import ctypes
import os
import socket
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

_CLONE_NEWNET = 0x40000000


class Network:
    """`stack` is an ExitStack that ends the namespaces."""

    def __init__(self, stack):
        self._stack, self._hosts = stack, {}
        self._switch = self._make_namespace()
        self._configure(self._switch, *(f"link add {b} up type bridge" for b in ("near", "far")))

    def _make_namespace(self):
        """Return the id of a process that holds it until its input ends."""
        command = "unshare", "--net", "sh", "-c", "echo ready; exec cat"
        holder = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        assert self._stack.enter_context(holder).stdout.readline() == b"ready\n"
        return holder.pid

    def _configure(self, pid, *lines):
        command = "nsenter", f"--target={pid}", "--net", "ip", "-batch", "-"
        subprocess.run(command, input="\n".join(lines), text=True, check=True)

    def add(self, host):
        """Return the new host's address."""
        pid = self._hosts[host] = self._make_namespace()
        address = f"10.24.0.{len(self._hosts)}"
        cable = f"link add to-{host} up master near type veth peer name eth0 netns {pid}"
        self._configure(self._switch, cable)
        self._configure(
            pid, "link set lo up", f"addr add {address}/24 dev eth0", "link set eth0 up"
        )
        return address

    def enter(self, host):
        """Return the words that run a command on the host."""
        return ["nsenter", f"--target={self._hosts[host]}", "--net"]

    def cut_off(self, *hosts):
        self._configure(self._switch, *(f"link set to-{host} master far" for host in hosts))

    def heal(self):
        self._configure(self._switch, *(f"link set to-{host} master near" for host in self._hosts))

    def open_socket(self, host):
        """Return a socket of the host. It stays there after the thread that entered has ended."""

        def enter_and_open():
            with Path(f"/proc/{self._hosts[host]}/ns/net").open("rb") as namespace:
                if ctypes.CDLL(None, use_errno=True).setns(namespace.fileno(), _CLONE_NEWNET):
                    raise OSError(os.strerror(ctypes.get_errno()))
            return socket.socket()

        with ThreadPoolExecutor(1) as thread:
            return thread.submit(enter_and_open).result()
