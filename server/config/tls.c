/* Validates the ssl.* and ssl.quorum.* keys and creates TLS contexts from them
 * and from the files in tlsDir. */
#include "server/config/tls.h"

#include <errno.h>
#include <stdio.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/err.h"
#include "base/hash.h"
#include "base/mem.h"
#include "base/portable.h"
#include "base/text_file.h"
#include "io/tls/tls.h"
#include "server/config/config_internal.h"

#define PASSWORD_MAX 4096

/* The stores that have their own keys, followed by the stores in tlsDir. */
enum store_kind {
    KEYS,
    CLIENT_KEYS,
    TRUST,
    SERVER_TRUST,
    DIR_KEYS,
    DIR_TRUST,
    STORES
};

static const struct {
    const char *key;
    size_t offset;
} stores[STORES] = {
    [KEYS] = {"keyStore", offsetof(struct config_tls, key_store)},
    [CLIENT_KEYS] = {"client.keyStore",
                     offsetof(struct config_tls, client_key_store)},
    [TRUST] = {"trustStore", offsetof(struct config_tls, trust_store)},
    [SERVER_TRUST] = {"server.trustStore",
                      offsetof(struct config_tls, server_trust_store)},
    [DIR_KEYS] = {NULL, offsetof(struct config_tls, dir_keys)},
    [DIR_TRUST] = {NULL, offsetof(struct config_tls, dir_trust)},
};

static const struct config_store *key_store_at(const struct config_tls *tls,
                                               size_t i)
{
    return (const void *)((const char *)tls + stores[i].offset);
}

static enum store_kind select_key_store(const struct config_tls *tls,
                                        bool accepts)
{
    if (!accepts && tls->client_key_store.file != NULL) {
        return CLIENT_KEYS;
    }
    return tls->key_store.file == NULL && tls->dir_keys.file != NULL ? DIR_KEYS
                                                                     : KEYS;
}

static enum store_kind select_trust_store(const struct config_tls *tls,
                                          bool accepts)
{
    if (accepts && tls->server_trust_store.file != NULL) {
        return SERVER_TRUST;
    }
    return tls->trust_store.file == NULL && tls->dir_trust.file != NULL
               ? DIR_TRUST
               : TRUST;
}

const struct config_store *config_tls_key_store(const struct config_tls *tls,
                                                bool accepts)
{
    return key_store_at(tls, select_key_store(tls, accepts));
}

const struct config_store *config_tls_trust_store(const struct config_tls *tls,
                                                  bool accepts)
{
    return key_store_at(tls, select_trust_store(tls, accepts));
}

const char *config_tls_certificate_key(const struct config_tls *tls)
{
    if (select_key_store(tls, true) == DIR_KEYS) {
        return "tlsDir";
    }
    return strcmp(tls->prefix, "ssl.") == 0 ? "ssl.keyStore.location"
                                            : "ssl.quorum.keyStore.location";
}

/* Writes the name of the key that configures the store's file. */
static void format_store_key(const struct config_tls *tls, enum store_kind kind,
                             char *name, size_t size)
{
    if (stores[kind].key == NULL) {
        (void)snprintf(name, size, "tlsDir");
    } else {
        (void)snprintf(name, size, "%s%s.location", tls->prefix,
                       stores[kind].key);
    }
}

void config_tls_append_store_key(const struct config_tls *tls, bool accepts,
                                 struct buf *out)
{
    char key[CONFIG_KEY_MAX];

    format_store_key(tls, select_key_store(tls, accepts), key, sizeof(key));
    buf_append_text(out, key);
}

static int format_key_error(const struct config_tls *tls, const char *key,
                            const char *cause, struct buf *why)
{
    buf_printf(why, "%s%s: %s", tls->prefix, key, cause);
    return ERR_INVALID;
}

/* Determines the enabled TLS versions from a list such as "TLSv1.2,TLSv1.3". */
static int parse_tls_versions(const struct config_tls *tls,
                              enum tls_versions *versions, struct buf *why)
{
    const char *key = tls->protocols != NULL ? "enabledProtocols" : "protocol";
    const char *rest = tls->protocols != NULL ? tls->protocols : tls->protocol;
    bool old = false, new = false;

    *versions = TLS_1_2_AND_1_3;
    if (rest == NULL) {
        return 0;
    }
    while (*rest != '\0') {
        size_t len = strcspn(rest, ", \t");

        /* In Java, "TLS" means all supported versions. */
        old = old || (len == 7 && strncasecmp(rest, "TLSv1.2", len) == 0) ||
              (len == 3 && strncasecmp(rest, "TLS", len) == 0);
        new = new || (len == 7 && strncasecmp(rest, "TLSv1.3", len) == 0) ||
              (len == 3 && strncasecmp(rest, "TLS", len) == 0);
        rest += len + (rest[len] != '\0' ? 1 : 0);
    }
    if (!old && !new) {
        return format_key_error(tls, key, "must include TLSv1.2 or TLSv1.3",
                                why);
    }
    *versions = old && new ? TLS_1_2_AND_1_3 : old ? TLS_1_2 : TLS_1_3;
    return 0;
}

/* Validates the TLS settings that can be checked without reading a file. */
static int check_tls_settings(const struct config_tls *tls, struct buf *why)
{
    struct buf cause = {0};
    enum tls_versions versions;
    int err = parse_tls_versions(tls, &versions, why);

    if (err == 0 && tls->ciphers != NULL &&
        tls_ciphers_check(tls->ciphers, &cause) != 0) {
        err = format_key_error(tls, "ciphersuites", buf_text(&cause), why);
    }
    if (err == 0 && tls->check_revoked && tls->revoked_file == NULL) {
        err = format_key_error(tls, "crl",
                               "downloading certificate revocation lists is "
                               "not supported; set crlFile to a local file",
                               why);
    }
    buf_deinit(&cause);
    return err;
}

int config_tls_create_id_rule(const struct config_tls_ids *ids,
                              struct tls_id_rule **rule, struct buf *why)
{
    struct tls_id_rule *match;
    int err;

    *rule = NULL;
    if (!ids->by_san) {
        return 0;
    }
    if (ids->san_type != TLS_EMAIL && ids->san_type != TLS_DNS &&
        ids->san_type != TLS_URI) {
        buf_printf(why,
                   "ssl.x509.clientCertIdSanMatchType: invalid value %d: "
                   "expected 1 (email), 2 (DNS) or 6 (URI)",
                   ids->san_type);
        return ERR_INVALID;
    }
    /* Compile the match expression on its own first, so that an error names the
     * correct key. */
    buf_append_text(why, "ssl.x509.clientCertIdSanMatchRegex: ");
    err = tls_id_rule_create((enum tls_id_type)ids->san_type, ids->match, NULL,
                             0, &match, why);
    tls_id_rule_destroy(match);
    if (err == 0) {
        buf_clear(why);
        buf_append_text(why, "ssl.x509.clientCertIdSanExtractRegex: ");
        err = tls_id_rule_create((enum tls_id_type)ids->san_type, ids->match,
                                 ids->extract, ids->group, rule, why);
    }
    if (err == 0) {
        buf_clear(why);
    }
    return err;
}

/* The buffers that hold a key store's password and the name of its
 * configuration key. */
struct store_buffers {
    char name[64];
    struct buf password;
    struct buf saved; /* the raw contents of the password file */
};

/* Reads a password file, ignoring trailing line terminators. Also provides the
 * raw contents as an alternative password, because if OpenSSL encrypted the key
 * with the same file, the password includes any byte order mark and carriage
 * return. */
static int read_password_file(const char *file, struct store_buffers *buffers,
                              struct tls_store *store, const char **wrong)
{
    struct buf *password = &buffers->password, *saved = &buffers->saved;

    if (text_file_read_raw(file, PASSWORD_MAX, saved) != 0) {
        *wrong = errno_text(errno);
        return ERR_IO;
    }
    if (saved->len > PASSWORD_MAX) {
        *wrong = "file is too large";
        return ERR_TOO_BIG;
    }
    if (text_decode(buf_bytes(saved), password, wrong) != 0) {
        return ERR_MALFORMED;
    }
    password->len = text_trim_newlines(buf_bytes(password)).len;
    buf_append(password, slice_make("", 1));
    store->password = (const char *)password->data;
    if (saved->len > 0 && saved->data[saved->len - 1] == '\n') {
        saved->len--;
    }
    buf_append(saved, slice_make("", 1));
    if (!slice_equal(buf_bytes(saved), buf_bytes(password))) {
        store->other_password = (const char *)saved->data;
    }
    return 0;
}

static void wipe_store_buffers(struct store_buffers *buffers)
{
    buf_wipe(&buffers->password);
    buf_wipe(&buffers->saved);
}

char *config_store_password(const struct config_store *store)
{
    struct store_buffers buffers = {.name = ""};
    struct tls_store read = {.password = store->password};
    const char *file = store->password_file, *wrong;
    char *password = NULL;

    if (file != NULL &&
        read_password_file(file, &buffers, &read, &wrong) != 0) {
        read.password =
            NULL; /* config_tls_create_context() reports the error */
    }
    if (read.password != NULL) {
        password = mem_copy_text(read.password);
    }
    wipe_store_buffers(&buffers);
    return password;
}

static int prepare_key_store(const struct config_tls *tls, enum store_kind kind,
                             struct store_buffers *buffers,
                             struct tls_store *store, struct buf *why)
{
    const struct config_store *from = key_store_at(tls, kind);
    const char *key = stores[kind].key;
    const char *file = from->password_file;
    const char *wrong;

    format_store_key(tls, kind, buffers->name, sizeof(buffers->name));
    *store = (struct tls_store){
        .file = from->file, .password = from->password, .name = buffers->name};
    if (store->file != NULL && file != NULL &&
        read_password_file(file, buffers, store, &wrong) != 0) {
        buf_printf(why, "%s%s.passwordPath: %s: %s", tls->prefix, key, file,
                   wrong);
        return ERR_INVALID;
    }
    return 0;
}

static int check_required_stores(const struct config_tls *tls,
                                 const struct tls_settings *settings,
                                 struct buf *why)
{
    if (settings->own.file == NULL) {
        return format_key_error(
            tls, "keyStore.location",
            "must be set: TLS requires a certificate and a private key", why);
    }
    if (settings->peer != TLS_PEER_ANY && settings->trust.file == NULL) {
        return format_key_error(tls, "trustStore.location",
                                "must be set: trusted CA certificates are "
                                "required to verify the other end",
                                why);
    }
    return 0;
}

/* Returns true if a file in tlsDir is readable. Otherwise, writes the reason
 * and the remedy to why. */
static bool is_readable(const char *file, struct buf *why)
{
    int error = access(file, R_OK) == 0 ? 0 : errno;

    if (error != 0) {
        buf_printf(
            why, "tlsDir: cannot read %s: %s (%s)", file, errno_text(error),
            error == EACCES ? "make the user that runs corrald the owner of "
                              "the directory and its files"
                            : "the directory must contain ca.crt, tls.crt and "
                              "tls.key, as created by corral cert server");
    }
    return error == 0;
}

static bool dir_is_readable(const struct config_tls *tls, bool accepts,
                            struct buf *why)
{
    return (select_key_store(tls, accepts) != DIR_KEYS ||
            (is_readable(tls->dir_keys.file, why) &&
             is_readable(tls->dir_keys.key_file, why))) &&
           (select_trust_store(tls, accepts) != DIR_TRUST ||
            is_readable(tls->dir_trust.file, why));
}

/* Applies the valid lines of the list. tls_load_run() reports any errors. */
static void deny_listed_keys(struct tls_context *context, const char *file)
{
    struct tls_revoked list = {0};

    tls_revoked_read_valid(&list, file, NULL);
    tls_context_set_revoked(context, &list);
    tls_revoked_deinit(&list);
}

int config_tls_create_context(const struct config_tls *tls, bool accepts,
                              struct tls_context **context, struct buf *why)
{
    struct store_buffers own = {.name = ""}, trust = {.name = ""};
    enum store_kind own_kind = select_key_store(tls, accepts);
    enum store_kind trust_kind = select_trust_store(tls, accepts);
    char revoked[64], ciphers[64];
    struct tls_settings settings = {
        .server = accepts,
        .own_key = key_store_at(tls, own_kind)->key_file,
        .own_is_server = own_kind == DIR_KEYS,
        .peer_is_server = tls->between_servers && tls->trusts_dir,
        .peer = accepts ? (enum tls_peer)tls->client_auth : TLS_PEER_MUST,
        .revoked = {.file = tls->revoked_file, .name = revoked},
        .ciphers = tls->ciphers,
        .ciphers_name = ciphers,
        .cheap = tls->cheap,
    };
    int err = dir_is_readable(tls, accepts, why) ? check_tls_settings(tls, why)
                                                 : ERR_INVALID;

    *context = NULL;
    (void)snprintf(revoked, sizeof(revoked), "%scrlFile", tls->prefix);
    (void)snprintf(ciphers, sizeof(ciphers), "%sciphersuites", tls->prefix);
    if (err == 0) {
        err = parse_tls_versions(tls, &settings.versions, why);
    }
    if (err == 0) {
        err = prepare_key_store(tls, own_kind, &own, &settings.own, why);
    }
    if (err == 0) {
        err = prepare_key_store(tls, trust_kind, &trust, &settings.trust, why);
    }
    if (err == 0) {
        err = check_required_stores(tls, &settings, why);
    }
    if (err == 0) {
        err = tls_context_create(&settings, context, why);
    }
    if (err == 0) {
        deny_listed_keys(*context, tls->revoked_keys_file);
    }
    wipe_store_buffers(&own);
    wipe_store_buffers(&trust);
    return err;
}

static uint64_t hash_file_metadata(uint64_t stamp, const char *file)
{
    struct stat status = {0};

    if (file != NULL && stat(file, &status) == 0) {
        stamp = hash_number(stamp, status.st_ino);
        stamp = hash_number(stamp, (uint64_t)status.st_size);
        stamp = hash_number(stamp, (uint64_t)status.st_mtim.tv_sec);
        stamp = hash_number(stamp, (uint64_t)status.st_mtim.tv_nsec);
        /* Retry after a chmod or chown has made the file readable. */
        stamp = hash_number(stamp, (uint64_t)status.st_ctim.tv_sec);
        stamp = hash_number(stamp, (uint64_t)status.st_ctim.tv_nsec);
    }
    return stamp;
}

uint64_t config_tls_files_hash(const struct config_tls *tls)
{
    uint64_t stamp = hash_file_metadata(0, tls->revoked_file);

    stamp = hash_file_metadata(stamp, tls->revoked_keys_file);
    for (size_t i = 0; i < STORES; i++) {
        stamp = hash_file_metadata(stamp, key_store_at(tls, i)->file);
        stamp = hash_file_metadata(stamp, key_store_at(tls, i)->key_file);
        stamp = hash_file_metadata(stamp, key_store_at(tls, i)->password_file);
    }
    return stamp;
}

void config_tls_report(struct config_parser *parser, bool is_error,
                       struct buf *why)
{
    char key[CONFIG_KEY_MAX] = {0};
    char *text = buf_text(why);

    for (char *c = text; *c != '\0'; c++) {
        if (*c < ' ' || *c > '~') {
            *c = '?'; /* the message may quote the key's value */
        }
    }
    (void)snprintf(key, sizeof(key), "%.*s", (int)strcspn(text, ":"), text);
    if (is_error) {
        config_error(parser, config_key_line_number(parser, key), "%s", text);
    } else {
        config_warning(parser, config_key_line_number(parser, key), "%s", text);
    }
    buf_deinit(why);
}

static void check_path(struct config_parser *parser,
                       const struct config_tls *tls, const char *store,
                       const char *end, const char *path)
{
    char key[CONFIG_KEY_MAX];

    (void)snprintf(key, sizeof(key), "%s%s%s", tls->prefix, store, end);
    if (path != NULL) {
        config_path_check(parser, key, path);
    }
}

static void check_paths(struct config_parser *parser,
                        const struct config_tls *tls)
{
    for (size_t i = 0; i < DIR_KEYS; i++) {
        const struct config_store *store = key_store_at(tls, i);

        check_path(parser, tls, stores[i].key, ".location", store->file);
        check_path(parser, tls, stores[i].key, ".passwordPath",
                   store->password_file);
    }
    check_path(parser, tls, "crlFile", "", tls->revoked_file);
}

/* Disables hostname verification for clients unless it is enabled for servers,
 * as ZooKeeper does. */
static void resolve_hostname_checks(struct config_parser *parser,
                                    struct config_tls *tls)
{
    char key[CONFIG_KEY_MAX];
    size_t line;

    if (tls->check_server_name || !tls->check_client_name) {
        return;
    }
    tls->check_client_name = false;
    (void)snprintf(key, sizeof(key), "%sclientHostnameVerification",
                   tls->prefix);
    line = config_key_line_number(parser, key);
    if (line != 0) {
        config_warning(parser, line,
                       "%s has no effect without %shostnameVerification", key,
                       tls->prefix);
    }
}

void config_tls_validate(struct config_parser *parser)
{
    struct config_tls *const both[] = {&parser->config->client_tls,
                                       &parser->config->peer_tls};
    struct tls_id_rule *rule;
    struct buf ids = {0};

    for (size_t i = 0; i < 2; i++) {
        struct buf why = {0};

        resolve_hostname_checks(parser, both[i]);
        check_paths(parser, both[i]);
        if (check_tls_settings(both[i], &why) != 0) {
            config_tls_report(parser, true, &why);
        }
    }
    if (config_tls_create_id_rule(&parser->config->client_ids, &rule, &ids) !=
        0) {
        config_tls_report(parser, true, &ids);
    }
    tls_id_rule_destroy(rule);
    buf_deinit(&ids);
}
