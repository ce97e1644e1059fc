"""The record of calls to the test drivers, in a file that all hosts share."""

import json
import os
import threading


class Journal:
    """Each entry has a node, a plugin, a method, a key (a volume or claim) and a phase."""

    def __init__(self, shared):
        self.path = shared / "journal"
        self._entries, self._offset, self._lock = [], 0, threading.Lock()

    def append(self, **entry):
        descriptor = os.open(self.path, os.O_WRONLY | os.O_APPEND | os.O_CREAT)
        os.write(descriptor, json.dumps(entry).encode() + b"\n")
        os.close(descriptor)

    def violation(self, key, rule):
        """Records a breach of a protocol, which fails the test."""
        self.append(phase="violation", key=key, rule=rule)

    def find(self, **fields):
        """Returns the entries that have all the fields, oldest first."""
        with self._lock, open(self.path, "a+b") as file:
            file.seek(self._offset)
            for line in file:
                if line.endswith(b"\n"):
                    self._entries.append(json.loads(line))
                    self._offset += len(line)
            return [entry for entry in self._entries if fields.items() <= entry.items()]
