#include "CBuildCommit.h"

// Package.swift defines the macro. Only the executable links this file, so a new commit recompiles
// no library.
const char *taffrail_build_commit(void) { return TAFFRAIL_COMMIT; }

// Only a release build optimizes C.
bool taffrail_build_is_optimized(void) {
#ifdef __OPTIMIZE__
  return true;
#else
  return false;
#endif
}
