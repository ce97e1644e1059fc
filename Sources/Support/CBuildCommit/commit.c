#include "CBuildCommit.h"

// Package.swift defines the macro. Only the executable links this file, so a new commit recompiles
// no library.
const char *taffrail_build_commit(void) { return TAFFRAIL_COMMIT; }
