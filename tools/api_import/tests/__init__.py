"""Tests of tools/import-api."""
