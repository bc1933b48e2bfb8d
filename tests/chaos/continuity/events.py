"""Injects the faults of the events, except for those of sick.py."""

import signal
import socket
import struct
from typing import Any, Callable, Iterator

import names
import nemesis
from continuity.applications import Applications

PAUSE_S = 3


def host_name(address: str) -> str:
    return 'ip-%s.test' % address.replace('.', '-')


class NameServer(names.NameServer):
    """Resolves the names of host_name(). While it is down, it counts the
    queries instead."""

    down = False
    ignored = 0

    def answer(self, at: socket.socket) -> None:  # type: ignore[override]
        with at:
            while (packet := at.recvfrom(512))[0]:
                if self.down:
                    self.ignored += 1
                else:
                    at.sendto(self.reply(packet[0]), packet[1])

    @staticmethod
    def reply(query: bytes) -> bytes:
        question = query[12:query.index(0, 12) + 5]
        prefix, *octets = question[1:1 + question[0]].split(b'-')
        record = b''
        if prefix == b'ip' and question[-3] == names.ADDRESS:
            record = struct.pack('>HHHIH4B', 0xc00c, names.ADDRESS, 1, 0, 4,
                                 *map(int, octets))
        return query[:2] + struct.pack(
            '>5H', 0x8180, 1, bool(record), 0, 0) + question + record


class Injector(nemesis.Nemesis):
    def __init__(self, cluster: Any, applications: Applications,
                 dns: NameServer, say: Callable[[str], None]) -> None:
        super().__init__(cluster, 0, set(), say)
        self.applications = applications
        self.dns = dns

    def targets(self, fault: nemesis.Fault) -> Any:
        if fault.target == 'all':
            return self.cluster.nodes
        return super().targets(fault)

    def do_restart(self, fault: nemesis.Fault, *nodes: Any) -> Iterator[float]:
        for node in nodes:
            node.down = True
            node.member.process.terminate()
        for node in nodes:
            yield from self.ended(node, nemesis.EXIT_S, 'after SIGTERM', (0,))
        for node in nodes:
            node.start()
        yield fault.seconds

    def do_dns_down(self, fault: nemesis.Fault, node: Any) -> Iterator[float]:
        """Also stops the server, because connected clients need no DNS."""
        self.dns.down = True
        yield from self.do_stop(fault, node)
        self.dns.down = False

    def do_client_pause(self, fault: nemesis.Fault, _: Any) -> Iterator[float]:
        for program in self.applications.living():
            program.signal(signal.SIGSTOP)
        yield fault.seconds
        for program in self.applications.living():
            program.signal(signal.SIGCONT)

    def do_client_kill(self, fault: nemesis.Fault, _: Any) -> Iterator[float]:
        programs = self.applications.living()
        for program in programs:
            program.kill()
        for program in programs:
            program.start()
        yield fault.seconds
