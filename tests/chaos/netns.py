"""A network for processes under test: each node in its own network namespace,
joined by a bridge in the namespace of the test itself. Any direction of any
pair can be cut, silently, at any moment.

    netns.enter()                    # runs this script again inside, or says
                                     # why it cannot
    with netns.Network(3) as net:
        subprocess.Popen(net.prefix(0) + ['corrald', ...])
        net.block(net.halves([0], [1, 2]))
        net.block(set())             # healed

The namespaces have no names and live as long as their processes: nothing is
left behind by a test that is killed. Needs iproute2 and util-linux, as root or
where users may make namespaces.

A direction is cut by giving the sender a wrong link-layer address of the
receiver: its packets leave and reach nobody, no error comes back. This needs
no packet filter in the kernel. Latency and loss come about in the same way, by
an address where slowlink.py listens."""

import contextlib
import itertools
import os
import subprocess
import sys

import slowlink

INSIDE = 'CHAOS_NETNS'
CLIENT = -1  # the node of the test and its clients
NOBODY = '02:00:00:00:ff:ff'


def enter():
    """Returns None inside of a namespace of our own (the program is started
    again in one), else the reason why there is none."""
    if os.environ.get(INSIDE) == str(os.getpid()):
        return None
    for flags in (['--net'], ['--user', '--map-root-user', '--net']):
        try:
            trial = subprocess.run(
                ['unshare'] + flags + ['sh', '-c', TRIAL],
                capture_output=True, text=True)
        except FileNotFoundError as e:
            return str(e)
        if trial.returncode == 0:
            # unshare without --fork becomes the program: the pid stays.
            os.environ[INSIDE] = str(os.getpid())
            sys.stdout.flush()
            os.execvp('unshare', ['unshare'] + flags +
                      [sys.executable] + sys.argv)
    return 'no network namespaces: ' + (trial.stderr.strip() or
                                        'unshare failed').splitlines()[-1]


TRIAL = ('ip link add trial type bridge && '
         'ip link add trial0 type veth peer name trial1 && '
         'exec unshare --net true')


def run(command, text=None):
    done = subprocess.run(command, input=text, capture_output=True, text=True,
                          timeout=60)
    if done.returncode != 0:
        raise RuntimeError('%s: %s' % (' '.join(command),
                                       done.stderr.strip()))
    return done.stdout


def end(process):
    process.stdin.close()
    process.kill()
    process.wait()
    process.stdout.close()


class Network:
    """Nodes 0 to count - 1, and CLIENT. Only inside of enter(). With
    fast_client, shape() affects only the links between the nodes."""

    def __init__(self, count, fast_client=False):
        self.count = count
        self.fast_client = fast_client
        self.nodes = list(range(count)) + [CLIENT]
        self.blocked = set()
        self.slow = {}  # node -> its slowlink.py
        self.holders = []
        try:
            self._build()
        except BaseException:
            self.close()
            raise

    def host(self, node):
        return '10.77.0.%d' % (254 if node == CLIENT else node + 1)

    def prefix(self, node):
        """In front of a command that shall run there."""
        if node == CLIENT:
            return []
        return ['nsenter', '--target', str(self.holders[node].pid), '--net',
                '--']

    # What can be cut: sets of (sender, receiver)

    @staticmethod
    def halves(some, others):
        """Nothing between the two groups."""
        return {pair for a, b in itertools.product(some, others)
                for pair in ((a, b), (b, a))}

    def isolated(self, node, clients=True):
        """The node hears nobody and is not heard."""
        return self.halves([node], [other for other in self.nodes
                                    if other != node and
                                    (clients or other != CLIENT)])

    def deaf(self, node):
        """Its peers hear it, it does not hear them."""
        return {(other, node) for other in range(self.count) if other != node}

    def mute(self, node):
        """It hears its peers, they do not hear it."""
        return {(node, other) for other in range(self.count) if other != node}

    def block(self, pairs):
        """From now on exactly these are cut."""
        changed = set(pairs) ^ self.blocked
        self.blocked = set(pairs)
        self._tell(changed)

    def shape(self, node, delay_ms=0, loss_percent=0):
        """What the node sends is delayed and lost; 0, 0: no longer."""
        if node in self.slow:
            before = self.slow.pop(node)
            died = before.poll()
            end(before)
            if died is not None:
                raise RuntimeError('slowlink.py ended with %d' % died)
        if delay_ms or loss_percent:
            self.slow[node] = subprocess.Popen(
                ['setpriv', '--pdeathsig', 'KILL', sys.executable,
                 slowlink.__file__, 'port%d' % node, 'back0', str(delay_ms),
                 str(loss_percent)],
                stdin=subprocess.PIPE, stdout=subprocess.PIPE)
            if not self.slow[node].stdout.readline():
                raise RuntimeError('slowlink.py does not run')
        self._tell({(node, other) for other in self.nodes if other != node})

    @contextlib.contextmanager
    def throttled(self, node, bytes_per_s):
        """Limits the bandwidth of the node's link in both directions. Needs the
        kernel's token bucket filter (tbf)."""
        def tc(verb, *words):
            for where, device in (node, 'eth0'), (CLIENT, 'port%d' % node):
                run(self.prefix(where) +
                    ['tc', 'qdisc', verb, 'dev', device, 'root', *words])

        # The long queue delays packets instead of dropping them.
        tc('add', 'tbf', 'rate', '%dbps' % bytes_per_s, 'burst', '4k',
           'latency', '30s')
        try:
            yield
        finally:
            tc('del')

    def close(self):
        for process in self.slow.values():
            end(process)
        # Delete the ports explicitly. The kernel removes a namespace in the
        # background, which may be too late for the next network.
        ports = ['port%d' % node for node in range(len(self.holders))]
        for link in ports + ['bridge0', 'back0']:
            subprocess.run(['ip', 'link', 'del', link], capture_output=True)
        for process in self.holders:
            end(process)
        self.holders = []
        self.slow = {}

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    # How it is done

    def _build(self):
        self._ip(CLIENT, ['link set lo up',
                          'link add bridge0 address %s type bridge' %
                          self._address(CLIENT),
                          'addr add %s/24 dev bridge0' % self.host(CLIENT),
                          'link set bridge0 up',
                          # Where slowlink.py lets go what it held: the bridge
                          # must not learn that the senders live there.
                          'link add back0 type veth peer name back1',
                          'link set back1 master bridge0 up',
                          'link set back1 type bridge_slave learning off',
                          'link set back0 up'])
        for node in range(self.count):
            holder = subprocess.Popen(
                ['setpriv', '--pdeathsig', 'KILL', 'unshare', '--net', 'sh',
                 '-c', 'echo; exec cat'], stdin=subprocess.PIPE,
                stdout=subprocess.PIPE)
            self.holders.append(holder)
            holder.stdout.readline()  # it is in its namespace now
            self._ip(CLIENT, [
                'link add port%d type veth peer name eth0 address %s netns %d'
                % (node, self._address(node), holder.pid),
                'link set port%d master bridge0 up' % node])
            self._ip(node, ['link set lo up',
                            'addr add %s/24 dev eth0' % self.host(node),
                            'link set eth0 up'])
        self._tell({(sender, receiver) for sender in self.nodes
                    for receiver in self.nodes if sender != receiver})

    def _address(self, node):
        return '02:00:00:00:00:%02x' % (254 if node == CLIENT else node + 1)

    def _tell(self, pairs):
        """The senders where the receivers are, or are said to be."""
        lines = {}
        for sender, receiver in pairs:
            address = self._address(receiver)
            if (sender, receiver) in self.blocked:
                address = NOBODY
            elif sender in self.slow and not (self.fast_client and
                                              receiver == CLIENT):
                address = slowlink.FAR
            lines.setdefault(sender, []).append(
                'neigh replace %s lladdr %s dev %s nud permanent' % (
                    self.host(receiver), address,
                    'bridge0' if sender == CLIENT else 'eth0'))
        for sender, batch in lines.items():
            self._ip(sender, batch)

    def _ip(self, node, lines):
        run(self.prefix(node) + ['ip', '-batch', '-'], '\n'.join(lines) + '\n')


def self_test():
    """Cuts each direction once and looks, makes one slow, and one that loses all;
    ends with the reason of a skip."""
    why = enter()
    if why:
        print(why)
        return 77
    with Network(3) as net:
        def reaches(sender, receiver):
            # A datagram, so that one direction is seen by itself.
            listener = subprocess.Popen(
                net.prefix(receiver) + [
                    sys.executable, '-c', LISTEN % net.host(receiver)],
                stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
            listener.stdout.readline()
            run(net.prefix(sender) + [sys.executable, '-c',
                                      SEND % net.host(receiver)])
            return listener.communicate('sent\n')[0] == 'seen\n'

        pairs = [(a, b) for a in net.nodes for b in net.nodes if a != b]
        for cut in [set()] + [{pair} for pair in pairs[:4]] + [
                net.isolated(1), net.halves([0], [1, 2]), net.deaf(2), set()]:
            net.block(cut)
            for pair in pairs:
                assert reaches(*pair) == (pair not in cut), (pair, cut)
        net.shape(0, 0, 100)
        assert [reaches(*pair) for pair in pairs] == [a != 0 for a, _ in pairs]
        net.shape(0, 100, 1)
        for receiver in (1, CLIENT):
            taker = subprocess.Popen(
                net.prefix(receiver) + [
                    sys.executable, '-c', TAKE % net.host(receiver)],
                stdout=subprocess.PIPE, text=True)
            taker.stdout.readline()
            seconds = float(run(net.prefix(0) + [
                sys.executable, '-c', GIVE % net.host(receiver)]))
            assert taker.communicate()[0] == '1000000\n'
            assert seconds > 0.15, seconds  # the connect and the data
        net.shape(0)
        assert all(reaches(*pair) for pair in pairs)
    print('every direction can be cut by itself, and be slow')
    return 0


LISTEN = '''
import socket
s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
s.bind(("%s", 7)); s.settimeout(0.1); print(flush=True)
input()
try:
    s.recv(9); print("seen")
except TimeoutError:
    print("nothing")
'''
SEND = '''
import socket
socket.socket(socket.AF_INET, socket.SOCK_DGRAM).sendto(b"x", ("%s", 7))
'''
TAKE = '''
import socket
s = socket.create_server(("%s", 7)); print(flush=True)
c = s.accept()[0]; n = 0
while more := c.recv(65536):
    n += len(more)
print(n)
'''
GIVE = '''
import socket, time
began = time.monotonic()
s = socket.create_connection(("%s", 7)); s.sendall(bytes(1000000))
s.shutdown(socket.SHUT_WR); s.recv(1); print(time.monotonic() - began)
'''

if __name__ == '__main__':
    sys.exit(self_test())
