#pragma once

/// Returns the abbreviated commit that this executable was built from, or "unknown".
const char *_Nonnull taffrail_build_commit(void);
