#!/usr/bin/env python3
"""Writes assets/overview.png and assets/pictures/recovery.gif from the real program.

Usage: assets/pictures/record.py target/release/krescue
Needs the Python packages pyte and pillow, and the DejaVu fonts (fonts-dejavu-core on Debian).
"""

import fcntl
import os
import pty
import re
import select
import struct
import subprocess
import sys
import termios
import time
from pathlib import Path
from types import TracebackType

import pyte
from PIL import Image

from screen import Screen, draw

ASSETS = Path(__file__).resolve().parent.parent
TIMEOUT_SECONDS = 60


class Demo:
    """`krescue demo` in a pseudo-terminal."""

    def __init__(self, program: str, columns: int, rows: int) -> None:
        self.screen = Screen(columns, rows)
        self.stream = pyte.ByteStream(self.screen)
        self.terminal, child = pty.openpty()
        fcntl.ioctl(child, termios.TIOCSWINSZ, struct.pack("HHHH", rows, columns, 0, 0))
        self.process = subprocess.Popen(
            [program, "demo"],
            stdin=child,
            stdout=child,
            stderr=child,
            env={"TERM": "xterm-256color", "LANG": "C.UTF-8", "TZ": "UTC"},
            start_new_session=True,
        )
        os.close(child)

    def __enter__(self) -> "Demo":
        return self

    def __exit__(self, kind: type | None, error: BaseException | None, trace: TracebackType | None) -> None:
        self.process.terminate()
        self.process.wait()
        os.close(self.terminal)

    def press(self, keys: str) -> None:
        os.write(self.terminal, keys.encode())

    def wait_for(self, pattern: str) -> re.Match[str]:
        """Reads until a whole frame matches `pattern`."""
        deadline = time.monotonic() + TIMEOUT_SECONDS
        while True:
            while select.select([self.terminal], [], [], 0.05)[0]:
                self.stream.feed(os.read(self.terminal, 65536))
            text = "\n".join(self.screen.display)
            if match := re.search(pattern, text, re.DOTALL):
                return match
            if time.monotonic() > deadline:
                sys.exit(f"the screen never showed {pattern!r}:\n{text}")

    def picture(self, pattern: str) -> Image.Image:
        self.wait_for(pattern)
        return draw(self.screen)


def overview(program: str) -> None:
    with Demo(program, 160, 42) as demo:
        # The trends need some samples: the clock starts at 10:03:09.
        demo.picture(r"10:03:5\d.*DO NOT START").save(ASSETS / "overview.png", optimize=True)


def recovery(program: str) -> None:
    frames: list[tuple[Image.Image, int]] = []
    with Demo(program, 120, 32) as demo:

        def step(keys: str, pattern: str, milliseconds: int) -> None:
            demo.press(keys)
            frames.append((demo.picture(pattern), milliseconds))

        for percent in ("[1-9]", "[4-9]", "[7-9]"):
            step("", rf"CHECKING[^\n]*{percent}\d%|DO NOT START", 700)
        step("", "Next: press R", 3500)
        step("3:payments-1\r", "CRC mismatch at", 3500)
        step("1V", "Corrupt data", 3000)
        step("hR", "R Next step only", 3500)
        step("R", "RECORDS LOST", 3500)
        step("\r", "w Enable changes", 3500)
        step("w", r"\A(?!.*\(wait\)).*y/N", 1200)
        step("y", "Next: press B", 3500)
        step("B", "w Enable changes", 1500)
        step("w", r"\A(?!.*\(wait\)).*y/N", 800)
        step("y", "STARTING", 700)
        # The startup is shown at about twice its speed.
        while "HEALTHY" not in demo.screen.display[1]:
            time.sleep(1)
            step("", "STARTING|CHECKING|CATCHING UP|HEALTHY", 500)
        step("", "HEALTHY", 4000)
    images = [image.quantize(64, dither=Image.Dither.NONE) for image, _ in frames]
    durations = [milliseconds for _, milliseconds in frames]
    images[0].save(ASSETS / "pictures/recovery.gif", save_all=True, append_images=images[1:], duration=durations, loop=0)


def main() -> None:
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    program = str(Path(sys.argv[1]).resolve())
    overview(program)
    recovery(program)


if __name__ == "__main__":
    main()
