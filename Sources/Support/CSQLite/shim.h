#include <sqlite3.h>
#include <sys/syscall.h>
#include <unistd.h>

// The function takes its option's arguments as C's `...`, which Swift can't call.
static inline int taffrail_sqlite_count_no_memory(void) {
  return sqlite3_config(SQLITE_CONFIG_MEMSTATUS, 0);
}

// Likewise. Closing the connection then leaves the write-ahead log as it is.
static inline int taffrail_sqlite_keep_log(sqlite3 *connection) {
  return sqlite3_db_config(connection, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, (int *)0);
}

// The C library shows sync_file_range(2) only to who defines _GNU_SOURCE, which a module can't.
// 2: SYNC_FILE_RANGE_WRITE, begin to write what is not on its way yet, and wait for nothing.
static inline void taffrail_begin_writing(int descriptor, long long offset, long long count) {
#if defined(__linux__) && defined(__LP64__) && defined(SYS_sync_file_range)
  syscall(SYS_sync_file_range, descriptor, offset, count, 2);
#endif
}
