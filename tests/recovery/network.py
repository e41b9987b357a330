"""Network namespaces whose links have a delay and a limited bandwidth.

Not every kernel has netem, so a relay moves the IP packets between TUN devices. Host N has the address 10.0.0.N for
the other hosts. The test reaches it at 10.1.N.2, without the relay.
"""

import ctypes
import fcntl
import heapq
import multiprocessing
import os
import select
import struct
import subprocess
import time
from collections import defaultdict
from dataclasses import dataclass

CLONE_NEWNS = 0x0002_0000
CLONE_NEWNET = 0x4000_0000
TUNSETIFF = 0x4004_54CA
IFF_TUN = 0x0001
IFF_NO_PI = 0x1000
# Large packets save the relay CPU time.
MTU = 9000
# Like a router with a full buffer, a link drops a packet that would wait longer than this.
QUEUE_S = 0.1


@dataclass(frozen=True)
class Link:
    """The properties of each pair of hosts. Each direction has the whole bandwidth."""

    mbit: float
    round_trip_ms: float

    def transfer_s(self, size: int) -> float:
        return size * 8 / (self.mbit * 1e6)


LOCAL = Link(mbit=10_000, round_trip_ms=0)


def run(command: str) -> None:
    subprocess.run(command.split(), check=True)


def isolate() -> None:
    """Moves this process to an empty network. The namespaces that it then creates disappear when it exits."""
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNS | CLONE_NEWNET) != 0:
        raise SystemExit(f"cannot create a namespace: {os.strerror(ctypes.get_errno())}; hint: run this stage as root")
    run("mount --make-rprivate /")
    run("mount --mkdir --types tmpfs tmpfs /run/netns")


def add_host(number: int) -> int:
    """Creates the namespace `n<number>`, and returns the descriptor of its TUN device."""
    name = f"n{number}"
    device = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH22x", b"peers", IFF_TUN | IFF_NO_PI))
    run(f"ip netns add {name}")
    run(f"ip link set peers netns {name}")
    run(f"ip -n {name} link set lo up")
    run(f"ip -n {name} link set peers up mtu {MTU} txqueuelen 4096")
    run(f"ip -n {name} address add 10.0.0.{number} dev peers")
    # Results should not depend on the machine's default congestion control.
    run(f"ip -n {name} route add 10.0.0.0/24 dev peers congctl cubic")
    run(f"ip link add name {name} up type veth peer name clients netns {name}")
    run(f"ip address add 10.1.{number}.1/24 dev {name}")
    run(f"ip -n {name} address add 10.1.{number}.2/24 dev clients")
    run(f"ip -n {name} link set clients up")
    return device


class Network:
    """Hosts numbered from 1. The relay has its own process, so that the test's threads do not delay packets."""

    def __init__(self, host_count: int) -> None:
        isolate()
        self._devices = {number: add_host(number) for number in range(1, host_count + 1)}
        self._received = multiprocessing.RawArray(ctypes.c_uint64, host_count + 1)
        self._link = multiprocessing.RawArray(ctypes.c_double, 2)
        self._only_host = multiprocessing.RawValue(ctypes.c_int, 0)
        self.set_link(LOCAL)
        self._process = multiprocessing.get_context("fork").Process(target=self._relay, daemon=True)
        self._process.start()

    def set_link(self, link: Link, only_host: int = 0) -> None:
        """Sets the links of all hosts. With `only_host`, the links among the other hosts are local."""
        self._only_host.value = only_host
        self._link[:] = [link.mbit, link.round_trip_ms]

    def received_bytes(self, host: int) -> int:
        """Returns the bytes that the other hosts have delivered to this one, including TCP and IP headers."""
        return int(self._received[host])

    def close(self) -> None:
        self._process.kill()
        self._process.join()
        for device in self._devices.values():
            os.close(device)

    def _relay(self) -> None:
        in_flight: list[tuple[float, int, bytes]] = []
        busy_until: dict[tuple[int, int], float] = defaultdict(float)
        source_host = {device: number for number, device in self._devices.items()}
        while True:
            timeout_s = max(0, in_flight[0][0] - time.monotonic()) if in_flight else None
            readable, _, _ = select.select(self._devices.values(), [], [], timeout_s)
            now = time.monotonic()
            for source in readable:
                packet = os.read(source, MTU)
                is_ipv4 = packet[0] >> 4 == 4
                target = packet[19]  # The last byte of the destination address.
                link = Link(*self._link) if self._only_host.value in (0, source_host[source], target) else LOCAL
                if is_ipv4 and busy_until[source, target] < now + QUEUE_S:
                    sent_at = max(now, busy_until[source, target]) + link.transfer_s(len(packet))
                    busy_until[source, target] = sent_at
                    heapq.heappush(in_flight, (sent_at + link.round_trip_ms / 2000, target, packet))
            while in_flight and in_flight[0][0] <= now:
                _, target, packet = heapq.heappop(in_flight)
                self._received[target] += os.write(self._devices[target], packet)
