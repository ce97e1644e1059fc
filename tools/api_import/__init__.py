"""The implementation of tools/import-api."""
