/* Tests the backup reader. 'backup verify' and 'restore' share this reader, so
 * they reject the same files. */
#include <criterion/criterion.h>
#include <string.h>

#include "base/arena.h"
#include "proto/record.h"
#include "tools/corral/backup/backup_file.h"
#include "tools/corral/output.h"
#include "znode/digest.h"

static unsigned warnings;

void cli_warn(const struct cli *cli, const char *text)
{
    (void)cli;
    (void)text;
    warnings++;
}

/* Returns the znode's part of the digest. */
static uint64_t put_znode(struct buf *records, const char *path, uint64_t owner)
{
    static const struct zk_acl open = {
        31, {{(const uint8_t *)"world", 5}, {(const uint8_t *)"anyone", 6}}};
    const struct znode_record record = {.path = slice_from_text(path),
                                        .czxid = 1,
                                        .mzxid = 1,
                                        .pzxid = 1,
                                        .ephemeral_owner = owner,
                                        .acl = &open,
                                        .acl_count = 1};

    record_put_znode(records, &record);
    return digest_of_record(&record);
}

/* Reads a backup as of zxid 5 that contains the marker and then the records. */
static int read_all(struct slice records, struct marker_record marker,
                    struct backup_contents *contents)
{
    char name[] = "/tmp/corral-backup-XXXXXX";
    FILE *file = fdopen(mkstemp(name), "w");
    struct backup_head head = {.kind = BACKUP_TREE, .zxid = 5};
    struct buf text = {0}, list = {0};
    struct backup_chain chain = {0};
    struct backup_file reader;
    struct cli cli = {0};
    int status;

    record_put_marker(&list, &marker);
    backup_put_head(&text, &chain, &head);
    backup_put_block(&text, &chain, buf_bytes(&list));
    backup_put_block(&text, &chain, records);
    backup_put_block(&text, &chain, (struct slice){0});
    cr_assert_eq(fwrite(text.data, 1, text.len, file), text.len);
    cr_assert_eq(fclose(file), 0);
    status = backup_file_open(&cli, name, &reader);
    do {
        status = backup_file_next(&cli, &reader, &records);
    } while (status == CLI_OK && records.len > 0);
    *contents = reader.contents;
    backup_file_close(&reader);
    (void)remove(name);
    buf_deinit(&text);
    buf_deinit(&list);
    return status;
}

Test(cli_backup,
     backup_is_rejected_unless_its_records_match_its_counts_and_zxid)
{
    struct marker_record marker = {.zxid = 5, .znode_count = 3};
    struct backup_contents contents;
    struct buf records = {0};

    marker.tree_digest = put_znode(&records, "/", 0);
    marker.tree_digest += put_znode(&records, "/a", 0);
    marker.tree_digest += put_znode(&records, "/a/mine", 7);
    cr_expect_eq(read_all(buf_bytes(&records), marker, &contents), CLI_OK);
    cr_expect_eq(contents.znodes, 3);
    cr_expect_eq(contents.ephemerals, 1);
    /* The blocks are intact, but a record is missing. */
    marker.znode_count = 4;
    cr_expect_eq(read_all(buf_bytes(&records), marker, &contents), CLI_FAILED);
    marker.znode_count = 3;
    marker.session_count = 1;
    cr_expect_eq(read_all(buf_bytes(&records), marker, &contents), CLI_FAILED);
    marker.session_count = 0;
    marker.zxid = 4; /* The marker's zxid differs from the header's. */
    cr_expect_eq(read_all(buf_bytes(&records), marker, &contents), CLI_FAILED);
    marker.zxid = 5;
    marker.tree_digest++;
    cr_expect_eq(read_all(buf_bytes(&records), marker, &contents), CLI_FAILED);
    cr_expect_eq(warnings, 0);
    marker.tree_digest--;
    records.data[records.len - 1] ^= 1; /* Corrupt a single record. */
    cr_expect_eq(read_all(buf_bytes(&records), marker, &contents), CLI_FAILED);
    buf_deinit(&records);
}
