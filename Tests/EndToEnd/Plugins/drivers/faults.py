"""Faults that a test sets for the calls to a driver. Each is a file that all hosts share."""

import enum


class Action(enum.Enum):
    HANG = "wait before the call takes effect"
    WITHHOLD = "take effect, then withhold the response"
    FAIL = "return an error"
    CRASH = "take effect, then die of SIGKILL"
    PRETEND = "report success without any effect"


class Fault:
    """Applies to every matching call from `set` until `clear`."""

    def __init__(self, shared, node, plugin, method, key=""):
        self.call = {"node": node, "plugin": plugin, "method": method, "key": key}
        self._path = shared / "faults" / "~".join(self.call.values()).replace("/", "_")

    def set(self, action):
        draft = self._path.with_name("." + self._path.name)
        draft.write_text(action.name)
        draft.rename(self._path)
        return self

    def clear(self):
        self._path.unlink(missing_ok=True)

    @property
    def action(self):
        try:
            return Action[self._path.read_text()]
        except FileNotFoundError:
            return None
