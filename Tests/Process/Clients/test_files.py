"""The modes of a server's files."""

import os
import stat
import unittest

from server import BINARY, ServerTest, run


class Files(ServerTest):
    def test_an_open_umask_opens_nothing(self):
        self.addCleanup(os.umask, os.umask(0))
        self.start()
        run(BINARY, "backup", "make", "--data", self.path("data/store"), self.path("backup"))
        modes = {
            os.path.relpath(path, self.directory): stat.S_IMODE(os.lstat(path).st_mode)
            for parent, directories, files in os.walk(self.directory)
            for path in (os.path.join(parent, name) for name in directories + files)}
        self.assertEqual([path for path, mode in modes.items() if mode & 0o022], [])
        for path in ["backup", "data/kubeconfig", "data/pki/ca.key"]:
            self.assertEqual(modes[path], 0o600, path)


if __name__ == "__main__":
    unittest.main()
