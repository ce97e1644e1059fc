"""The modes of a server's files."""

import os
import pathlib
import stat
import sys
import unittest

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2]))

from server import ServerTest


class Files(ServerTest):
    def test_an_open_umask_opens_nothing(self):
        self.addCleanup(os.umask, os.umask(0))
        self.start()
        self.sandbox.output("taffrail", "backup", "make", "--data", self.path("data/store"), self.path("backup"))
        modes = {
            os.path.relpath(path, self.directory): stat.S_IMODE(os.lstat(path).st_mode)
            for parent, directories, files in os.walk(self.directory)
            for path in (os.path.join(parent, name) for name in directories + files)
        }
        self.assertEqual([path for path, mode in modes.items() if mode & 0o022], [])
        for path in ["backup", "data/kubeconfig", "data/pki/ca.key"]:
            self.assertEqual(modes[path], 0o600, path)


if __name__ == "__main__":
    unittest.main(verbosity=2)
