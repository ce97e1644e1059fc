// This target has no interface; see key_usage.c.
