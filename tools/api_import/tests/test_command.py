"""Runs tools/import-api on the fixture. In tools: python3 -B -m unittest api_import.tests.test_command"""

import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from . import fixture

COMMAND = Path(__file__).resolve().parents[2] / "import-api"


class CommandTests(unittest.TestCase):
    def setUp(self) -> None:
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.root, self.tables = Path(directory.name, "kubernetes"), Path(directory.name, "tables")
        self.write(fixture.checkout())
        self.tables.mkdir()
        for name in ("prerelease-versions.tsv", "omitted-markers.tsv"):
            (self.tables / name).touch()
        self.run_tool(0, self.root)

    def write(self, files: dict[str, str]) -> None:
        for name, text in files.items():
            (self.root / name).parent.mkdir(parents=True, exist_ok=True)
            (self.root / name).write_text(text)

    def edit(self, name: str, old: str, new: str) -> None:
        text = (self.root / name).read_text()
        self.assertIn(old, text)
        self.write({name: text.replace(old, new)})

    def contents(self) -> dict[str, str]:
        return {path.name: path.read_text() for path in self.tables.iterdir()}

    def rows(self, name: str) -> list[str]:
        return self.contents()[name].replace("\t", "|").splitlines()[1:]

    def run_tool(self, status: int, *arguments: str | Path) -> str:
        """Returns the output. A run that fails or has an option must leave the tables as they are."""
        before = self.contents()
        command: list[str | Path] = [sys.executable, COMMAND, "--tables", self.tables, *arguments]
        result = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        self.assertEqual(result.returncode, status, result.stdout)
        if status or len(arguments) > 1:
            self.assertEqual(self.contents(), before)
        return result.stdout

    def changes(self, source: Path) -> list[str]:
        lines = self.run_tool(0, "--changes", source).splitlines()
        return [" ".join(line.split()) for line in lines if line.startswith(" ")]

    def test_import(self) -> None:
        self.assertEqual({name: self.rows(name) for name in fixture.TABLES}, fixture.TABLES)

    def test_check_reports_a_difference(self) -> None:
        self.run_tool(0, "--check", self.root)
        self.edit(fixture.PROTO, "color = 2", "color = 7")
        self.assertIn("color\tstring\t7", self.run_tool(1, "--check", self.root))
        self.run_tool(0, self.root)
        self.run_tool(0, "--check", self.root)

    def test_omitted_marker_must_exist_upstream(self) -> None:
        (self.tables / "omitted-markers.tsv").write_text(f'{fixture.TOYS}.Kite\tcolor\tdefault="red"\treason\n')
        self.run_tool(0, self.root)
        self.assertIn(f"{fixture.TOYS}.Kite|color|string|2|optional string|", self.rows("fields.tsv"))
        self.edit(fixture.OPENAPI, '"red"', '"blue"')
        self.assertIn("remove the row", self.run_tool(2, self.root))

    def test_prerelease_version_is_imported_if_listed(self) -> None:
        self.write({
            fixture.DISCOVERY.replace("v1.", "v1beta1."): fixture.checkout()[fixture.DISCOVERY],
            fixture.OPENAPI.replace("v1_", "v1beta1_"): fixture.checkout()[fixture.OPENAPI],
        })
        (self.tables / "prerelease-versions.tsv").write_text("toys.k8s.io/v1beta1\treason\n")
        self.run_tool(0, self.root)
        self.assertIn("toys.k8s.io|v1beta1|kites|Name|string|name|0", self.rows("table-columns.tsv"))
        (self.tables / "prerelease-versions.tsv").write_text("toys.k8s.io/v1alpha1\treason\n")
        self.assertIn("does not serve toys.k8s.io/v1alpha1", self.run_tool(2, self.root))

    def test_wrong_directory(self) -> None:
        self.assertIn("no Kubernetes API sources", self.run_tool(2, self.root / "missing"))
        self.assertIn("no Kubernetes API sources", self.run_tool(2, "--changes", self.root / "pkg"))
        self.assertIn("compare this one with --changes", self.run_tool(2, self.root / fixture.API))

    def test_truncated_file(self) -> None:
        self.edit("api/discovery/api__v1.json", "Ball", "Orb")  # A successful import would now write.
        for name, end in [
            (fixture.OPENAPI, "required"), (fixture.DISCOVERY, "verbs"), (fixture.PROTO, "color"),
            (fixture.PROTO, "message Tail"), (fixture.TYPES, "\tColor"), (fixture.TYPES, "type Tail"),
            (fixture.PRINTERS, "func printKite"), (fixture.PRINTERS, "Wing"), (fixture.GATES, "- name: Wind"),
            (fixture.STORE, "func New"),
        ]:
            with self.subTest(name=name, end=end):
                text = fixture.checkout()[name]
                self.write({name: text[: text.index(end)]})
                self.assertIn(name, self.run_tool(2, self.root))
                self.write({name: text})

    def test_malformed_document(self) -> None:
        self.edit(fixture.DISCOVERY, '"verbs"', '"nouns"')
        self.assertIn("unknown structure", self.run_tool(2, self.root))

    def test_no_changes(self) -> None:
        self.assertEqual(self.changes(self.root), [])
        self.assertEqual(self.changes(self.root / fixture.API), [])

    def test_changes(self) -> None:
        shutil.rmtree(self.root / fixture.API / "toys/v1beta1")
        self.write(fixture.package(f"{fixture.API}/toys/v2", "toys.k8s.io", "Top"))
        self.write(fixture.package(f"{fixture.API}/games/v1alpha1", "games.k8s.io", "Die"))
        self.edit(fixture.TYPES, "\t// +featureGate=KiteTails\n", "")
        self.edit(fixture.TYPES, '\tColor *Color `json:"color"', '\t// +featureGate=Wind\n\tLine *Frame `json:"line"')
        self.edit(fixture.TYPES, "map[string]int64", "[]Color")
        self.assertEqual(self.changes(self.root / fixture.API), [
            "new games.k8s.io/v1alpha1",
            "new toys.k8s.io/v2",
            "removed toys.k8s.io/v1beta1",
            "new games.k8s.io/v1alpha1 Die",
            "promoted toys.k8s.io/v2 Top from v1beta1",
            "removed toys.k8s.io/v1beta1 Top remains in v2",
            "new toys.v1.Frame",
            "promoted toys.v2.Top from v1beta1",
            "new toys.v1.Kite.line toys.v1.Frame; gate Wind",
            "promoted toys.v1.Kite.tails no longer tagged with KiteTails",
            "changed toys.v1.Tail.knots map:integer:int64 -> []string",
            "removed toys.v1.Kite.color",
        ])

    def test_changes_follow_a_served_version_to_its_successor(self) -> None:
        directory = self.root / fixture.API / "toys"
        (directory / "v1").rename(directory / "v2")
        self.edit(fixture.TYPES.replace("v1", "v2"), 'json:"knots"', 'json:"bows"')
        found = self.changes(self.root)
        self.assertIn("removed toys.k8s.io/v1 Kite served; remains in v2", found)
        self.assertEqual(found[-2:], ["new toys.v2.Tail.bows map:integer:int64", "removed toys.v1.Tail.knots"])

    def test_changes_report_the_stage_of_a_gate(self) -> None:
        self.edit(fixture.GATES, fixture.gate("KiteTails", "Beta", "false"), fixture.gate("KiteTails", "GA", "true"))
        expected = "promoted toys.v1.Kite.tails gate KiteTails (GA, on); was Beta, off"
        self.assertEqual(self.changes(self.root), [expected])
