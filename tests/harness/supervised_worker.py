"""A worker that reports its signals and obeys orders through a Unix socket.

    supervised_worker.py SOCKET

The first message is the worker's PID. A message of one byte is the number of a
signal that has arrived. The worker exits when the socket is closed."""

import _signal as signals  # type: ignore
import _socket
import os
import select
import sys

UNREPORTED = (signals.SIGKILL, signals.SIGSTOP, signals.SIGCHLD,
              signals.SIGCONT, signals.SIGTSTP, signals.SIGTTIN,
              signals.SIGTTOU)


def obey(order: str, argument: str) -> bytes:
    if order == 'die':
        signals.signal(int(argument), signals.SIG_DFL)
        os.kill(os.getpid(), int(argument))
    elif order == 'exit':
        os._exit(int(argument))
    elif order == 'read':
        return os.read(os.open('/dev/tty', os.O_RDONLY), 100).strip()
    elif order == 'request':
        os.read(2, 0)  # Even an empty read causes SIGTTIN in the background.
        assert os.tcgetpgrp(2) == os.getpgrp()
    elif order == 'borrow':  # Obtain and return the terminal repeatedly.
        owner = os.tcgetpgrp(0)
        for _ in range(int(argument)):
            obey('request', '')
            os.tcsetpgrp(0, owner)
    elif order == 'foreground':
        return b'%d' % (os.tcgetpgrp(1) == os.getpgrp())
    elif order == 'suspend':  # as full-screen editors do
        os.kill(0, int(argument))
    return b'done'


def main() -> None:
    link = _socket.socket(_socket.AF_UNIX, _socket.SOCK_SEQPACKET)
    link.connect(sys.argv[1])
    link.setblocking(False)
    signals.set_wakeup_fd(link.fileno())
    for number in signals.valid_signals().difference(UNREPORTED):
        # Python itself ignores SIGPIPE and SIGXFSZ.
        if (signals.getsignal(number) != signals.SIG_IGN or
                number in (signals.SIGPIPE, signals.SIGXFSZ)):
            signals.signal(number, lambda *_: None)
    link.send(b'pid %d' % os.getpid())
    while select.select([link], [], [])[0]:
        order, _, argument = link.recv(100).decode().partition(' ')
        if not order:
            return
        link.send(b'= ' + obey(order, argument))


main()
