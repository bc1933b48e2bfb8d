/* Verifies LevelDB's files before LevelDB opens them. LevelDB itself cannot
 * distinguish a torn write from corruption, silently skips invalid records, and
 * does not report offsets.
 *
 * The scan checks the CURRENT file, every record of the manifest and of the
 * logs that are still needed, and every block of every live table. It also
 * checks that all files in the manifest exist. The formats are described in
 * LevelDB's doc/log_format.md and doc/table_format.md. */
#ifndef CORRAL_STORE_OLD_LEVELDB_SCAN_H
#define CORRAL_STORE_OLD_LEVELDB_SCAN_H

#include "base/buf.h"
#include "base/map.h"
#include "store/store_fs.h"

/* Describes whether a file ends in an incomplete write, and where to truncate
 * it. */
struct leveldb_tail {
    char path[STORE_PATH_SIZE];
    bool torn;
    uint64_t offset;
};

struct leveldb_scan {
    bool exists; /* True if the directory contains a database. */
    struct leveldb_tail manifest, log;
};

/* Verifies the LevelDB database in dir, or sets scan->exists to false if there
 * is none. Returns ERR_CORRUPT after reporting corruption with
 * store_fs_report_corruption(), or ERR_IO. */
int leveldb_scan(struct store_fs *fs, const char *dir,
                 struct leveldb_scan *scan);
/* Truncates the torn tails that the scan found, because LevelDB refuses to open
 * some files that have one. */
int leveldb_truncate_torn_tails(struct store_fs *fs,
                                const struct leveldb_scan *scan);

/* ---- leveldb_log.c: verifies a log file, which stores records in 32 kB
 * blocks. */
typedef int leveldb_record_fn(void *arg, struct slice record);
struct leveldb_log {
    struct store_fs *fs;
    const char *path;
    /* True for the newest log or manifest, which may have a torn tail. */
    bool last;
    /* Called for each record, unless NULL. An error stops the scan. */
    leveldb_record_fn *found;
    void *arg;
};
int leveldb_log_scan(const struct leveldb_log *log, struct leveldb_tail *tail);

/* ---- leveldb_manifest.c: finds the files that belong to the database. */
struct leveldb_table {
    struct map_link link; /* Keyed by the table's file number. */
    uint64_t size;
};
struct leveldb_version {
    struct map tables;
    uint64_t log_number, prev_log_number;
    bool has_log, has_next, has_sequence;
};
/* Reads a manifest and applies all its edits to `version`. Reports corruption
 * and returns ERR_CORRUPT if an edit is invalid. */
int leveldb_version_load(struct store_fs *fs, const char *path,
                         struct leveldb_version *version,
                         struct leveldb_tail *tail);
void leveldb_version_deinit(struct leveldb_version *version);

/* ---- leveldb_table.c: verifies one table file, using `file` as a scratch
 * buffer. */
int leveldb_table_scan(struct store_fs *fs, const char *path, uint64_t size,
                       struct buf *file);

/* Helpers for LevelDB's little-endian integers and masked CRCs. */
uint32_t leveldb_load32(const uint8_t *p);
bool leveldb_crc_matches(struct slice bytes, uint32_t masked);

#endif
