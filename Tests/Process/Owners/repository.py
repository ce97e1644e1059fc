"""A bare Git repository of manifests, and a clone that pushes to it."""

import json
import pathlib
import shutil


class Repository:
    def __init__(self, sandbox, name):
        self.sandbox, self.clone = sandbox, pathlib.Path(sandbox.directory, name)
        self.url = f"file://{self.clone}.git"
        sandbox.output("git", "init", "--bare", "--initial-branch", "main", f"{self.clone}.git")
        sandbox.output("git", "clone", self.url, str(self.clone))
        self.git("config", "user.name", "Developer")
        self.git("config", "user.email", "developer@example.com")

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
        self.git("push", "origin", "HEAD:main")
        return self.git("rev-parse", "HEAD")

    def follow(self, advice):
        """Runs a printed `git revert` at the top of the clone, pushes, and returns the new commit ID."""
        assert advice.startswith("git revert "), advice
        self.sandbox.output("env", "-C", str(self.clone), "sh", "-ec", advice)
        return self.push()
