"""The command line of tools/import-api."""

import argparse
import sys
from pathlib import Path

from . import changes, checkout, feature_gates, importer, tables
from .files import InputError
from .go_api import GoAPI

DESCRIPTION = """\
Derives the tables in tools/api from a checkout of kubernetes/kubernetes.
Run tools/catalogue afterwards. tools/api/README.md describes the tables."""
EPILOG = """\
Exit status: 0 on success, 1 if --check finds a difference, and 2 for bad
input, which changes nothing."""


def main() -> int:
    parser = argparse.ArgumentParser(
        prog="tools/import-api", description=DESCRIPTION, epilog=EPILOG, formatter_class=argparse.RawTextHelpFormatter
    )
    parser.add_argument("checkouts", metavar="CHECKOUT", type=Path, nargs="+", help="Root of upstream's sources.")
    mode = parser.add_mutually_exclusive_group()
    mode.add_argument("--check", action="store_true", help="Write nothing; print the rows that differ.")
    mode.add_argument(
        "--changes",
        action="store_true",
        help="Write nothing; list new, promoted, changed and removed\nversions, resources, types and fields. Also "
        "accepts\ncheckouts of kubernetes/api and kubernetes/apimachinery.",
    )
    parser.add_argument(
        "--tables",
        metavar="DIRECTORY",
        type=Path,
        default=Path(__file__).resolve().parents[1] / "api",
        help="Directory of the tables. Default: tools/api.",
    )
    arguments = parser.parse_args()
    if len(arguments.checkouts) > 1 and not arguments.changes:
        parser.error("only --changes takes several checkouts")
    try:
        if arguments.changes:
            return _list_changes(arguments.checkouts, arguments.tables)
        return _import(arguments.checkouts[0], arguments.tables, arguments.check)
    except InputError as error:
        print(f"{parser.prog}: {error}", file=sys.stderr)
        return 2


def _import(root: Path, directory: Path, only_check: bool) -> int:
    derived = importer.derive(root, directory)
    differences = tables.differences(directory, derived)
    if not differences:
        print(f"All {sum(map(len, derived.values()))} rows of {len(derived)} tables match {root}.")
    elif only_check:
        print("\n".join(line for lines in differences.values() for line in lines))
        print(f"out of date: {', '.join(differences)}; run tools/import-api without --check", file=sys.stderr)
        return 1
    else:
        tables.write(directory, {name: derived[name] for name in differences})
        print(f"Wrote {', '.join(differences)}. Run tools/catalogue next.")
    return 0


def _list_changes(roots: list[Path], directory: Path) -> int:
    modules: dict[str, Path] = {}
    gate_states: dict[str, feature_gates.State] = {}
    for root in roots:
        found = checkout.modules(root)
        if repeated := sorted(set(found) & set(modules)):
            raise InputError(f"two checkouts contain {repeated[0]}; pass only one of them")
        modules |= found
        if checkout.is_kubernetes(root):
            gate_states = feature_gates.states(root)
    comparison = changes.Comparison(changes.Baseline(directory), GoAPI(modules), gate_states)
    print(changes.report(comparison.changes()))
    missing = [module for module in checkout.MODULES if module not in modules]
    if not gate_states:
        print(f"Not compared without kubernetes/kubernetes: {', '.join([*missing, 'the stages of feature gates'])}.")
    return 0
