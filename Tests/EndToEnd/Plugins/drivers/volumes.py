"""The test driver's storage system: directories and image files that all hosts share."""

import contextlib
import fcntl
import json

# Real handles contain characters that are special in paths.
HANDLE_PREFIX = "pool/../#"


class Volume:
    """A volume is named after its claim. `data` is a directory, or the image of a block volume."""

    def __init__(self, shared, handle):
        self.name = handle.removeprefix(HANDLE_PREFIX)
        self.handle = HANDLE_PREFIX + self.name
        self.directory = shared / "volumes" / self.name
        self.data = self.directory / "data"

    def create(self, size, device=None):
        """A new directory has the file `seed`, which holds the volume's name."""
        self.directory.mkdir(exist_ok=True)
        if not device:
            self.data.mkdir()
            (self.data / "seed").write_text(self.name + "\n")
        state = {
            "size": size,
            "file_system_size": size,
            "source": device or str(self.data),
            "attached": [],
            "staged": {},  # Staging paths by node.
            "published": {},  # Nodes by target path.
        }
        (self.directory / "state").write_text(json.dumps(state))

    @contextlib.contextmanager
    def edit(self):
        """Yields the state under a lock, and saves it unless the block raises."""
        with open(self.directory / "state", "r+") as file:
            fcntl.flock(file, fcntl.LOCK_EX)
            state = json.load(file)
            yield state
            draft = json.dumps(state)
            # One write and no truncation, so that a host can lose power at any point.
            size = file.tell()
            file.seek(0)
            file.write(draft.ljust(size))

    @property
    def state(self):
        with self.edit() as state:
            return state
