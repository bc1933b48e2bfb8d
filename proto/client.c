/* Encodes and decodes the frames of the client protocol. */
#include "proto/client.h"

#include "base/check.h"
#include "base/err.h"
#include "proto/client_records.h"

#define LENGTH_SIZE 4
#define PASSWORD_SIZE 16
#define MULTI_HEADER_SIZE 9
#define EVENT_SIZE 12 /* the size of a watch event, excluding its path */
#define MULTI_FIRST_CAPACITY 8
/* The shortest operation in a multi is a read of an empty path. */
#define MULTI_OP_SIZE_MIN (MULTI_HEADER_SIZE + LENGTH_SIZE + 1)
/* The number of operations from which the length of a multi is estimated. */
#define MULTI_SAMPLE_COUNT 1024

int client_connect_decode(struct slice frame, struct client_connect *connect)
{
    struct jute_reader reader;

    jute_reader_init(&reader, frame);
    read_connect_request(&reader, NULL, &connect->request);
    connect->has_read_only = reader.left.len > 0;
    connect->read_only = connect->has_read_only && jute_read_bool(&reader);
    connect->last_connection = reader.left.len == sizeof(uint64_t)
                                   ? (uint64_t)jute_read_long(&reader)
                                   : 0;
    return reader.err;
}

void client_connect_encode_reply(const struct zk_connect_response *response,
                                 bool with_read_only, bool read_only,
                                 struct buf *out)
{
    size_t size = size_connect_response(response) + (with_read_only ? 1 : 0);
    struct jute_writer writer = {buf_extend(out, LENGTH_SIZE + size)};

    /* Apache's C client reads this reply into a fixed 41-byte buffer. */
    CHECK(response->password.len == PASSWORD_SIZE);
    jute_write_int(&writer, (int32_t)size);
    write_connect_response(&writer, response);
    if (with_read_only) {
        jute_write_bool(&writer, read_only);
    }
    CHECK(writer.at == out->data + out->len);
}

void client_connect_encode(const struct client_connect *connect,
                           struct buf *out)
{
    size_t size = size_connect_request(&connect->request) +
                  (connect->has_read_only ? 1 : 0) +
                  (connect->last_connection != 0 ? sizeof(uint64_t) : 0);
    struct jute_writer writer = {buf_extend(out, LENGTH_SIZE + size)};

    jute_write_int(&writer, (int32_t)size);
    write_connect_request(&writer, &connect->request);
    if (connect->has_read_only) {
        jute_write_bool(&writer, connect->read_only);
    }
    if (connect->last_connection != 0) {
        jute_write_long(&writer, (int64_t)connect->last_connection);
    }
    CHECK(writer.at == out->data + out->len);
}

int client_connect_decode_reply(struct slice frame,
                                struct zk_connect_response *response,
                                bool *read_only)
{
    struct jute_reader reader;

    jute_reader_init(&reader, frame);
    read_connect_response(&reader, NULL, response);
    *read_only = reader.left.len > 0 && jute_read_bool(&reader);
    return reader.err;
}

int client_header_decode(struct slice frame, struct zk_request_header *header)
{
    struct jute_reader reader;

    jute_reader_init(&reader, frame);
    read_request_header(&reader, NULL, header);
    return reader.err;
}

int client_reply_header_decode(struct slice frame,
                               struct zk_reply_header *header)
{
    struct jute_reader reader;

    jute_reader_init(&reader, frame);
    read_reply_header(&reader, NULL, header);
    return reader.err;
}

void client_write_reply_header(struct jute_writer *writer, int32_t xid,
                               zxid_t zxid, int32_t code)
{
    jute_write_int(writer, xid);
    jute_write_long(writer, (int64_t)zxid);
    jute_write_int(writer, code);
}

void client_write_stat(struct jute_writer *writer, const struct zk_stat *stat)
{
    write_stat(writer, stat);
}

size_t client_event_size(struct slice path)
{
    return LENGTH_SIZE + ZK_REPLY_HEADER_SIZE + EVENT_SIZE + path.len;
}

void client_event_write(enum zk_event_type type, zxid_t zxid, struct slice path,
                        uint8_t *to)
{
    struct jute_writer writer = {to + LENGTH_SIZE};
    struct zk_watcher_event event = {(int32_t)type, ZK_STATE_CONNECTED, path};

    bytes_store32(to, (uint32_t)(client_event_size(path) - LENGTH_SIZE));
    client_write_reply_header(&writer, ZK_XID_NOTIFICATION, zxid, ZK_OK);
    write_watcher_event(&writer, &event);
}

int client_event_decode(struct slice body, struct zk_watcher_event *event)
{
    struct jute_reader reader;

    jute_reader_init(&reader, body);
    read_watcher_event(&reader, NULL, event);
    return reader.err;
}

void client_confirmation_encode(const struct zk_confirmation *confirmation,
                                struct buf *out)
{
    size_t size = ZK_REPLY_HEADER_SIZE +
                  (confirmation == NULL ? 0 : size_confirmation(confirmation));
    struct jute_writer writer = {buf_extend(out, LENGTH_SIZE + size)};

    jute_write_int(&writer, (int32_t)size);
    client_write_reply_header(&writer, ZK_XID_CONFIRM, 0, ZK_OK);
    if (confirmation != NULL) {
        write_confirmation(&writer, confirmation);
    }
}

int client_confirmation_decode(struct slice body,
                               struct zk_confirmation *confirmation)
{
    struct jute_reader reader;

    jute_reader_init(&reader, body);
    read_confirmation(&reader, NULL, confirmation);
    return reader.err;
}

/* Returns true if op is allowed inside the given multi or multiRead. */
static bool is_allowed_in_multi(enum zk_op multi, int32_t op)
{
    const struct client_op *row = client_op_find(op);

    return row != NULL && row->use != ZK_OP_ALONE &&
           (row->kind == ZK_OP_READ) == (multi == ZK_OP_MULTI_READ);
}

static bool is_multi_op(enum zk_op op)
{
    return op == ZK_OP_MULTI || op == ZK_OP_MULTI_READ;
}

/* Reads the header of the next operation of a multi. Returns false at the end
 * of the multi or on an error. */
static bool read_next_multi_header(struct jute_reader *reader,
                                   struct zk_multi_header *header)
{
    read_multi_header(reader, NULL, header);
    return reader->err == 0 && !header->done;
}

static void write_multi_op_header(struct jute_writer *writer, int32_t type,
                                  int32_t code)
{
    write_multi_header(writer, &(struct zk_multi_header){type, false, code});
}

static void write_multi_terminator(struct jute_writer *writer)
{
    write_multi_header(writer, &(struct zk_multi_header){-1, true, -1});
}

/* Returns the next capacity of a full array. A multi does not announce its
 * number of operations, so the array doubles as they are read. */
static size_t doubled_capacity(size_t count)
{
    return count == 0 ? MULTI_FIRST_CAPACITY : count * 2;
}

/* Like doubled_capacity(), for the operations of a request whose body has
 * `size` bytes, of which `left` follow the header of the next operation.
 * Doubling alone needs up to four times the memory that the operations occupy.
 * The capacity therefore follows an estimate for a long multi, and never
 * exceeds what the body can fill. */
static size_t request_capacity(size_t count, size_t size, size_t left)
{
    size_t capacity = doubled_capacity(count);

    if (count == MULTI_SAMPLE_COUNT) {
        size_t expected = size / ((size - left) / count);

        expected = min_size(expected + expected / 8, ZK_MULTI_WRITE_PARTS_MAX);
        capacity = max_size(capacity, expected);
    }
    return min_size(capacity, count + 1 + left / MULTI_OP_SIZE_MIN);
}

/* Returns a copy of the items in an array of the given capacity. The old array
 * is freed with the arena. */
static void *grow_arena_array(struct arena *arena, void *items, size_t count,
                              size_t capacity, size_t item_size)
{
    void *more = arena_alloc(arena, capacity * item_size, 16);

    if (count > 0) {
        memcpy(more, items, count * item_size);
    }
    return more;
}

static void read_multi_requests(struct jute_reader *reader, struct arena *arena,
                                struct client_request *multi);

/* Decodes the body of a request. All members of the union have the same
 * address, so one pointer serves for every record type. */
static void read_request(struct jute_reader *reader, struct arena *arena,
                         int32_t xid, int32_t type,
                         struct client_request *request)
{
    void *record = &request->path;

    request->xid = xid;
    request->op = (enum zk_op)type;
    /* Clear the fields that only createTTL, listWithData and setWatches2
     * contain. */
    request->list.with_stat = false;
    request->list.with_data = false;
    request->create.ttl = 0;
    request->set_watches.persistent = NULL;
    request->set_watches.persistent_count = 0;
    request->set_watches.recursive = NULL;
    request->set_watches.recursive_count = 0;
    if (is_multi_op(request->op)) {
        read_multi_requests(reader, arena, request);
        return;
    }
    switch (request->op) {
#define OP(name, number, text, lop, use, type, ...) \
    case ZK_OP_##name:                              \
        read_##type(reader, arena, record);         \
        return;
#include "proto/client_ops.def"
    }
    jute_reader_fail(reader);
}

static void read_multi_requests(struct jute_reader *reader, struct arena *arena,
                                struct client_request *multi)
{
    struct client_request *ops = NULL, *op;
    size_t count = 0, capacity = 0, size = reader->left.len;
    struct zk_multi_header header;

    while (read_next_multi_header(reader, &header)) {
        int32_t type = header.type;

        if (!is_allowed_in_multi(multi->op, type) ||
            (multi->op == ZK_OP_MULTI_READ &&
             count == ZK_MULTI_READ_PARTS_MAX)) {
            jute_reader_fail(reader);
            break;
        }
        if (count == ZK_MULTI_WRITE_PARTS_MAX) {
            reader->err = ERR_TOO_BIG;
            break;
        }
        if (count == capacity) {
            capacity = request_capacity(count, size, reader->left.len);
            ops = grow_arena_array(arena, ops, count, capacity, sizeof(*ops));
        }
        op = &ops[count++];
        read_request(reader, arena, multi->xid, type, op);
        /* ZooKeeper converts these flags to a CreateMode while decoding, so
         * invalid flags cause a marshalling error instead of BadArguments. */
        if ((type == ZK_OP_CREATE || type == ZK_OP_CREATE2 ||
             type == ZK_OP_CREATE_CONTAINER) &&
            (op->create.flags < ZK_PERSISTENT ||
             op->create.flags > ZK_CONTAINER)) {
            jute_reader_fail(reader);
        }
    }
    multi->multi.ops = ops;
    multi->multi.count = reader->err == 0 ? count : 0;
}

int client_request_decode(struct slice frame, struct arena *arena,
                          struct client_request *request)
{
    struct jute_reader reader;
    struct zk_request_header header;

    jute_reader_init(&reader, frame);
    read_request_header(&reader, arena, &header);
    read_request(&reader, arena, header.xid, header.type, request);
    return reader.err;
}

int client_multi_read_next(struct slice *left, struct client_request *op)
{
    struct jute_reader reader;
    struct zk_multi_header header;

    jute_reader_init(&reader, *left);
    if (!read_next_multi_header(&reader, &header)) {
        return reader.err;
    }
    if (!is_allowed_in_multi(ZK_OP_MULTI_READ, header.type)) {
        return ERR_MALFORMED;
    }
    /* These operations contain no arrays, so they need no arena. */
    read_request(&reader, NULL, 0, header.type, op);
    *left = reader.left;
    return reader.err == 0 ? 1 : reader.err;
}

bool client_request_creates_ephemeral(const struct client_request *request)
{
    const struct client_request *op;

    for (size_t i = 0; (op = client_request_op(request, i)) != NULL; i++) {
        /* createContainer ignores the flags. */
        if (client_op_creates(client_op_get(op->op)) &&
            op->op != ZK_OP_CREATE_CONTAINER &&
            (op->create.flags == ZK_EPHEMERAL ||
             op->create.flags == ZK_EPHEMERAL_SEQUENTIAL)) {
            return true;
        }
    }
    return false;
}

static size_t request_size(const struct client_request *request)
{
    const void *record = &request->path;
    size_t size = MULTI_HEADER_SIZE;

    if (is_multi_op(request->op)) {
        for (size_t i = 0; i < request->multi.count; i++) {
            size += MULTI_HEADER_SIZE + request_size(&request->multi.ops[i]);
        }
        return size;
    }
    switch (request->op) {
#define OP(name, number, text, lop, use, type, ...) \
    case ZK_OP_##name:                              \
        return size_##type(record);
#include "proto/client_ops.def"
    }
    UNREACHABLE();
}

static void write_request(struct jute_writer *writer,
                          const struct client_request *request)
{
    const void *record = &request->path;

    if (is_multi_op(request->op)) {
        for (size_t i = 0; i < request->multi.count; i++) {
            write_multi_op_header(writer, request->multi.ops[i].op, -1);
            write_request(writer, &request->multi.ops[i]);
        }
        write_multi_terminator(writer);
        return;
    }
    switch (request->op) {
#define OP(name, number, text, lop, use, type, ...) \
    case ZK_OP_##name:                              \
        write_##type(writer, record);               \
        return;
#include "proto/client_ops.def"
    }
}

size_t client_request_size(const struct client_request *request)
{
    return LENGTH_SIZE + ZK_REQUEST_HEADER_SIZE + request_size(request);
}

void client_request_encode(const struct client_request *request,
                           struct buf *out)
{
    size_t size = client_request_size(request) - LENGTH_SIZE;
    struct zk_request_header header = {request->xid, request->op};
    struct jute_writer writer;

    CHECK(size <= INT32_MAX);
    writer.at = buf_extend(out, LENGTH_SIZE + size);
    jute_write_int(&writer, (int32_t)size);
    write_request_header(&writer, &header);
    write_request(&writer, request);
    CHECK(writer.at == out->data + out->len);
}

/* Reads the body of any reply except that of a multi or multiRead. */
static void read_reply(struct jute_reader *reader, struct arena *arena,
                       struct client_reply *reply)
{
    void *record = &reply->path;

    switch (reply->op) {
#define OP(name, number, text, lop, use, asked, type, ...) \
    case ZK_OP_##name:                                     \
        read_##type(reader, arena, record);                \
        return;
#include "proto/client_ops.def"
    }
    jute_reader_fail(reader);
}

static void read_multi_results(struct jute_reader *reader, struct arena *arena,
                               size_t parts_max, struct client_reply *multi)
{
    struct client_reply *parts = NULL, *part;
    size_t count = 0, capacity = 0;
    struct zk_multi_header header;

    while (read_next_multi_header(reader, &header)) {
        int32_t type = header.type;

        if (count == parts_max) {
            jute_reader_fail(reader);
            break;
        }
        if (count == capacity) {
            capacity = doubled_capacity(count);
            parts =
                grow_arena_array(arena, parts, count, capacity, sizeof(*parts));
        }
        part = &parts[count++];
        part->xid = multi->xid;
        part->zxid = multi->zxid;
        part->op = (enum zk_op)type;
        part->code = ZK_OK;
        if (type == ZK_OP_ERROR) {
            part->code = jute_read_int(reader);
        } else if (multi->op == ZK_OP_MULTI_READ && header.err != ZK_OK &&
                   is_allowed_in_multi(ZK_OP_MULTI_READ, type)) {
            part->code = header.err; /* Keeper's encoding has no body. */
        } else if (is_allowed_in_multi(ZK_OP_MULTI, type) ||
                   is_allowed_in_multi(ZK_OP_MULTI_READ, type)) {
            read_reply(reader, arena, part);
        } else {
            jute_reader_fail(reader);
        }
    }
    multi->multi.parts = parts;
    multi->multi.count = reader->err == 0 ? count : 0;
}

int client_reply_decode_parts(struct slice frame, enum zk_op op, size_t parts,
                              struct arena *arena, struct client_reply *reply)
{
    struct jute_reader reader;
    struct zk_reply_header header;

    jute_reader_init(&reader, frame);
    read_reply_header(&reader, arena, &header);
    reply->xid = header.xid;
    reply->op = op;
    reply->zxid = header.zxid;
    reply->code = header.err;
    if (header.err == ZK_OK && is_multi_op(op)) {
        read_multi_results(&reader, arena,
                           max_size(parts, ZK_MULTI_REPLY_PARTS_MAX), reply);
    } else if (header.err == ZK_OK) {
        read_reply(&reader, arena, reply);
    }
    return reader.err;
}

int client_reply_decode(struct slice frame, enum zk_op op, struct arena *arena,
                        struct client_reply *reply)
{
    return client_reply_decode_parts(frame, op, 0, arena, reply);
}

/* Returns true if the result must be encoded as an error. In a failed multi,
 * the operations that precede the failure have the op ZK_OP_ERROR and the code
 * 0. */
static bool is_error_result(const struct client_reply *part)
{
    return part->code != ZK_OK || part->op == ZK_OP_ERROR;
}

static size_t reply_size(const struct client_reply *reply)
{
    const void *record = &reply->path;
    size_t size = MULTI_HEADER_SIZE;

    if (is_multi_op(reply->op)) {
        for (size_t i = 0; i < reply->multi.count; i++) {
            const struct client_reply *part = &reply->multi.parts[i];

            size += MULTI_HEADER_SIZE +
                    (is_error_result(part) ? 4 : reply_size(part));
        }
        return size;
    }
    switch (reply->op) {
#define OP(name, number, text, lop, use, asked, type, ...) \
    case ZK_OP_##name:                                     \
        return size_##type(record);
#include "proto/client_ops.def"
    }
    UNREACHABLE();
}

static void write_multi_results(struct jute_writer *writer,
                                const struct client_reply *multi);

static void write_reply(struct jute_writer *writer,
                        const struct client_reply *reply)
{
    const void *record = &reply->path;

    if (is_multi_op(reply->op)) {
        write_multi_results(writer, reply);
        return;
    }
    switch (reply->op) {
#define OP(name, number, text, lop, use, asked, type, ...) \
    case ZK_OP_##name:                                     \
        write_##type(writer, record);                      \
        return;
#include "proto/client_ops.def"
    }
}

static void write_multi_results(struct jute_writer *writer,
                                const struct client_reply *multi)
{
    for (size_t i = 0; i < multi->multi.count; i++) {
        const struct client_reply *part = &multi->multi.parts[i];
        bool creates =
            part->op == ZK_OP_CREATE_CONTAINER || part->op == ZK_OP_CREATE_TTL;

        if (is_error_result(part)) {
            write_multi_op_header(writer, ZK_OP_ERROR, part->code);
            jute_write_int(writer, part->code);
        } else {
            /* Label every create whose result includes a stat as create2. */
            write_multi_op_header(writer, creates ? ZK_OP_CREATE2 : part->op,
                                  ZK_OK);
            write_reply(writer, part);
        }
    }
    write_multi_terminator(writer);
}

/* Returns true if a multi was rejected as a whole. The reply to such a multi
 * must repeat the error as the result of the first operation, because
 * zoo_multi() in Apache's C client ignores the error in the reply header.
 * zoo_multi() aborts the process if the reply has no body, and reports success
 * if no result contains an error. */
static bool is_rejected_multi(const struct client_reply *reply)
{
    return reply->code != ZK_OK && reply->op == ZK_OP_MULTI;
}

size_t client_reply_size(const struct client_reply *reply)
{
    size_t body = reply->code == ZK_OK       ? reply_size(reply)
                  : is_rejected_multi(reply) ? 2 * MULTI_HEADER_SIZE + 4
                                             : 0;

    return LENGTH_SIZE + ZK_REPLY_HEADER_SIZE + body;
}

void client_reply_write(const struct client_reply *reply, uint8_t *to)
{
    struct jute_writer writer = {to + LENGTH_SIZE};
    size_t size;

    client_write_reply_header(&writer, reply->xid, reply->zxid, reply->code);
    if (reply->code == ZK_OK) {
        write_reply(&writer, reply);
    } else if (is_rejected_multi(reply)) {
        write_multi_op_header(&writer, ZK_OP_ERROR, reply->code);
        jute_write_int(&writer, reply->code);
        write_multi_terminator(&writer);
    }
    /* Write the length prefix last, so that it does not have to be computed in
     * advance. */
    size = (size_t)(writer.at - to) - LENGTH_SIZE;
    CHECK(size <= INT32_MAX);
    bytes_store32(to, (uint32_t)size);
}
