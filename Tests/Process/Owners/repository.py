"""A bare Git repository of manifests, and a clone that pushes to it."""

import json
import pathlib
import re
import shutil


class Repository:
    def __init__(self, sandbox, name, branch="main"):
        self.branch = branch
        self.sandbox, self.clone = sandbox, pathlib.Path(sandbox.directory, name)
        self.url = f"file://{self.clone}.git"
        sandbox.output("git", "init", "--bare", "--initial-branch", "main", f"{self.clone}.git")
        sandbox.output("git", "clone", self.url, str(self.clone))
        sandbox.output("git", "config", "--global", "user.name", "Developer")
        sandbox.output("git", "config", "--global", "user.email", "developer@example.com")
        self.git("symbolic-ref", "HEAD", f"refs/heads/{branch}")

    def git(self, *arguments):
        return self.sandbox.output("git", "-C", str(self.clone), *arguments).strip()

    def commit(self, message, **directories):
        """Replaces the objects of each directory, and returns the commit ID."""
        for path, objects in directories.items():
            shutil.rmtree(self.clone / path, ignore_errors=True)
            (self.clone / path).mkdir()
            for each in objects:
                name = f"{each['kind'].lower()}-{each['metadata']['name']}.json"
                (self.clone / path / name).write_text(json.dumps(each, indent=2) + "\n")
        self.git("add", "--all")
        self.git("commit", "--message", message)
        return self.git("rev-parse", "HEAD")

    def objects(self, path):
        return [json.loads(file.read_text()) for file in sorted((self.clone / path).iterdir())]

    def push(self):
        """Returns the ID of the pushed commit."""
        self.git("push", "origin", f"HEAD:{self.branch}")
        return self.git("rev-parse", "HEAD")

    def follow(self, answer):
        """Runs the revert and the push that `why --repo` has printed, and returns the pushed commit ID."""
        (push,) = re.findall("Then push: `(.*)`", "\n".join(answer["undoNotes"]))
        self.sandbox.output("sh", "-ec", f"{answer['undo']}\n{push}")
        self.git("pull", "--ff-only", "origin", self.branch)
        return self.git("rev-parse", "HEAD")
