"""Bind mounts."""

import ctypes
import os

_libc = ctypes.CDLL(None, use_errno=True)
_REMOUNT, _BIND = 32, 4096
_FLAGS = {"ro": 1, "nosuid": 2, "nodev": 4, "noexec": 8}


def _check(result, path):
    if result != 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()), path)


def is_mounted(path):
    with open("/proc/self/mountinfo") as table:
        return any(line.split()[4] == path for line in table)


def bind(source, target, options):
    _check(_libc.mount(source.encode(), target.encode(), None, _BIND, None), target)
    if flags := sum(_FLAGS[option] for option in set(options)):
        _check(_libc.mount(None, target.encode(), None, _REMOUNT | _BIND | flags, None), target)


def unmount(path):
    if is_mounted(path):
        _check(_libc.umount(path.encode()), path)
