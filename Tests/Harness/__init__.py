"""The wait, processes, API client and clusters of all Python tests. Needs only the standard library.

A script appends `Tests` to `sys.path` before it imports this package or its suite's helpers.
"""
