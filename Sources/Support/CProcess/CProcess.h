// What glibc has for processes and its Swift overlay does not show: available since 2.34.
#pragma once
#include <spawn.h>
#include <sys/syscall.h>
#include <sys/types.h>
#include <unistd.h>

extern int posix_spawn_file_actions_addclosefrom_np(posix_spawn_file_actions_t *actions, int from);
extern int posix_spawn_file_actions_addchdir_np(
    posix_spawn_file_actions_t *actions, const char *path);

// glibc has a wrapper only since 2.36, and Swift cannot call the variadic `syscall`.
static inline int taffrail_pidfd_open(pid_t pid) { return (int)syscall(SYS_pidfd_open, pid, 0); }

extern char **environ;
// Swift takes a global pointer for a variable that anybody may change.
static inline char **taffrail_environment(void) { return environ; }
