#!/usr/bin/env python3
"""What one node sends, held for a while and some of it lost: the latency and
loss of a long way, without a module of the kernel's that many lack (netem).

    slowlink.py PORT BACK DELAY_MS LOSS_PERCENT

netns.py starts it. The node sends to a link-layer address that nobody has
(FAR); this sees the frames at the node's PORT of the bridge, and sends each on
through BACK to the address that belongs to its IP address. Prints a line when it
listens, and runs until its input ends. The order stays: TCP sees one way."""

import collections
import random
import select
import socket
import struct
import sys
import time

FAR = '02:00:00:00:ff:fe'
# <linux/if_packet.h>, <linux/if_ether.h>, <linux/virtio_net.h>
SOL_PACKET, PACKET_VNET_HDR = 263, 15
ETH_P_ALL, ETH_P_IP = 3, 0x0800
SO_RCVBUFFORCE = 33  # past the system's limit; <asm/socket.h>
NODE = bytes([2, 0, 0, 0, 0])  # and the last byte of the IP address
HELD_MAX = 2000  # frames; what comes on top of them is lost
OFFLOAD = 10     # bytes before each frame: what the card would have to finish


def packet_socket(interface, protocol):
    """Frames come and go with their unfinished checksums and segments."""
    sock = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, 0)
    sock.setsockopt(SOL_PACKET, PACKET_VNET_HDR, 1)
    sock.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 4 << 20)
    sock.bind((interface, protocol))
    return sock


def sent_on(frame, own_address):
    """The frame to its real receiver, or None when it is not one of ours."""
    kind, = struct.unpack_from('>H', frame, OFFLOAD + 12)
    if frame[OFFLOAD:OFFLOAD + 6] != own_address or kind != ETH_P_IP:
        return None
    last = frame[OFFLOAD + 14 + 19]  # of the IP address it is for
    return frame[:OFFLOAD] + NODE + bytes([last]) + frame[OFFLOAD + 6:]


def main():
    port, back, delay_ms, loss_percent = sys.argv[1:]
    delay_s, loss = int(delay_ms) / 1000, int(loss_percent) / 100
    far = bytes.fromhex(FAR.replace(':', ''))
    source = packet_socket(port, ETH_P_ALL)
    target = packet_socket(back, 0)
    held = collections.deque()  # of (when it goes on, the frame)
    due = 0
    random.seed(1)
    print('listening', flush=True)
    while True:
        now = time.monotonic()
        while held and held[0][0] <= now:
            try:
                target.send(held.popleft()[1])
            except OSError:
                pass  # a full queue: lost, as on any way
        wait_s = held[0][0] - now if held else None
        ready, _, _ = select.select([source, sys.stdin], [], [], wait_s)
        if sys.stdin in ready:
            return
        if source not in ready:
            continue
        frame, address = source.recvfrom(1 << 17)
        if address[2] == socket.PACKET_OUTGOING:
            continue
        frame = sent_on(frame, far)
        if frame is None or len(held) == HELD_MAX or random.random() < loss:
            continue
        due = max(due, time.monotonic() + delay_s * random.uniform(0.75, 1.25))
        held.append((due, frame))


if __name__ == '__main__':
    main()
