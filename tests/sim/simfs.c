/* Maintains the cached and the durable state of the simulated file system, and
 * decides what survives a power failure. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/mem.h"
#include "tests/sim/simfs_internal.h"

/* The number of unsynced directory changes at which the oldest one becomes
 * durable. Without a limit, directories that are never synced would make each
 * sync slower. */
#define MOVES_MAX 64
#define NODES_MIN 32

static _Thread_local struct simfs *current;

/* ---- Files */

static void set_size(struct buf *bytes, size_t size)
{
    if (size > bytes->len) {
        size_t more = size - bytes->len;

        memset(buf_extend(bytes, more), 0, more);
    }
    bytes->len = size;
}

static void put_bytes(struct buf *to, size_t offset, struct slice bytes)
{
    set_size(to, max_size(to->len, offset + bytes.len));
    memcpy(to->data + offset, bytes.ptr, bytes.len);
}

void simfs_account(struct simfs *fs, struct simfs_node *node)
{
    uint64_t blocks = node->type == SIMFS_DIR
                          ? 1
                          : (node->cached.len + SIMFS_BLOCK - 1) / SIMFS_BLOCK;

    fs->used_bytes -= node->charged;
    node->charged = node->links + node->opens > 0 ? blocks * SIMFS_BLOCK : 0;
    fs->used_bytes += node->charged;
}

static void add_unsynced(struct simfs *fs, struct simfs_node *node,
                         struct simfs_write write)
{
    node->unsynced = mem_grow(node->unsynced, &node->unsynced_capacity,
                              node->unsynced_count + 1, sizeof(write));
    node->unsynced[node->unsynced_count++] = write;
    node->modified_us = fs->now_us;
    simfs_account(fs, node);
}

/* Records whole sectors, because a disk cannot store a write without the
 * earlier writes to the same sector. */
void simfs_write(struct simfs *fs, struct simfs_node *node, size_t offset,
                 struct slice bytes)
{
    size_t begin = offset - offset % SIMFS_SECTOR;
    size_t end = offset + bytes.len + SIMFS_SECTOR - 1;

    put_bytes(&node->cached, offset, bytes);
    end = min_size(end - end % SIMFS_SECTOR, node->cached.len);
    node->data_end = max_size(node->data_end, end);
    add_unsynced(fs, node,
                 (struct simfs_write){.offset = begin,
                                      .len = end - begin,
                                      .at = node->unsynced_bytes.len});
    buf_append(&node->unsynced_bytes,
               slice_make(node->cached.data + begin, end - begin));
}

void simfs_resize(struct simfs *fs, struct simfs_node *node, size_t size)
{
    set_size(&node->cached, size);
    add_unsynced(fs, node,
                 (struct simfs_write){.resize = true, .offset = size});
}

/* Decides which of a sequence of unsynced changes survive. */
struct survival {
    struct prng *prng;
    uint64_t eighths; /* The probability that a change survives. */
    uint64_t limit;   /* No change survives after this many. */
};

#define ALL_SURVIVE ((struct survival){.eighths = 8, .limit = UINT64_MAX})

static struct survival draw_survival(struct simfs *fs)
{
    static const uint64_t eighths[] = {0, 0, 4, 4, 7, 8, 8, 8};

    return (struct survival){.prng = &fs->prng,
                             .eighths = eighths[prng_below(&fs->prng, 8)],
                             .limit = prng_below(&fs->prng, 2) == 0
                                          ? prng_below(&fs->prng, 8)
                                          : UINT64_MAX};
}

static bool survives(struct survival *survival)
{
    if (survival->limit == 0) {
        return false;
    }
    survival->limit--;
    return survival->eighths == 8 ||
           prng_below(survival->prng, 8) < survival->eighths;
}

/* Applies the surviving unsynced changes of a file to `to`. If a change of the
 * size is lost, the later writes are lost too, because they went to blocks that
 * the file does not own. */
static void apply_unsynced(const struct simfs_node *node, struct buf *to,
                           struct survival survival)
{
    for (size_t i = 0; i < node->unsynced_count; i++) {
        const struct simfs_write *write = &node->unsynced[i];

        if (write->resize) {
            if (!survives(&survival)) {
                return;
            }
            set_size(to, write->offset);
        }
        for (size_t at = 0; at < write->len; at += SIMFS_SECTOR) {
            if (survives(&survival)) {
                put_bytes(to, write->offset + at,
                          slice_make(node->unsynced_bytes.data + write->at + at,
                                     min_size(write->len - at, SIMFS_SECTOR)));
            }
        }
    }
}

static void flush_file(struct simfs_node *node, struct survival survival)
{
    apply_unsynced(node, &node->durable, survival);
    node->unsynced_count = 0;
    buf_deinit(&node->unsynced_bytes);
}

void simfs_fail_sync(struct simfs *fs, struct simfs_node *node)
{
    size_t size = node->durable.len;

    /* The journal commits the changes of the size in any case. */
    for (size_t i = 0; i < node->unsynced_count; i++) {
        if (node->unsynced[i].resize) {
            size = min_size(size, node->unsynced[i].offset);
        }
    }
    set_size(&node->durable, size);
    flush_file(node, draw_survival(fs));
    set_size(&node->durable, node->cached.len);
    node->stale = true;
}

void simfs_evict(struct simfs_node *node)
{
    if (node->stale) {
        buf_clear(&node->cached);
        buf_append(&node->cached, buf_bytes(&node->durable));
        apply_unsynced(node, &node->cached, ALL_SURVIVE);
        node->stale = false;
    }
}

/* ---- Directories */

static struct simfs_entry *find_entry(const struct simfs_entries *entries,
                                      const char *name)
{
    for (size_t i = 0; i < entries->count; i++) {
        if (strcmp(entries->items[i].name, name) == 0) {
            return &entries->items[i];
        }
    }
    return NULL;
}

struct simfs_node *simfs_find(const struct simfs_node *dir, const char *name)
{
    const struct simfs_entry *entry = find_entry(&dir->entries, name);

    return entry == NULL ? NULL : entry->node;
}

/* Points the name at node, or removes the name if node is NULL. Returns the
 * inode that had the name before, or NULL. */
static struct simfs_node *set_entry(struct simfs_entries *entries,
                                    const char *name, struct simfs_node *node)
{
    struct simfs_entry *entry = find_entry(entries, name);
    struct simfs_node *before = entry == NULL ? NULL : entry->node;

    if (entry != NULL) {
        *entry = entries->items[--entries->count];
    }
    if (node != NULL) {
        entries->items = mem_grow(entries->items, &entries->capacity,
                                  entries->count + 1, sizeof(*entry));
        entry = &entries->items[entries->count++];
        (void)snprintf(entry->name, sizeof(entry->name), "%s", name);
        entry->node = node;
    }
    return before;
}

/* Makes the selected directory changes durable, and keeps the others. */
static void flush_selected_moves(struct simfs *fs)
{
    size_t kept = 0;

    for (size_t i = 0; i < fs->moves_count; i++) {
        const struct simfs_move *move = &fs->moves[i];

        if (!move->selected) {
            fs->moves[kept++] = *move;
            continue;
        }
        if (move->from.dir != NULL) {
            (void)set_entry(&move->from.dir->durable_entries, move->from.name,
                            NULL);
        }
        if (move->to.dir != NULL) {
            (void)set_entry(&move->to.dir->durable_entries, move->to.name,
                            move->node);
        }
    }
    fs->moves_count = kept;
}

static bool same_name(const struct simfs_name *a, const struct simfs_name *b)
{
    return a->dir != NULL && a->dir == b->dir && strcmp(a->name, b->name) == 0;
}

/* Also selects the earlier changes of the names that a selected change uses,
 * because changes of one name become durable in order. */
static void select_prerequisites(struct simfs *fs)
{
    for (size_t i = fs->moves_count; i-- > 0;) {
        const struct simfs_move *later = &fs->moves[i];

        for (size_t k = 0; k < i && later->selected; k++) {
            struct simfs_move *move = &fs->moves[k];

            move->selected = move->selected ||
                             same_name(&move->from, &later->from) ||
                             same_name(&move->from, &later->to) ||
                             same_name(&move->to, &later->from) ||
                             same_name(&move->to, &later->to);
        }
    }
}

static void flush_moves(struct simfs *fs, struct survival survival)
{
    for (size_t i = 0; i < fs->moves_count; i++) {
        fs->moves[i].selected = survives(&survival);
    }
    select_prerequisites(fs);
    flush_selected_moves(fs);
    fs->moves_count = 0;
}

static void set_cached_entry(struct simfs *fs, const struct simfs_name *name,
                             struct simfs_node *node)
{
    struct simfs_node *before =
        set_entry(&name->dir->entries, name->name, node);

    if (node != NULL) {
        node->links++;
        simfs_account(fs, node);
    }
    if (before != NULL) {
        before->links--;
        simfs_account(fs, before);
    }
}

void simfs_move(struct simfs *fs, const struct simfs_name *from,
                const struct simfs_name *to, struct simfs_node *node)
{
    struct simfs_move move = {.node = node};

    if (from != NULL) {
        move.from = *from;
        set_cached_entry(fs, from, NULL);
    }
    if (to != NULL) {
        move.to = *to;
        set_cached_entry(fs, to, node);
    }
    if (fs->moves_count == MOVES_MAX) {
        fs->moves[0].selected = true;
        flush_selected_moves(fs);
    }
    fs->moves = mem_grow(fs->moves, &fs->moves_capacity, fs->moves_count + 1,
                         sizeof(move));
    fs->moves[fs->moves_count++] = move;
}

void simfs_sync(struct simfs *fs, struct simfs_node *node)
{
    if (node->type != SIMFS_DIR) {
        flush_file(node, ALL_SURVIVE);
        return;
    }
    for (size_t i = 0; i < fs->moves_count; i++) {
        struct simfs_move *move = &fs->moves[i];

        move->selected = move->from.dir == node || move->to.dir == node;
    }
    select_prerequisites(fs);
    flush_selected_moves(fs);
}

int simfs_resolve(struct simfs *fs, const char *path, struct simfs_name *name,
                  struct simfs_node **node)
{
    CHECK(path[0] == '/');
    *name = (struct simfs_name){0};
    *node = fs->root;
    for (path += strspn(path, "/"); *path != '\0'; path += strspn(path, "/")) {
        size_t len = strcspn(path, "/");

        if (*node == NULL || (*node)->type != SIMFS_DIR) {
            return *node == NULL ? ENOENT : ENOTDIR;
        }
        CHECK(len < sizeof(name->name));
        name->dir = *node;
        memcpy(name->name, path, len);
        name->name[len] = '\0';
        *node = simfs_find(name->dir, name->name);
        path += len;
    }
    return 0;
}

/* ---- Inodes */

static void free_node(struct simfs_node *node)
{
    buf_deinit(&node->cached);
    buf_deinit(&node->durable);
    buf_deinit(&node->unsynced_bytes);
    mem_free(node->unsynced);
    mem_free(node->entries.items);
    mem_free(node->durable_entries.items);
    mem_free(node);
}

static void mark_reachable(struct simfs_node *node)
{
    if (node == NULL || node->reachable) {
        return;
    }
    node->reachable = true;
    for (size_t i = 0; i < node->entries.count; i++) {
        mark_reachable(node->entries.items[i].node);
    }
    for (size_t i = 0; i < node->durable_entries.count; i++) {
        mark_reachable(node->durable_entries.items[i].node);
    }
}

/* Frees the inodes that are not open and that cannot reappear after a power
 * failure. */
static void collect_garbage(struct simfs *fs)
{
    size_t kept = 0;

    mark_reachable(fs->root);
    for (size_t i = 0; i < fs->moves_count; i++) {
        mark_reachable(fs->moves[i].from.dir);
        mark_reachable(fs->moves[i].to.dir);
        mark_reachable(fs->moves[i].node);
    }
    for (size_t i = 0; i < fs->files_count; i++) {
        mark_reachable(fs->files[i].node);
    }
    for (size_t i = 0; i < fs->nodes_count; i++) {
        struct simfs_node *node = fs->nodes[i];

        if (node->reachable) {
            node->reachable = false;
            fs->nodes[kept++] = node;
        } else {
            fs->used_bytes -= node->charged;
            free_node(node);
        }
    }
    fs->nodes_count = kept;
    fs->collect_at = kept + kept / 2 + NODES_MIN;
}

static struct simfs_node *create_node(struct simfs *fs, enum simfs_type type)
{
    struct simfs_node *node = MEM_NEW(struct simfs_node);

    if (fs->nodes_count >= fs->collect_at) {
        collect_garbage(fs);
    }
    node->type = type;
    node->number = ++fs->last_number;
    node->modified_us = fs->now_us;
    fs->nodes = mem_grow(fs->nodes, &fs->nodes_capacity, fs->nodes_count + 1,
                         sizeof(struct simfs_node *));
    fs->nodes[fs->nodes_count++] = node;
    return node;
}

struct simfs_node *simfs_add(struct simfs *fs, const struct simfs_name *name,
                             enum simfs_type type)
{
    struct simfs_node *node = create_node(fs, type);

    simfs_move(fs, NULL, name, node);
    return node;
}

/* ---- Faults */

enum simfs_fault simfs_begin_call(struct simfs *fs, enum simfs_call call)
{
    struct simfs_trap *trap = &fs->trap;

    if (fs->status.fired == SIMFS_STOP) {
        return SIMFS_STOP;
    }
    if (trap->fault == SIMFS_NO_FAULT || (trap->trigger & call) == 0) {
        return SIMFS_NO_FAULT;
    }
    trap->trigger = SIMFS_ANY_CALL;
    if ((trap->targets & call) == 0 || trap->skip-- > 0) {
        return SIMFS_NO_FAULT;
    }
    fs->status.fired = trap->fault;
    trap->fault = SIMFS_NO_FAULT;
    return fs->status.fired;
}

void simfs_set_trap(struct simfs *fs, struct simfs_trap trap)
{
    fs->trap = trap;
}

void simfs_set_errno(struct simfs *fs, int error)
{
    fs->error = error;
}

bool simfs_has_trap(const struct simfs *fs)
{
    return fs->trap.fault != SIMFS_NO_FAULT;
}

struct simfs_status *simfs_status(struct simfs *fs)
{
    return &fs->status;
}

void simfs_end_process(struct simfs *fs)
{
    for (size_t i = 0; i < fs->files_count; i++) {
        CHECK(fs->files[i].node == NULL); /* A descriptor was leaked. */
    }
    fs->trap = (struct simfs_trap){0};
    fs->status = (struct simfs_status){0};
}

/* Replaces the cached state of an inode and its descendants with the durable
 * state. */
static void recover_node(struct simfs *fs, struct simfs_node *node)
{
    const struct simfs_entries *durable = &node->durable_entries;

    if (node->links++ > 0) {
        return;
    }
    if (node->unsynced_count > 0) {
        flush_file(node, draw_survival(fs));
        node->stale = true;
    }
    simfs_evict(node);
    node->entries.items = mem_grow(node->entries.items, &node->entries.capacity,
                                   durable->count, sizeof(*durable->items));
    node->entries.count = durable->count;
    for (size_t i = 0; i < durable->count; i++) {
        node->entries.items[i] = durable->items[i];
        recover_node(fs, durable->items[i].node);
    }
    simfs_account(fs, node);
}

void simfs_power_failure(struct simfs *fs)
{
    simfs_end_process(fs);
    flush_moves(fs, draw_survival(fs));
    for (size_t i = 0; i < fs->nodes_count; i++) {
        fs->nodes[i]->links = 0;
    }
    recover_node(fs, fs->root);
    collect_garbage(fs);
}

void simfs_write_back(struct simfs *fs)
{
    flush_moves(fs, ALL_SURVIVE);
    for (size_t i = 0; i < fs->nodes_count; i++) {
        flush_file(fs->nodes[i], ALL_SURVIVE);
    }
}

uint64_t simfs_free_bytes(const struct simfs *fs)
{
    uint64_t used = fs->used_bytes + fs->foreign_bytes;

    return used < SIMFS_CAPACITY ? SIMFS_CAPACITY - used : 0;
}

void simfs_fill(struct simfs *fs, uint64_t free_bytes)
{
    fs->foreign_bytes = 0;
    if (free_bytes < simfs_free_bytes(fs)) {
        fs->foreign_bytes = simfs_free_bytes(fs) - free_bytes;
    }
}

void simfs_corrupt(struct simfs *fs, const char *path, uint64_t offset,
                   size_t zeros)
{
    struct simfs_name name;
    struct simfs_node *node;

    CHECK(simfs_resolve(fs, path, &name, &node) == 0 && node != NULL);
    CHECK(node->unsynced_count == 0);
    CHECK(offset + max_size(zeros, 1) <= node->durable.len);
    if (zeros > 0) {
        memset(node->durable.data + offset, 0, zeros);
    } else {
        node->durable.data[offset] ^= (uint8_t)(1 << prng_below(&fs->prng, 8));
    }
    node->stale = true;
    simfs_evict(node);
}

/* ---- Creation */

static struct simfs_node *add_path(struct simfs *fs, const char *path,
                                   enum simfs_type type)
{
    struct simfs_name name;
    struct simfs_node *node;

    CHECK(simfs_resolve(fs, path, &name, &node) == 0 && name.dir != NULL);
    return simfs_add(fs, &name, type);
}

/* Creates the file in which the store looks up the owner of a lock. */
static void add_process_status(struct simfs *fs)
{
    struct buf text = {0};

    (void)add_path(fs, "/proc", SIMFS_DIR);
    buf_printf(&text, "/proc/%d", SIMFS_PID);
    (void)add_path(fs, buf_text(&text), SIMFS_DIR);
    buf_append_text(&text, "/stat");
    simfs_write(fs, add_path(fs, buf_text(&text), SIMFS_FILE), 0,
                SLICE_LITERAL("0 (corrald) S 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 "
                              "0 0 0 0 0 0 0 0 0 0 0\n"));
    buf_deinit(&text);
}

struct simfs *simfs_create(uint64_t seed, bool short_io)
{
    struct simfs *fs = MEM_NEW(struct simfs);

    prng_init(&fs->prng, seed);
    fs->short_io = short_io;
    fs->root = create_node(fs, SIMFS_DIR);
    (void)add_path(fs, "/tmp", SIMFS_DIR);
    (void)add_path(fs, "/dev", SIMFS_DIR);
    (void)add_path(fs, "/dev/urandom", SIMFS_RANDOM);
    (void)add_path(fs, SIMFS_ROOT, SIMFS_DIR);
    add_process_status(fs);
    simfs_write_back(fs);
    return fs;
}

/* Copies the entries of a directory. A copied inode keeps its number, so that
 * hard links can be preserved. */
static void copy_entries(struct simfs *copy, struct simfs_node *dir,
                         const struct simfs_node *original)
{
    for (size_t i = 0; i < original->entries.count; i++) {
        const struct simfs_entry *entry = &original->entries.items[i];
        struct simfs_name name = {.dir = dir};
        struct simfs_node *node = NULL;

        memcpy(name.name, entry->name, sizeof(name.name));
        for (size_t k = 0; k < copy->nodes_count; k++) {
            if (copy->nodes[k]->number == entry->node->number) {
                node = copy->nodes[k];
            }
        }
        if (node != NULL) {
            simfs_move(copy, NULL, &name, node);
            continue;
        }
        node = simfs_add(copy, &name, entry->node->type);
        node->number = entry->node->number;
        node->modified_us = entry->node->modified_us;
        node->data_end = entry->node->data_end;
        buf_append(&node->cached, buf_bytes(&entry->node->cached));
        buf_append(&node->durable, buf_bytes(&entry->node->cached));
        simfs_account(copy, node);
        copy_entries(copy, node, entry->node);
    }
}

struct simfs *simfs_copy(const struct simfs *fs)
{
    struct simfs *copy = MEM_NEW(struct simfs);

    copy->prng = fs->prng;
    copy->short_io = fs->short_io;
    copy->last_number = fs->last_number;
    copy->root = create_node(copy, SIMFS_DIR);
    copy_entries(copy, copy->root, fs->root);
    simfs_write_back(copy);
    return copy;
}

void simfs_destroy(struct simfs *fs)
{
    for (size_t i = 0; i < fs->nodes_count; i++) {
        free_node(fs->nodes[i]);
    }
    mem_free(fs->nodes);
    mem_free(fs->moves);
    mem_free(fs->files);
    mem_free(fs);
}

struct simfs *simfs_current(void)
{
    return current;
}

void simfs_enter(struct simfs *fs, uint64_t now_us)
{
    CHECK(current == NULL);
    current = fs;
    fs->now_us = now_us;
    CHECK(getpid() == SIMFS_PID); /* The program needs simfs_ldflags. */
}

void simfs_leave(void)
{
    current = NULL;
}
