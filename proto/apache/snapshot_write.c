/* Writes snapshot files in Apache ZooKeeper's format. */
#include <zlib.h>

#include "base/check.h"
#include "base/map.h"
#include "base/mem.h"
#include "proto/apache/acl.h"
#include "proto/apache/snapshot.h"
#include "proto/jute.h"

enum { ARENA_CHUNK = 4096 };

struct acl_id_entry {
    struct map_link link; /* Entry in the ACL map, keyed by the encoded ACL. */
    int64_t id;
};

struct apache_writer {
    struct arena *arena;
    struct map acls;
    struct buf key;
    uLong adler;
};

struct apache_writer *apache_writer_create(void)
{
    struct apache_writer *writer = MEM_NEW(struct apache_writer);

    writer->arena = arena_create(ARENA_CHUNK);
    map_init(&writer->acls, 0);
    writer->adler = adler32(0, NULL, 0);
    return writer;
}

void apache_writer_destroy(struct apache_writer *writer)
{
    if (writer == NULL) {
        return;
    }
    map_deinit(&writer->acls);
    arena_destroy(writer->arena);
    buf_deinit(&writer->key);
    mem_free(writer);
}

/* Returns true for the ACL that grants everything to world:anyone, for which
 * ZooKeeper reserves the ID -1. */
static bool is_open_acl(const struct zk_acl *acl, size_t count)
{
    return count == 1 && acl->perms == ZK_PERM_ALL &&
           slice_equal(acl->id.scheme, apache_open_acl->id.scheme) &&
           slice_equal(acl->id.id, apache_open_acl->id.id);
}

static void put_int(struct buf *out, int32_t value)
{
    bytes_store32(buf_extend(out, 4), (uint32_t)value);
}

static void put_bytes(struct buf *out, struct slice bytes)
{
    put_int(out, slice_is_absent(bytes) ? JUTE_NULL : (int32_t)bytes.len);
    buf_append(out, bytes);
}

static struct slice encode_acl_key(struct apache_writer *writer,
                                   const struct zk_acl *acl, size_t count)
{
    buf_clear(&writer->key);
    put_int(&writer->key, (int32_t)count);
    for (size_t i = 0; i < count; i++) {
        put_int(&writer->key, acl[i].perms);
        put_bytes(&writer->key, acl[i].id.scheme);
        put_bytes(&writer->key, acl[i].id.id);
    }
    return buf_bytes(&writer->key);
}

void apache_writer_add_acl(struct apache_writer *writer,
                           const struct zk_acl *acl, size_t count)
{
    struct acl_id_entry *entry;
    struct slice key;

    if (is_open_acl(acl, count)) {
        return;
    }
    key = encode_acl_key(writer, acl, count);
    if (map_find_bytes(&writer->acls, key) == NULL) {
        entry = ARENA_NEW(writer->arena, struct acl_id_entry, 1);
        *entry = (struct acl_id_entry){.id = (int64_t)map_count(&writer->acls)};
        entry->id++; /* ZooKeeper's ACL IDs start at 1. */
        map_add_bytes(&writer->acls, &entry->link,
                      arena_copy(writer->arena, key));
    }
}

static void put_long(struct buf *out, int64_t value)
{
    bytes_store64(buf_extend(out, 8), (uint64_t)value);
}

/* Adds the bytes of `out` from offset `from` onwards to the checksum. */
static void update_checksum(struct apache_writer *writer, const struct buf *out,
                            size_t from)
{
    writer->adler = adler32_z(writer->adler, out->data + from, out->len - from);
}

void apache_writer_begin(struct apache_writer *writer,
                         const struct session_record *sessions,
                         size_t sessions_count, struct buf *out)
{
    size_t from = out->len;

    buf_append(out, SLICE_LITERAL("ZKSN"));
    put_int(out, 2);   /* File format version. */
    put_long(out, -1); /* Database ID, for which ZooKeeper writes -1. */
    put_int(out, (int32_t)sessions_count);
    for (size_t i = 0; i < sessions_count; i++) {
        put_long(out, (int64_t)sessions[i].id);
        put_int(out, sessions[i].timeout_ms);
    }
    put_int(out, (int32_t)map_count(&writer->acls));
    for (struct map_link *link = map_first(&writer->acls); link != NULL;
         link = map_next(&writer->acls, link)) {
        put_long(out, MAP_ENTRY(link, struct acl_id_entry, link)->id);
        buf_append(out, link->key.bytes);
    }
    update_checksum(writer, out, from);
}

static int64_t lookup_acl_id(struct apache_writer *writer,
                             const struct zk_acl *acl, size_t count)
{
    struct map_link *link;

    if (is_open_acl(acl, count)) {
        return -1;
    }
    link = map_find_bytes(&writer->acls, encode_acl_key(writer, acl, count));
    CHECK(link != NULL);
    return MAP_ENTRY(link, struct acl_id_entry, link)->id;
}

void apache_writer_add_znode(struct apache_writer *writer,
                             const struct znode_record *node, struct buf *out)
{
    size_t from = out->len;
    bool root = node->path.len == 1;

    put_bytes(out, root ? SLICE_LITERAL("") : node->path);
    put_bytes(out, node->data);
    put_long(out, lookup_acl_id(writer, node->acl, node->acl_count));
    put_long(out, (int64_t)node->czxid);
    put_long(out, (int64_t)node->mzxid);
    put_long(out, node->ctime_ms);
    put_long(out, node->mtime_ms);
    put_int(out, node->version);
    put_int(out, (int32_t)node->sequence);
    put_int(out, node->aversion);
    put_long(out, (int64_t)node->ephemeral_owner);
    put_long(out, (int64_t)node->pzxid);
    update_checksum(writer, out, from);
}

void apache_writer_end(struct apache_writer *writer, struct buf *out)
{
    size_t from = out->len;

    put_bytes(out, SLICE_LITERAL("/"));
    update_checksum(writer, out, from);
    put_long(out, (int64_t)writer->adler);
    put_bytes(out, SLICE_LITERAL("/"));
}
