#pragma once

struct taffrail_machine_code {
  const unsigned char *_Nonnull start;
  long count;
};

/// Position-independent machine code of the pause process. The first byte is the entry point.
struct taffrail_machine_code taffrail_pause_code(void);
