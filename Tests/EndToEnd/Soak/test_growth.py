"""Tests the verdicts of the soak on synthetic series."""

import unittest

import growth

SAWTEETH = [[30 * ((n + phase) % period) / period for n in range(60)] for period in range(2, 21) for phase in range(20)]


def is_flat(value, unit="memory (MB)", noise=(0,) * 60):
    return growth.trend([value(n) + noise[n] for n in range(60)], unit)[2]


class GrowthTests(unittest.TestCase):
    def test_a_sawtooth_is_flat_at_every_period_and_phase(self):
        for sawtooth in SAWTEETH:
            self.assertTrue(is_flat(lambda n: 100, noise=sawtooth), sawtooth)

    def test_a_sawtooth_hides_no_leak(self):
        for sawtooth in SAWTEETH:
            self.assertFalse(is_flat(lambda n: 100 + n * 0.75, noise=sawtooth), sawtooth)

    def test_a_steady_leak_has_no_allowance(self):
        self.assertFalse(is_flat(lambda n: 500 + n / 8))
        self.assertFalse(is_flat(lambda n: 4000 + n, "metric series"))
        self.assertFalse(is_flat(lambda n: 400 + n // 3, "descriptors"))

    def test_a_leak_may_start_late(self):
        self.assertFalse(is_flat(lambda n: 100 + max(0, n - 40)))

    def test_a_cache_may_fill_before_the_last_third(self):
        self.assertTrue(is_flat(lambda n: 3 * min(n, 35)))

    def test_only_requests_for_built_in_resources_may_add_series(self):
        self.assertFalse(is_flat(lambda n: 200 if n < 42 else 240, "metric series"))
        counted = ['apiserver_request_total{group="g7.example.com"}', 'workqueue_depth{name="a"}']
        self.assertEqual(growth.counted([*counted, 'apiserver_request_total{group="apps"}']), counted)

    def test_spikes_decide_nothing(self):
        self.assertTrue(is_flat(lambda n: 900 if n > 57 else 100))
        self.assertFalse(is_flat(lambda n: 900 if n == 30 else 100 + n))

    def test_restarted_and_missing_processes(self):
        found = growth.discontinuities("abcd", {"a": 1, "b": 2, "c": 3}, {"a": 1, "b": 4, "e": 5})
        self.assertEqual(found, ["b has restarted", "c is not running", "d is not running"])


if __name__ == "__main__":
    unittest.main()
