"""delay-line.py NEAR FAR SECONDS: carries frames between two tap devices, each that much later."""

import collections
import fcntl
import os
import select
import struct
import sys
import time

TUNSETIFF = 0x400454CA
IFF_TAP_NO_PI = 0x1002
# Further frames are dropped, as by a router.
MAXIMUM_FRAMES = 10_000


def open_tap(name: str) -> int:
    descriptor = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(descriptor, TUNSETIFF, struct.pack("16sH22x", name.encode(), IFF_TAP_NO_PI))
    return descriptor


def main() -> None:
    near, far, delay = open_tap(sys.argv[1]), open_tap(sys.argv[2]), float(sys.argv[3])
    queue: collections.deque[tuple[float, int, bytes]] = collections.deque()
    while True:
        wait = max(0.0, queue[0][0] - time.monotonic()) if queue else None
        for source in select.select([near, far], [], [], wait)[0]:
            frame = os.read(source, 65536)
            if len(queue) < MAXIMUM_FRAMES:
                queue.append((time.monotonic() + delay, far if source == near else near, frame))
        while queue and queue[0][0] <= time.monotonic():
            _, target, frame = queue.popleft()
            os.write(target, frame)


if __name__ == "__main__":
    main()
