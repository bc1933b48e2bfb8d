/* The body of struct store, for store/'s own files. */
#ifndef CORRAL_STORE_STORE_INTERNAL_H
#define CORRAL_STORE_STORE_INTERNAL_H

#include "store/chapters.h"
#include "store/checkpoint.h"
#include "store/lock.h"
#include "store/log.h"
#include "store/old/leveldb_scan.h"
#include "store/reserve.h"
#include "store/state.h"
#include "store/store.h"
#include "store/volume.h"

struct store {
    struct volume volume;
    struct volume checkpoint_volume; /* the checkpoint's, once the store is
                                      * open */
    struct store_options options;
    struct lock locks[2];
    struct state state;
    struct log log;
    struct checkpoint checkpoint;
    struct chapters chapters;
    struct reserve reserves[2];
    size_t dirs_count; /* 1: log and data share a directory */
    struct durable_state durable;
    char checkpoint_dir[VOLUME_PATH_SIZE];
    /* Where an older release's checkpoint is rewritten. */
    char copy_dir[VOLUME_PATH_SIZE];
    bool fresh;                  /* the directories were empty */
    bool repair_state;           /* one of the state files must be repaired */
    struct leveldb_scan leveldb; /* of an older release's checkpoint */
    bool failed;
    bool looked;          /* at the free space, at least once */
    bool low;             /* as store_space() has last said */
    uint64_t old_at;      /* its answer is old when so much is written */
    unsigned idle_rounds; /* since the last op */
    /* Of store_stats, loaded and stored atomically. */
    uint64_t data_bytes, log_bytes, damaged;
};

/* ---- examine.c */
/* Verifies state, log and checkpoint; changes nothing. ERR_CORRUPT,
 * ERR_INVALID, ERR_IO, reported to the volume. */
int store_examine(struct store *store);
/* With the marker known, checks that the parts belong together. */
int store_compare(struct store *store);
/* Opens the checkpoint, an older release's from a new copy: its directory does
 * not change. */
int store_open_checkpoint(struct store *store);

/* ---- set_aside.c */
/* After ERR_CORRUPT, with everything closed but the locks: sets the data aside,
 * and makes an empty store that is recovering and keeps the promised epoch.
 * ERR_IO. */
int store_set_aside(struct store *store);
/* Moves log and checkpoint from dir to kept, a directory in it, which it makes.
 * ERR_IO. */
int store_move_files(struct store *store, const char *dir, const char *kept);
void store_remove_kept(const char *path); /* as far as possible */
/* The N of the last damaged.N that has data; 0: there is none. */
uint64_t store_kept_aside(const struct store *store);

/* ---- checkpoint_thread.c */
/* A full disk while a snapshot is received is fatal. */
int store_room_to_stage(struct store *store, int err);
/* ERR_CORRUPT in our own files records the damage, and is fatal: ERR_IO, as
 * store_failure() then names file and offset. */
int store_own_damage(struct store *store, int err);
/* While no operation of the checkpoint runs. */
void store_find_merge_room(struct store *store, uint64_t free_bytes);

/* Begins a chapter of the history if one is due; while no operation of the
 * checkpoint runs. */
void store_serve_history(struct store *store);

/* ---- store.c */
/* Returns whether that freed space. */
bool store_release_reserves(struct store *store);
/* Returns ERR_IO, with the text of a full disk. */
int store_no_space(struct store *store, const char *operation,
                   const char *file);

/* ---- open.c */
/* Parts of store_open() that store_verify() uses, too. */
struct store *store_create(const struct store_options *options);
void store_destroy(struct store *store);
int store_enter(struct store *store); /* directories and locks */
/* Writes the reason into error, and destroys the store. Returns err. */
int store_refuse(struct store *store, int err, char *error, size_t error_size);
void store_measure(struct store *store); /* counts the directories' bytes */

#endif
