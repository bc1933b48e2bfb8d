/* Adds keys to the revocation list, and moves their directories out of the way.
 * The lists are written first, so an interrupted command can be repeated. */
#include "tools/corral/cert/revoke.h"

#include <errno.h>
#include <string.h>

#include "base/mem.h"
#include "base/parse.h"
#include "tools/corral/output.h"
#include "tools/corral/text.h"

/* Returns a path such as "clients/billing". */
static const char *relative_path(const struct cert_directory *directory,
                                 const struct cert_entry *entry)
{
    return entry->path + strlen(directory->path) + 1;
}

static bool has_key(const struct cert_entry *entry, struct tls_fingerprint key)
{
    struct tls_fingerprint own;

    if (entry->pair.cert == NULL) {
        return false;
    }
    own = tls_fingerprint_of(entry->pair.cert);
    return memcmp(&own, &key, sizeof(key)) == 0;
}

static int find_key_by_name(const struct cert_directory *directory,
                            const char *name, struct tls_fingerprint *key)
{
    const struct cert_entry *found = NULL;

    for (size_t i = 1; i < directory->count; i++) {
        const struct cert_entry *entry = directory->entries[i];

        if (strcmp(entry->name, name) != 0 &&
            strcmp(relative_path(directory, entry), name) != 0) {
            continue;
        }
        if (found != NULL) {
            return cli_error_about(
                directory->cli, CLI_USAGE,
                "cert revoke: both a server and a client have this name "
                "(specify servers/NAME or clients/NAME)",
                name);
        }
        found = entry;
    }
    if (found == NULL) {
        return cli_error_about(
            directory->cli, CLI_USAGE,
            "cert revoke: no server or client has this name, or it is already "
            "revoked (see 'corral cert list --fingerprints')",
            name);
    }
    if (found->pair.cert == NULL) {
        return CLI_FAILED; /* The read error has been reported. */
    }
    *key = tls_fingerprint_of(found->pair.cert);
    return CLI_OK;
}

static int find_key(const struct cert_directory *directory, const char *word,
                    struct tls_fingerprint *key)
{
    if (!tls_fingerprint_parse(slice_from_text(word), key)) {
        return find_key_by_name(directory, word, key);
    }
    return has_key(directory->entries[0], *key)
               ? cli_error(directory->cli, CLI_USAGE,
                           "cert revoke: cannot revoke the CA's key (create a "
                           "new CA, and replace all certificates)")
               : CLI_OK;
}

static void add_to_list(struct cert_directory *directory,
                        struct tls_fingerprint key)
{
    struct buf *text = &directory->revoked_text;
    char fingerprint[TLS_FINGERPRINT_TEXT_SIZE];

    if (!tls_revoked_add(&directory->revoked, key)) {
        return;
    }
    if (text->len > 0 && text->data[text->len - 1] != '\n') {
        buf_append_text(text, "\n");
    }
    buf_append_text(text, tls_fingerprint_format(key, fingerprint));
    for (size_t i = 1; i < directory->count; i++) {
        const char *path = relative_path(directory, directory->entries[i]);

        if (has_key(directory->entries[i], key)) {
            buf_printf(text, " # %.*s", (int)strcspn(path, "\r\n"), path);
        }
    }
    buf_append_text(text, "\n");
}

/* Reports a revoked key. moved_to is NULL if no entry has the key. */
static void report(const struct cli *cli, const char *fingerprint,
                   const char *moved_to)
{
    if (cli->json) {
        struct json json = cli_json_begin("fingerprint", fingerprint);

        if (moved_to != NULL) {
            json_text(&json, "directory", moved_to);
        }
        cli_print_json(&json);
    } else {
        char *line =
            moved_to != NULL
                ? text_printf("Revoked %s (moved to %s)", fingerprint, moved_to)
                : text_printf("Revoked %s (no current certificate in the "
                              "directory has this key)",
                              fingerprint);

        cli_println(cli, CLI_PLAIN, line);
        mem_free(line);
    }
}

/* Prints the command that issues a new key for the same names. */
static void print_reissue_command(const struct cert_directory *directory,
                                  const struct cert_entry *entry)
{
    struct buf line = {0}, names = {0};

    if (directory->cli->json || directory->cli->quiet) {
        return;
    }
    if (entry->kind == CERT_SERVER) {
        buf_append_text(&line, "    corral cert server --dir ");
        cert_append_hosts(&entry->pair, &names);
    } else {
        buf_append_text(&line, "    corral cert client --dir ");
        buf_append_text(&names, entry->name);
    }
    cli_word_quote(&line, directory->path);
    for (struct slice rest = buf_bytes(&names); rest.len > 0;) {
        char *name = text_copy(parse_field(&rest, ','));

        buf_append_text(&line, " ");
        cli_word_quote(&line, name);
        mem_free(name);
    }
    cli_println(directory->cli, CLI_PLAIN, "To issue a new key, run:");
    cli_println(directory->cli, CLI_PLAIN, buf_text(&line));
    buf_deinit(&line);
    buf_deinit(&names);
}

/* Moves an entry to revoked/NAME.N, so that the name can be issued again and
 * the certificate is no longer renewed. */
static int move_entry(const struct cert_directory *directory,
                      const struct cert_entry *entry, const char *fingerprint)
{
    char *parent = text_printf("%s/revoked", directory->path);
    int status = staging_make_directory(directory->cli, parent, 0700);
    bool moved = false;

    for (unsigned number = 1; status == CLI_OK && !moved; number++) {
        char *path = text_printf("%s/%.200s.%u", parent, entry->name, number);

        moved = rename(entry->path, path) == 0;
        if (moved) {
            report(directory->cli, fingerprint, path);
            print_reissue_command(directory, entry);
        } else if (errno != EEXIST && errno != ENOTEMPTY) {
            status = cli_error(directory->cli, CLI_FAILED,
                               "the key is revoked, but %.512s cannot be moved "
                               "to %.512s: %s",
                               entry->path, path, strerror(errno));
        }
        mem_free(path);
    }
    mem_free(parent);
    return status;
}

static int move_entries(const struct cert_directory *directory,
                        struct tls_fingerprint key)
{
    char fingerprint[TLS_FINGERPRINT_TEXT_SIZE];
    int status = CLI_OK;
    bool found = false;

    (void)tls_fingerprint_format(key, fingerprint);
    for (size_t i = 1; i < directory->count && status == CLI_OK; i++) {
        if (has_key(directory->entries[i], key)) {
            found = true;
            status = move_entry(directory, directory->entries[i], fingerprint);
        }
    }
    if (!found) {
        report(directory->cli, fingerprint, NULL);
    }
    return status;
}

int cert_revoke(struct cert_directory *directory, const struct cli_args *args)
{
    struct tls_revoked named = {0};
    int status = cert_directory_load_revoked(directory);

    if (status == CLI_OK) {
        status = cert_directory_scan(directory);
    }
    for (size_t i = 1; i < directory->count && status == CLI_OK; i++) {
        /* An unrelated, unreadable entry must not prevent a revocation. */
        (void)cert_entry_load(directory->cli, directory->entries[i], false);
    }
    for (int i = 0; i < args->count && status == CLI_OK; i++) {
        struct tls_fingerprint key = {0};

        status = find_key(directory, args->words[i], &key);
        if (status == CLI_OK) {
            (void)tls_revoked_add(&named, key);
            add_to_list(directory, key);
        }
    }
    if (status == CLI_OK) {
        status = cert_directory_save_revoked(directory);
    }
    for (size_t i = 0; i < named.count && status == CLI_OK; i++) {
        status = move_entries(directory, named.keys[i]);
    }
    tls_revoked_deinit(&named);
    return status;
}
