"""Serves a disk image through FUSE. Reads of its bad sectors fail until they are written again, as on a real disk.

    bad_sectors.py IMAGE MOUNT_FILE POSITION...
"""

import ctypes
import errno
import os
import struct
import sys

SECTOR = 4096
MAX_WRITE = 1 << 17
# The opcodes and layouts are those of <linux/fuse.h>, protocol 7.31.
GETATTR, OPEN, READ, WRITE, RELEASE, FSYNC, FLUSH, INIT = 3, 14, 15, 16, 18, 20, 25, 26
WITHOUT_REPLY = (2, 36, 42)
IN_HEADER_BYTES = WRITE_IN_BYTES = 40
BIG_WRITES, DIRECT_IO = 1 << 5, 1


def sectors(position: int, length: int) -> range:
    return range(position - position % SECTOR, position + length, SECTOR)


def answer(image: int, bad: set[int], opcode: int, request: bytes) -> bytes:
    if opcode == INIT:
        return struct.pack("=IIIIHHI", 7, 31, 0, BIG_WRITES, 0, 0, MAX_WRITE).ljust(64, b"\0")
    if opcode == GETATTR:
        return struct.pack("=16xQQ44xII20x", 1, os.fstat(image).st_size, 0o100600, 1)
    if opcode == OPEN:
        return struct.pack("=QII", 0, DIRECT_IO, 0)
    if opcode == READ:
        position, length = struct.unpack_from("=8xQI", request)
        if not bad.isdisjoint(sectors(position, length)):
            raise OSError(errno.EIO, "bad sector")
        return os.pread(image, length, position)
    if opcode == WRITE:
        position, length = struct.unpack_from("=8xQI", request)
        bad.difference_update(sectors(position, length))
        return struct.pack("=II", os.pwrite(image, request[WRITE_IN_BYTES:], position), 0)
    if opcode in (RELEASE, FSYNC, FLUSH):
        return b""
    raise OSError(errno.ENOSYS, "not needed for a disk image")


def main(image_path: str, mount_file: str, *positions: str) -> None:
    image, bad = os.open(image_path, os.O_RDWR), set(map(int, positions))
    kernel = os.open("/dev/fuse", os.O_RDWR)
    options = f"fd={kernel},rootmode=100600,user_id=0,group_id=0".encode()
    if ctypes.CDLL(None, use_errno=True).mount(b"disk", os.fsencode(mount_file), b"fuse", 0, options) != 0:
        sys.exit(f"cannot mount FUSE: {os.strerror(ctypes.get_errno())}")
    print("mounted", flush=True)
    while True:
        request = os.read(kernel, 2 * MAX_WRITE)
        opcode, unique = struct.unpack_from("=4xIQ", request)
        if opcode in WITHOUT_REPLY:
            continue
        try:
            error, reply = 0, answer(image, bad, opcode, request[IN_HEADER_BYTES:])
        except OSError as failure:
            error, reply = failure.errno or errno.EIO, b""
        os.write(kernel, struct.pack("=IiQ", 16 + len(reply), -error, unique) + reply)


if __name__ == "__main__":
    main(*sys.argv[1:])
