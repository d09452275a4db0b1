"""Runs a command, and prints the peak memory of all its processes in KiB."""
import ctypes
import os
import resource
import subprocess
import sys

PR_SET_CHILD_SUBREAPER: int = 36

# A command does not wait for its job, so this process adopts the job.
ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
code: int = subprocess.call(sys.argv[1:], stdout=subprocess.DEVNULL)
try:
    while True:
        os.wait()
except ChildProcessError:
    pass
print(resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss)
sys.exit(code)
