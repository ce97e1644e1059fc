#pragma once

#include <stdbool.h>

/// Returns the abbreviated commit that this executable was built from, or "unknown".
const char *_Nonnull taffrail_build_commit(void);

/// Returns false for a quick or a debug build.
bool taffrail_build_is_optimized(void);
