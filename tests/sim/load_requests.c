/* Generates the requests of a heavy client (see load_requests.h). */
#include "tests/sim/load_requests.h"

#include <stdio.h>
#include <string.h>

#include "base/array_size.h"
#include "replica/costs.h"
#include "tests/support/client.h"

/* The real limits, which are divided by the scale. */
#define FRAME_BYTES ((size_t)1024 * 1024)
#define REPLY_BYTES (4 * FRAME_BYTES)
#define ACL_ENTRIES 998
#define IDS 60
#define ID_BYTES 4000
#define BATCH_ZNODES 5000
#define NAME_PADDING 100

/* Space for the numbers and the fixed text in a name or an ID. */
#define TEXT_EXTRA 64
/* The approximate size of an operation without its strings. */
#define OP_BYTES 64
/* The encoded size of a check of the deepest directory. */
#define CHECK_BYTES 21

enum kind {
    KIND_CREATE,
    KIND_SET_DIRECTORY_ACL,
    KIND_DELETE,
    KIND_CHANGE_BATCH,
    KIND_REPEAT_WRITE,
    KIND_READ_BATCH,
    KIND_REPEAT_READ,
    KIND_LIST,
    KIND_PAGE,
    KIND_SCAN,
    KIND_WATCH,
    KIND_LIST_WITH_DATA,
    KINDS_COUNT
};

#define FILL_KINDS (1U << KIND_CREATE | 1U << KIND_SET_DIRECTORY_ACL)

/* The prefixes of the paths of children. The first directory is the root. */
static const char *const directories[LOAD_DIRECTORIES] = {"", "/a", "/a/b"};

static size_t choose(struct load_requests *load, size_t bound)
{
    return (size_t)gen_below(load->source, bound);
}

static bool one_in(struct load_requests *load, size_t count)
{
    return gen_one_in(load->source, count);
}

/* Returns the limit at the scale of the run, which is at least 1. */
static size_t scaled(const struct load_requests *load, size_t limit)
{
    return (limit + load->scale - 1) / load->scale;
}

size_t load_choose_size(struct load_requests *load, size_t max)
{
    switch (choose(load, 4)) {
        case 0:
            return 1 + choose(load, min_size(max, 3));
        case 1:
            return 1 + choose(load, max_size(max >> choose(load, 8), 1));
        case 2:
            return 1 + choose(load, max);
        default:
            return max;
    }
}

static size_t frame_bytes(unsigned scale)
{
    return FRAME_BYTES / scale + ID_BYTES;
}

void load_scale_config(unsigned scale, struct replica_config *config)
{
    config->slice_units = SLICE_UNITS / scale;
    config->flight_bytes = FLIGHT_BYTES / scale;
    config->frame_size_max = (uint32_t)frame_bytes(scale);
    config->reply_size_max = (uint32_t)(REPLY_BYTES / scale + ID_BYTES);
    config->zab.history_bytes_max = (uint32_t)(FRAME_BYTES / scale);
    config->ephemerals_max = 2 * BATCH_ZNODES / scale;
}

void load_requests_init(struct load_requests *load, unsigned scale,
                        struct gen_source *source)
{
    *load = (struct load_requests){.source = source, .scale = scale};
    load->ids = load_choose_size(load, scaled(load, IDS));
    load->id_length = load_choose_size(
        load, min_size(ID_BYTES, scaled(load, (size_t)IDS * ID_BYTES)));
}

void load_stream_init(struct load_requests *load, struct load_stream *stream,
                      unsigned directory, bool fills)
{
    *stream = (struct load_stream){.directory = directory, .kinds = FILL_KINDS};
    if (!fills) {
        stream->kinds = 0;
        for (size_t n = load_choose_size(load, KINDS_COUNT); n > 0; n--) {
            stream->kinds |= 1U << choose(load, KINDS_COUNT);
        }
    }
}

void load_stream_init_contender(struct load_requests *load,
                                struct load_stream *stream, unsigned directory)
{
    *stream =
        (struct load_stream){.directory = directory,
                             .contends = true,
                             .write_percent = 25 * (unsigned)choose(load, 5)};
}

/* ---- Fields */

/* Returns the prefix, a run of letters, the number and the suffix. */
static struct slice make_text(struct arena *arena, const char *prefix,
                              size_t letters, size_t number, const char *suffix)
{
    size_t at = strlen(prefix);
    char *text = ARENA_NEW(arena, char, at + letters + TEXT_EXTRA);

    memcpy(text, prefix, at + 1);
    memset(text + at, 'x', letters);
    at += letters;
    at += (size_t)snprintf(text + at, TEXT_EXTRA, "%zu%s", number, suffix);
    return slice_make(text, at);
}

static struct slice directory_path(unsigned directory)
{
    return slice_from_text(directory == 0 ? "/" : directories[directory]);
}

/* Returns a path for a read, for which the root has a second spelling. */
static struct slice directory_read_path(struct load_requests *load,
                                        unsigned directory)
{
    return directory == 0 && one_in(load, 2) ? SLICE_LITERAL("")
                                             : directory_path(directory);
}

static struct slice child_path(const struct load_batch *batch, size_t index,
                               struct arena *arena)
{
    char prefix[TEXT_EXTRA];

    (void)snprintf(prefix, sizeof(prefix), "%s/%u-",
                   directories[batch->directory], batch->number);
    return make_text(arena, prefix, batch->name_padding, index, "");
}

/* Returns the length of the other users' names in an ACL, which must leave
 * space in the frame. */
static size_t entry_length(const struct load_requests *load, size_t entries)
{
    return min_size(load->id_length, frame_bytes(load->scale) / 4 / entries);
}

/* Returns an ACL that names other users first, and the client last. */
static const struct zk_acl *make_acl(const struct load_requests *load,
                                     const struct load_series *series,
                                     struct arena *arena)
{
    size_t others = series->acl_entries - 1;
    struct zk_acl *acl = ARENA_NEW(arena, struct zk_acl, others + 1);

    for (size_t i = 0; i < others; i++) {
        acl[i] = (struct zk_acl){
            ZK_PERM_ALL,
            {SLICE_LITERAL("digest"),
             make_text(arena, "", entry_length(load, others), IDS + i,
                       ":AAAAAAAAAAAAAAAAAAAAAAAAAAA=")}};
    }
    acl[others].perms = ZK_PERM_ALL;
    acl[others].id =
        series->own_acl
            ? (struct zk_id){SLICE_LITERAL("auth"), SLICE_LITERAL("")}
            : (struct zk_id){SLICE_LITERAL("world"), SLICE_LITERAL("anyone")};
    return acl;
}

/* ---- Series */

/* Returns the approximate size of one operation in its transaction. */
static size_t op_bytes(const struct load_requests *load,
                       const struct load_series *series)
{
    size_t others = series->acl_entries - 1;
    size_t bytes = OP_BYTES + series->data_size;

    if (series->batch != NULL) {
        bytes += series->batch->name_padding;
    }
    if (others > 0) {
        bytes += others * (TEXT_EXTRA + entry_length(load, others));
    }
    if (series->own_acl) {
        bytes += load->ids * (TEXT_EXTRA + load->id_length);
    }
    return bytes;
}

static void next_op(struct load_requests *load, struct load_stream *stream,
                    struct arena *arena, struct client_request *request)
{
    struct load_series *series = &stream->series;
    struct slice path = series->batch != NULL
                            ? child_path(series->batch, series->next, arena)
                            : directory_path(stream->directory);
    uint8_t *bytes = ARENA_NEW(arena, uint8_t, series->data_size);
    struct slice data = slice_make(bytes, series->data_size);

    memset(bytes, (int)(stream->sent % 256), series->data_size);
    series->next++;
    *request = (struct client_request){.op = series->op};
    switch ((int)series->op) {
        case ZK_OP_CREATE:
            request->create = (struct zk_create_ttl_request){
                .path = path,
                .data = data,
                .acl = make_acl(load, series, arena),
                .acl_count = series->acl_entries,
                .flags = series->ephemeral ? ZK_EPHEMERAL : ZK_PERSISTENT};
            break;
        case ZK_OP_SET_DATA:
            request->set_data = (struct zk_set_data_request){path, data, -1};
            break;
        case ZK_OP_SET_ACL:
            request->set_acl = (struct zk_set_acl_request){
                path, make_acl(load, series, arena), series->acl_entries, -1};
            break;
        case ZK_OP_DELETE:
        case ZK_OP_CHECK:
            request->path_version = (struct zk_path_version){path, -1};
            break;
        default:
            request->path_watch = (struct zk_path_watch){path, series->watch};
            break;
    }
}

static void choose_contents(struct load_requests *load,
                            struct load_series *series)
{
    bool creates = series->op == ZK_OP_CREATE;

    if ((creates || series->op == ZK_OP_SET_DATA) && one_in(load, 4)) {
        size_t max = frame_bytes(load->scale) / 4;

        series->data_size = load_choose_size(
            load, one_in(load, 4) ? max : max / series->count + 1);
    }
    if (series->op == ZK_OP_SET_ACL || (creates && one_in(load, 3))) {
        series->acl_entries = load_choose_size(load, scaled(load, ACL_ENTRIES));
        series->own_acl = one_in(load, 2);
    }
    series->ephemeral = creates && one_in(load, 8);
}

/* Begins a series. Generates the whole series as one multi if that is possible
 * and chosen, and otherwise only the first request. Returns the size of the
 * request. */
static size_t begin_series(struct load_requests *load,
                           struct load_stream *stream, struct arena *arena,
                           struct client_request *request)
{
    struct load_series *series = &stream->series;
    bool reads =
        series->op == ZK_OP_GET_DATA || series->op == ZK_OP_GET_CHILDREN;
    struct client_request *ops;

    series->acl_entries = 1;
    choose_contents(load, series);
    if (series->op != ZK_OP_CHECK &&
        (series->op == ZK_OP_SET_ACL || one_in(load, 8) ||
         series->count * op_bytes(load, series) > frame_bytes(load->scale))) {
        series->watch = reads && one_in(load, 2);
        next_op(load, stream, arena, request);
        return op_bytes(load, series);
    }
    ops = ARENA_NEW(arena, struct client_request, series->count);
    for (size_t i = 0; i < series->count; i++) {
        next_op(load, stream, arena, &ops[i]);
    }
    *request =
        (struct client_request){.op = reads ? ZK_OP_MULTI_READ : ZK_OP_MULTI,
                                .multi = {ops, series->count}};
    return series->count * op_bytes(load, series);
}

/* Returns a batch of the stream's directory, preferably one whose existence is
 * as given. */
static struct load_batch *choose_batch(struct load_requests *load,
                                       const struct load_stream *stream,
                                       bool exists)
{
    struct load_batch *batches = load->batches[stream->directory];
    size_t at = choose(load, LOAD_BATCHES);

    for (int i = 0; i < LOAD_BATCHES && batches[at].exists != exists; i++) {
        at = (at + 1) % LOAD_BATCHES;
    }
    if (batches[at].count == 0) {
        batches[at].directory = stream->directory;
        batches[at].number = (unsigned)at;
        batches[at].count = load_choose_size(load, scaled(load, BATCH_ZNODES));
        batches[at].name_padding =
            one_in(load, 4) ? load_choose_size(load, NAME_PADDING) : 0;
    }
    return &batches[at];
}

static struct load_series choose_series(struct load_requests *load,
                                        const struct load_stream *stream,
                                        enum kind kind)
{
    static const enum zk_op writes[] = {ZK_OP_CHECK, ZK_OP_SET_DATA,
                                        ZK_OP_SET_ACL};
    struct load_series series = {.op = ZK_OP_SET_ACL, .count = 1};
    struct load_batch *batch = NULL;

    if (kind == KIND_CREATE || kind == KIND_DELETE) {
        batch = choose_batch(load, stream, kind == KIND_DELETE);
        series.op = batch->exists &&
                            (kind == KIND_DELETE || stream->kinds != FILL_KINDS)
                        ? ZK_OP_DELETE
                        : ZK_OP_CREATE;
        batch->exists = series.op == ZK_OP_CREATE;
    } else if (kind == KIND_CHANGE_BATCH || kind == KIND_REPEAT_WRITE) {
        series.op = writes[choose(load, kind == KIND_CHANGE_BATCH ? 3 : 2)];
    } else if (kind == KIND_READ_BATCH || kind == KIND_REPEAT_READ) {
        series.op = one_in(load, 2) ? ZK_OP_GET_CHILDREN : ZK_OP_GET_DATA;
    }
    if (kind == KIND_CHANGE_BATCH || kind == KIND_READ_BATCH) {
        batch = choose_batch(load, stream, true);
    } else if (kind == KIND_REPEAT_WRITE || kind == KIND_REPEAT_READ) {
        series.count =
            load_choose_size(load, scaled(load, series.op == ZK_OP_CHECK
                                                    ? FRAME_BYTES / CHECK_BYTES
                                                    : LARGE_MULTI_OPS));
    }
    if (batch != NULL) {
        series.batch = batch;
        series.count = batch->count;
    }
    return series;
}

/* ---- Single requests */

static void make_set_watches(struct load_requests *load,
                             const struct load_stream *stream,
                             struct arena *arena,
                             struct client_request *request)
{
    const struct load_batch *batch = choose_batch(load, stream, true);
    struct slice *paths = ARENA_NEW(arena, struct slice, batch->count);
    struct zk_set_watches2_request *watches = &request->set_watches;

    for (size_t i = 0; i < batch->count; i++) {
        paths[i] = child_path(batch, i, arena);
    }
    request->op = ZK_OP_SET_WATCHES2;
    *watches = (struct zk_set_watches2_request){
        .relative_zxid = one_in(load, 2) ? INT64_MAX : 0};
    if (one_in(load, 2)) {
        watches->persistent = paths;
        watches->persistent_count = batch->count;
    } else {
        watches->data = paths;
        watches->data_count = batch->count;
    }
}

static void make_read(struct load_requests *load,
                      const struct load_stream *stream, enum kind kind,
                      struct arena *arena, struct client_request *request)
{
    static const enum zk_op scans[] = {ZK_OP_GET_ALL_CHILDREN_NUMBER,
                                       ZK_OP_GET_EPHEMERALS, ZK_OP_GET_ACL};
    struct slice path = directory_read_path(load, stream->directory);

    *request = (struct client_request){0};
    if (kind == KIND_LIST) {
        request->op = ZK_OP_GET_CHILDREN2;
        request->path_watch = (struct zk_path_watch){path, one_in(load, 4)};
    } else if (kind == KIND_LIST_WITH_DATA) {
        request->op = ZK_OP_LIST_WITH_DATA;
        request->list = (struct zk_list_request){.path = path};
        request->list.filter = (uint8_t)choose(load, 3);
        request->list.with_stat = one_in(load, 2);
        request->list.with_data = one_in(load, 2);
    } else if (kind == KIND_PAGE) {
        request->op = ZK_OP_CHILDREN_PAGE;
        request->page = (struct zk_page_request){
            path, slice_from_text(one_in(load, 4) ? "3" : "")};
    } else if (kind == KIND_SCAN) {
        request->op = scans[choose(load, 3)];
        request->path.path = path;
    } else if (one_in(load, 2)) {
        request->op = ZK_OP_ADD_WATCH;
        request->path_type =
            (struct zk_path_type){path, (int32_t)choose(load, 2)};
    } else {
        make_set_watches(load, stream, arena, request);
    }
}

/* Generates a read of the directory, the deletion of a random child, or the
 * creation of the child that the previous request deleted. */
static void make_contending(struct load_requests *load,
                            struct load_stream *stream, struct arena *arena,
                            struct client_request *request)
{
    /* Pages are preferred, because they are long reads in small directories
     * too. */
    static const enum kind reads[] = {KIND_LIST, KIND_PAGE, KIND_PAGE,
                                      KIND_SCAN, KIND_LIST_WITH_DATA};
    struct load_series *series = &stream->series;

    if (series->op == ZK_OP_DELETE) {
        series->op = ZK_OP_CREATE;
        series->next--;
    } else if (choose(load, 100) < stream->write_percent) {
        *series =
            (struct load_series){.op = ZK_OP_DELETE,
                                 .batch = choose_batch(load, stream, true),
                                 .acl_entries = 1};
        series->next = choose(load, series->batch->count);
    } else {
        make_read(load, stream, reads[choose(load, ARRAY_SIZE(reads))], arena,
                  request);
        return;
    }
    next_op(load, stream, arena, request);
}

/* Generates a multi that deletes the stream's directory recursively and then
 * creates all directories again. Some of these multis fail at the end, so that
 * the leader has to undo the deletes. */
static void make_recursive_delete(struct load_requests *load,
                                  const struct load_stream *stream,
                                  struct arena *arena,
                                  struct client_request *request)
{
    const struct load_series open = {.acl_entries = 1};
    struct client_request *ops =
        ARENA_NEW(arena, struct client_request, LOAD_DIRECTORIES + 1);
    bool fails = one_in(load, 2);

    ops[0] = (struct client_request){
        .op = ZK_OP_REMOVE_RECURSIVE,
        .remove_recursive = {directory_path(stream->directory), -1}};
    for (unsigned i = 1; i < LOAD_DIRECTORIES; i++) {
        ops[i] = (struct client_request){
            .op = ZK_OP_CREATE_IF_NOT_EXISTS,
            .create = {.path = directory_path(i),
                       .acl = make_acl(load, &open, arena),
                       .acl_count = 1}};
        for (size_t k = 0; i >= stream->directory && k < LOAD_BATCHES; k++) {
            load->batches[i][k].exists &= fails;
        }
    }
    ops[LOAD_DIRECTORIES] = (struct client_request){
        .op = fails ? ZK_OP_CHECK_NOT_EXISTS : ZK_OP_CHECK,
        .path_version = {directory_path(0), -1}};
    *request = (struct client_request){.op = ZK_OP_MULTI,
                                       .multi = {ops, LOAD_DIRECTORIES + 1}};
}

/* Generates the first requests of a connection, which authenticate the client
 * and create the stream's directory and the directories above it. Returns false
 * once all of these requests have been sent. */
static bool make_preamble(struct load_requests *load,
                          const struct load_stream *stream, size_t index,
                          struct arena *arena, struct client_request *request)
{
    const struct load_series open = {.acl_entries = 1};

    if (index < load->ids) {
        *request = (struct client_request){
            .op = ZK_OP_AUTH,
            .auth = {0, SLICE_LITERAL("digest"),
                     make_text(arena, "", load->id_length, index, ":secret")}};
        return true;
    }
    index -= load->ids;
    if (index >= stream->directory) {
        return false;
    }
    *request = (struct client_request){
        .op = ZK_OP_CREATE,
        .create = {.path = directory_path((unsigned)index + 1),
                   .data = SLICE_LITERAL(""),
                   .acl = make_acl(load, &open, arena),
                   .acl_count = 1}};
    return true;
}

size_t load_stream_next(struct load_requests *load, struct load_stream *stream,
                        struct arena *arena, struct client_request *request)
{
    size_t kind;

    if (make_preamble(load, stream, stream->sent++, arena, request)) {
        return client_request_size(request);
    }
    if (stream->contends) {
        make_contending(load, stream, arena, request);
        return client_request_size(request);
    }
    if (stream->series.next < stream->series.count) {
        next_op(load, stream, arena, request);
        return op_bytes(load, &stream->series);
    }
    kind = choose(load, KINDS_COUNT);
    while ((stream->kinds >> kind & 1) == 0) {
        kind = (kind + 1) % KINDS_COUNT;
    }
    if (kind >= KIND_LIST) {
        make_read(load, stream, (enum kind)kind, arena, request);
        return client_request_size(request);
    }
    if (kind == KIND_DELETE && stream->directory > 0 && one_in(load, 4)) {
        make_recursive_delete(load, stream, arena, request);
        return client_request_size(request);
    }
    stream->series = choose_series(load, stream, (enum kind)kind);
    return begin_series(load, stream, arena, request);
}

/* ---- Replies */

bool load_request_lists_all(const struct client_request *request)
{
    return request->op == ZK_OP_GET_CHILDREN2 ||
           (request->op == ZK_OP_LIST_WITH_DATA &&
            request->list.filter == ZK_LIST_ALL) ||
           (request->op == ZK_OP_CHILDREN_PAGE && request->page.after.len == 0);
}

bool load_list_matches_stat(const struct client_reply *reply)
{
    if (reply->op == ZK_OP_CHILDREN_PAGE) {
        return (int64_t)reply->page.names_count + reply->page.left ==
               reply->page.stat.num_children;
    }
    return (int64_t)reply->children2.names_count ==
           reply->children2.stat.num_children;
}
