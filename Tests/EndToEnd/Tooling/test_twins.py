"""Tests the verdicts of the twin tests on scripted results."""

import pathlib
import sys
import unittest

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2]))

from Harness import twins


def verdict(*results):
    """Each result is upstream's value and ours, as two letters. Returns the verdict and the number of runs."""
    left = list(results)

    def run(_):
        upstream, ours = left.pop(0)
        return twins.Run({} if upstream == ours else {"place": (upstream, ours)}, {"place": upstream}.get)

    return twins.judge(run)[0], len(results) - len(left)


class VerdictTests(unittest.TestCase):
    def test_an_equal_run_is_not_repeated(self):
        self.assertEqual(verdict("aa", "ab"), (twins.EQUAL, 1))

    def test_a_race_of_upstream_is_excused(self):
        self.assertEqual(verdict("ba", "aa"), (twins.UPSTREAM_VARIES, 2))
        self.assertEqual(verdict("ba", "ca", "aa"), (twins.UPSTREAM_VARIES, 3))

    def test_a_race_of_taffrail_fails(self):
        self.assertEqual(verdict("ab", "aa"), (twins.TAFFRAIL_VARIES, 2))
        self.assertEqual(verdict("ab", "ca", "aa"), (twins.TAFFRAIL_VARIES, 3))
        self.assertFalse(twins.passes(twins.TAFFRAIL_VARIES))

    def test_a_lasting_difference_fails(self):
        self.assertEqual(verdict("ab", "ab", "ab", "aa"), (twins.DIFFERENT, 3))
        self.assertFalse(twins.passes(twins.DIFFERENT))


if __name__ == "__main__":
    unittest.main()
