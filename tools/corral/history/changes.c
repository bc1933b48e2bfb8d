/* Prints history entries and the differences in data and ACLs between two
 * states of a znode. */
#include "tools/corral/history/changes.h"

#include <inttypes.h>
#include <string.h>

#include "base/utf8.h"
#include "client-lib/acl_text.h"
#include "client-lib/history/entries.h"
#include "tools/corral/history/line_diff.h"
#include "tools/corral/history/read_at.h"
#include "tools/corral/output.h"
#include "tools/corral/text.h"

#define INDENT "    "

static void print_author(const struct cli *cli,
                         const struct corral_entry *entry)
{
    if ((entry->flags & CORRAL_ENTRY_BY_SERVER) != 0) {
        (void)fputs("  by the leader (automatic cleanup)", stdout);
        return;
    }
    if (entry->users != NULL && entry->users[0] != '\0') {
        (void)fputs("  by ", stdout);
        cli_print_name(cli, entry->users);
    }
    if (entry->address != NULL) {
        (void)fputs("  from ", stdout);
        cli_print_name(cli, entry->address);
    }
    if (entry->session != 0) {
        (void)printf("  session 0x%" PRIx64, (uint64_t)entry->session);
    }
}

void cli_print_change(const struct cli *cli, const struct corral_entry *entry)
{
    bool removes = entry->kind == CORRAL_ENTRY_DELETED ||
                   entry->kind == CORRAL_ENTRY_EXPIRED;
    bool restored = (entry->flags & CORRAL_ENTRY_RESTORED) != 0;
    char time[40], kind[16];

    cli_time_format(entry->time, time);
    cli_print(cli, CLI_DIM, time);
    (void)printf("  0x%" PRIx64 "  ", (uint64_t)entry->zxid);
    (void)snprintf(kind, sizeof(kind), "%-9s",
                   restored ? "restore" : corral_entry_text(entry->kind));
    cli_print(cli,
              removes                               ? CLI_RED
              : entry->kind == CORRAL_ENTRY_CREATED ? CLI_GREEN
                                                    : CLI_YELLOW,
              kind);
    if (entry->kind == CORRAL_ENTRY_GAP) {
        (void)puts(
            restored
                ? "all znodes were restored from a backup"
                : "this server's history is missing changes up to this zxid");
        return;
    }
    cli_print_name(cli, entry->path);
    print_author(cli, entry);
    (void)putchar('\n');
}

/* ---- patches ------------------------------------------------------------- */

struct patch {
    const struct cli *cli;
    const char *label; /* Prefix printed before each line. */
    /* If only one of the two texts ends with a newline, points to the end of
     * that text, so that its final newline is printed as \n. Otherwise NULL. */
    const uint8_t *shown_end;
};

static void print_patch_line(void *arg, char sign, struct slice line)
{
    const struct patch *patch = arg;
    struct buf text = {0};

    if (line.len > 0 && line.ptr[line.len - 1] == '\n' &&
        line.ptr + line.len != patch->shown_end) {
        line.len--;
    }
    buf_append_text(&text, INDENT);
    *buf_extend(&text, 1) = (uint8_t)sign;
    buf_append_text(&text, sign == '.' ? ".." : " ");
    buf_append_text(&text, patch->label);
    cli_escape(&text, line, CLI_ESCAPE_LINE);
    cli_println(patch->cli,
                sign == '-'   ? CLI_RED
                : sign == '+' ? CLI_GREEN
                              : CLI_DIM,
                buf_text(&text));
    buf_deinit(&text);
}

static struct slice entry_data(const struct corral_entry *entry)
{
    return entry == NULL ? SLICE_LITERAL("")
                         : slice_make(entry->data, entry->data_len);
}

static bool ends_with_newline(struct slice text)
{
    return text.len > 0 && text.ptr[text.len - 1] == '\n';
}

static bool is_binary(struct slice data)
{
    return data.len > 0 && !utf8_is_text(data);
}

static void print_data_diff(const struct cli *cli, struct slice from,
                            struct slice to)
{
    struct patch patch = {.cli = cli, .label = ""};
    struct buf dumps[2] = {{0}, {0}};

    if (is_binary(from) || is_binary(to)) {
        cli_hex_dump(&dumps[0], from);
        cli_hex_dump(&dumps[1], to);
        from = buf_bytes(&dumps[0]);
        to = buf_bytes(&dumps[1]);
    } else if (from.len > 0 && to.len > 0 &&
               ends_with_newline(from) != ends_with_newline(to)) {
        patch.shown_end =
            ends_with_newline(from) ? from.ptr + from.len : to.ptr + to.len;
    }
    line_diff(from, to, print_patch_line, &patch);
    buf_deinit(&dumps[0]);
    buf_deinit(&dumps[1]);
}

static void print_value_diff(const struct cli *cli,
                             const struct corral_entry *from,
                             const struct corral_entry *to)
{
    const char *no_old = from == NULL ? NULL : cli_missing_value_reason(from);
    const char *no_new = to == NULL ? NULL : cli_missing_value_reason(to);

    if (no_old != NULL) {
        (void)printf(INDENT "(before: %s)\n", no_old);
    }
    print_data_diff(cli, entry_data(from), entry_data(to));
    if (no_new != NULL) {
        (void)printf(INDENT "(after: %s)\n", no_new);
    }
    if (from != NULL && to != NULL && no_old == NULL && no_new == NULL &&
        from->data_len + to->data_len == 0 &&
        (from->data == NULL) != (to->data == NULL)) {
        (void)puts(from->data == NULL
                       ? INDENT "(no data before, empty data after)"
                       : INDENT "(empty data before, no data after)");
    }
}

/* Appends the entry's ACL to text, one line per ACL entry. Omits the open ACL
 * of a znode that was created or deleted (other is NULL), because it carries no
 * information. */
static void append_acl_lines(struct buf *text, const struct corral_entry *entry,
                             const struct corral_entry *other)
{
    struct arena *arena;
    struct corral_acl_list acl;

    if (entry == NULL ||
        (other == NULL && acl_is_open(entry->acl.items, entry->acl.count))) {
        return;
    }
    arena = arena_create(256);
    acl = entry_masked_acl(arena, entry);
    for (size_t i = 0; i < acl.count; i++) {
        char perms[6];

        acl_perms_format(acl.items[i].perms, perms);
        buf_printf(text, "%s:", acl.items[i].scheme);
        cli_escape(text, slice_from_text(acl.items[i].id), CLI_ESCAPE_LINE);
        buf_printf(text, ":%s\n", perms);
    }
    arena_destroy(arena);
}

static void print_acl_diff(const struct cli *cli,
                           const struct corral_entry *from,
                           const struct corral_entry *to, int differs)
{
    struct patch patch = {.cli = cli, .label = "(ACL) "};
    struct buf before = {0}, after = {0};

    append_acl_lines(&before, from, to);
    append_acl_lines(&after, to, from);
    line_diff(buf_bytes(&before), buf_bytes(&after), print_patch_line, &patch);
    if (from != NULL && to != NULL &&
        slice_equal(buf_bytes(&before), buf_bytes(&after))) {
        (void)puts((differs & CORRAL_DIFFERS_ACL) != 0
                       ? INDENT "(an ACL password differs)"
                       : INDENT "(ACL passwords may differ)");
    }
    buf_deinit(&before);
    buf_deinit(&after);
}

void cli_print_patch(const struct cli *cli, const struct corral_entry *from,
                     const struct corral_entry *to, int differs)
{
    int whole = CORRAL_DIFFERS_CREATED | CORRAL_DIFFERS_DELETED;

    if (entry_is_unreadable(from) || entry_is_unreadable(to)) {
        return;
    }
    if ((differs & (whole | ENTRIES_ANY_DATA)) != 0) {
        print_value_diff(cli, from, to);
    }
    if ((differs & (whole | ENTRIES_ANY_ACL)) != 0) {
        print_acl_diff(cli, from, to, differs);
    }
}
