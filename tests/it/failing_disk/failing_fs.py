"""Shows a directory through FUSE, for reading only, with the faults that a file lists.

    failing_fs.py DIR MOUNT_POINT FAULTS READS

FAULTS is read again for each request. Its lines are `bad PATH START END`, `fail OPERATION PATH` and `hang OPERATION PATH`,
where PATH is a prefix and OPERATION is lookup, open, read or list. A request hangs until its line is removed. The path and
the position of each read are appended to READS.
"""

import ctypes
import errno
import os
import select
import struct
import sys

# The opcodes and layouts are those of <linux/fuse.h>, protocol 7.31.
LOOKUP, GETATTR, OPEN, READ, STATFS, RELEASE, INIT, OPENDIR, READDIR, RELEASEDIR = 1, 3, 14, 15, 17, 18, 26, 27, 28, 29
OPERATIONS = {LOOKUP: "lookup", OPEN: "open", READ: "read", READDIR: "list"}
WITHOUT_REPLY = (2, 36, 42)
IN_HEADER_BYTES = 40
DIRECT_IO = 1


class Disk:
    def __init__(self, root: str, faults: str, reads: str) -> None:
        self.root, self.faults, self.reads = root, faults, reads
        self.paths = ["", ""]

    def attributes(self, path: str) -> bytes:
        found = os.stat(os.path.join(self.root, path))
        seconds, nanos = divmod(found.st_mtime_ns, 10**9)
        sizes = struct.pack("=QQQ", found.st_ino, found.st_size, found.st_blocks)
        times = struct.pack("=QQQIII", *[seconds] * 3, *[nanos] * 3)
        return sizes + times + struct.pack("=IIII12x", found.st_mode, 1, found.st_uid, found.st_gid)

    def entries(self, path: str, start: int) -> bytes:
        names = sorted(os.listdir(os.path.join(os.fsencode(self.root), os.fsencode(path))))
        page = list(enumerate(names, 1))[start : start + 12]
        return b"".join(struct.pack("=QQII", n, n, len(name), 0) + name + bytes(-len(name) % 8) for n, name in page)

    def answer(self, opcode: int, node: int, request: bytes) -> bytes | None:
        """Returns the reply, or None while the request hangs."""
        path = self.paths[node]
        if opcode == LOOKUP:
            path = os.path.join(path, os.fsdecode(request.rstrip(b"\0")))
        with open(self.faults) as file:
            faults = [line.split() for line in file]
        for kind, operation, prefix, *_ in faults:
            if operation == OPERATIONS.get(opcode) and ("/" + path).startswith(prefix):
                if kind == "hang":
                    return None
                raise OSError(errno.EIO, path)
        if opcode == INIT:
            return struct.pack("=II", 7, 31).ljust(64, b"\0")
        if opcode == LOOKUP:
            attributes = self.attributes(path)
            if path not in self.paths:
                self.paths.append(path)
            return struct.pack("=Q32x", self.paths.index(path)) + attributes
        if opcode == GETATTR:
            return bytes(16) + self.attributes(path)
        if opcode in (OPEN, OPENDIR):
            if struct.unpack_from("=I", request)[0] & os.O_ACCMODE:
                raise OSError(errno.EROFS, path)
            return struct.pack("=QI4x", 0, DIRECT_IO if opcode == OPEN else 0)
        if opcode == READDIR:
            return self.entries(path, struct.unpack_from("=8xQ", request)[0])
        if opcode == READ:
            position, length = struct.unpack_from("=8xQI", request)
            with open(self.reads, "a") as file:
                print(path, position, file=file)
            bad = [(int(it[2]), int(it[3])) for it in faults if it[:2] == ["bad", "/" + path]]
            if any(start < position + length and position < end for start, end in bad):
                raise OSError(errno.EIO, path)
            with open(os.path.join(self.root, path), "rb") as file:
                return os.pread(file.fileno(), length, position)
        if opcode == STATFS:
            return struct.pack("=5Q3I28x", *[1 << 24] * 5, 4096, 255, 4096)
        if opcode in (RELEASE, RELEASEDIR):
            return b""
        raise OSError(errno.ENOSYS, "not needed for reading")


def main(root: str, mount_point: str, faults: str, reads: str) -> None:
    disk, kernel = Disk(root, faults, reads), os.open("/dev/fuse", os.O_RDWR)
    options = f"fd={kernel},rootmode=40755,user_id=0,group_id=0".encode()
    if ctypes.CDLL(None, use_errno=True).mount(b"disk", os.fsencode(mount_point), b"fuse", 0, options) != 0:
        sys.exit(f"cannot mount FUSE: {os.strerror(ctypes.get_errno())}")
    print("mounted", flush=True)
    waiting: list[bytes] = []
    while True:
        if select.select([kernel], [], [], 0.1)[0]:
            waiting.append(os.read(kernel, 1 << 18))
        requests, waiting = waiting, []
        for request in requests:
            opcode, unique, node = struct.unpack_from("=4xIQQ", request)
            if opcode in WITHOUT_REPLY:
                continue
            try:
                error, reply = 0, disk.answer(opcode, node, request[IN_HEADER_BYTES:])
            except OSError as failure:
                error, reply = failure.errno or errno.EIO, b""
            if reply is None:
                waiting.append(request)
            else:
                os.write(kernel, struct.pack("=IiQ", 16 + len(reply), -error, unique) + reply)


if __name__ == "__main__":
    main(*sys.argv[1:])
