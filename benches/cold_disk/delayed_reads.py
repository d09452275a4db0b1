"""Serves a disk image through FUSE. Each read waits for the same time, however many are under way.

    delayed_reads.py IMAGE MOUNT_FILE MILLISECONDS
"""

import collections
import ctypes
import errno
import os
import select
import struct
import sys
import time

MAX_WRITE = 1 << 17
MAX_REQUESTS = 1024
# The opcodes and layouts are those of <linux/fuse.h>, protocol 7.31.
GETATTR, OPEN, READ, WRITE, INIT = 3, 14, 15, 16, 26
WITHOUT_REPLY = (2, 36, 42)
IN_HEADER_BYTES = WRITE_IN_BYTES = 40
ASYNC_READ, BIG_WRITES, ASYNC_DIO = 1, 1 << 5, 1 << 15
DIRECT_IO = 1


def answer(image: int, opcode: int, request: bytes) -> bytes | None:
    """Returns the body of the reply, or None for an operation that a disk image does not need."""
    if opcode == READ:
        position, length = struct.unpack_from("=8xQI", request)
        return os.pread(image, length, position)
    if opcode == WRITE:
        (position,) = struct.unpack_from("=8xQ", request)
        return struct.pack("=I4x", os.pwrite(image, request[WRITE_IN_BYTES:], position))
    if opcode == INIT:
        flags = ASYNC_READ | BIG_WRITES | ASYNC_DIO
        return struct.pack("=IIIIHHI40x", 7, 31, 0, flags, MAX_REQUESTS, MAX_REQUESTS, MAX_WRITE)
    if opcode == GETATTR:
        return struct.pack("=16xQQ44xII20x", 1, os.fstat(image).st_size, 0o100600, 1)
    if opcode == OPEN:
        return struct.pack("=8xI4x", DIRECT_IO)
    return None


def serve(kernel: int, image: int, delay: float) -> None:
    delayed: collections.deque[tuple[float, bytes]] = collections.deque()
    while True:
        while delayed and delayed[0][0] <= time.monotonic():
            os.write(kernel, delayed.popleft()[1])
        timeout = max(0.0, delayed[0][0] - time.monotonic()) if delayed else None
        if not select.select([kernel], [], [], timeout)[0]:
            continue
        request, due = os.read(kernel, MAX_WRITE + 4096), time.monotonic() + delay
        opcode, unique = struct.unpack_from("=4xIQ", request)
        if opcode in WITHOUT_REPLY:
            continue
        body = answer(image, opcode, request[IN_HEADER_BYTES:])
        error, body = (errno.ENOSYS, b"") if body is None else (0, body)
        reply = struct.pack("=IiQ", 16 + len(body), -error, unique) + body
        if opcode == READ:
            delayed.append((due, reply))
        else:
            os.write(kernel, reply)


def main(image_path: str, mount_file: str, milliseconds: str) -> None:
    # A server that waits for a core would lengthen the reads.
    os.nice(-10)
    image, kernel = os.open(image_path, os.O_RDWR), os.open("/dev/fuse", os.O_RDWR)
    options = f"fd={kernel},rootmode=100600,user_id=0,group_id=0,allow_other".encode()
    if ctypes.CDLL(None, use_errno=True).mount(b"disk", os.fsencode(mount_file), b"fuse", 0, options) != 0:
        sys.exit(f"cannot mount FUSE: {os.strerror(ctypes.get_errno())}")
    print("mounted", flush=True)
    serve(kernel, image, float(milliseconds) / 1000)


if __name__ == "__main__":
    main(*sys.argv[1:])
