/* Implements the cert commands, which issue, renew, revoke and list
 * certificates. */
#include <string.h>

#include "base/mem.h"
#include "base/parse.h"
#include "tools/corral/cert/directory.h"
#include "tools/corral/cert/revoke.h"
#include "tools/corral/cert/subject.h"
#include "tools/corral/output.h"
#include "tools/corral/text.h"
#include "tools/corral/tls_hints.h"

#define DAY_MS INT64_C(86400000)
#define CA_VALIDITY_MS (3650 * DAY_MS)
/* Apple's systems reject server certificates that last over 825 days. */
#define LEAF_VALIDITY_MS (730 * DAY_MS)

enum {
    OPTION_DIR = CLI_OPTION_LAST,
    OPTION_VALID_FOR,
    OPTION_CA,
    OPTION_FINGERPRINTS
};

static const char *const kind_names[CERT_KINDS] = {
    [CERT_CA] = "ca", [CERT_SERVER] = "server", [CERT_CLIENT] = "client"};

/* ---- output ---- */

static void format_date(time_t when, char text[40])
{
    cli_time_format((int64_t)when * 1000, text);
    text[strcspn(text, "T")] = '\0';
}

static void print_entry_json(const struct cert_entry *entry)
{
    struct json json = cli_json_begin("kind", kind_names[entry->kind]);
    struct buf text = {0};
    char expires[40], key[TLS_FINGERPRINT_TEXT_SIZE];

    json_text(&json, "name", entry->name);
    json_text(&json, "directory", entry->path);
    cert_append_subject(&entry->pair, &text);
    json_text(&json, "subject", buf_text(&text));
    buf_clear(&text);
    cert_append_hosts(&entry->pair, &text);
    json_open(&json, "hosts", '[');
    for (struct slice rest = buf_bytes(&text); rest.len > 0;) {
        json_slice(&json, NULL, parse_field(&rest, ','));
    }
    json_close(&json, ']');
    cli_time_format((int64_t)cert_expiry(&entry->pair) * 1000, expires);
    json_text(&json, "expires", expires);
    json_bool(&json, "expired", cert_expiry(&entry->pair) <= time(NULL));
    json_text(
        &json, "fingerprint",
        tls_fingerprint_format(tls_fingerprint_of(entry->pair.cert), key));
    cli_print_json(&json);
    buf_deinit(&text);
}

/* Prints and frees a line of text. */
static void print_line(const struct cli *cli, enum cli_color color, char *line)
{
    cli_println(cli, color, line);
    mem_free(line);
}

/* Writes the changed entries and reports each of them. */
static int save(struct cert_directory *directory)
{
    const struct cli *cli = directory->cli;
    time_t ca_expiry = cert_expiry(&directory->entries[0]->pair);
    int status = cert_directory_save(directory);

    for (size_t i = 0; status == CLI_OK && i < directory->count; i++) {
        const struct cert_entry *entry = directory->entries[i];
        char date[40];

        if (entry->is_changed && cli->json) {
            print_entry_json(entry);
        } else if (entry->is_changed) {
            time_t expiry = cert_expiry(&entry->pair);

            format_date(expiry, date);
            print_line(cli, CLI_PLAIN,
                       text_printf("%s %s (valid until %s%s)",
                                   entry->is_new ? "Created" : "Renewed",
                                   entry->path, date,
                                   i > 0 && expiry == ca_expiry
                                       ? ", when the CA expires"
                                       : ""));
        }
    }
    return status;
}

/* Prints advice, followed by a command unless command is NULL. path is appended
 * to the command as one word, and is followed by rest. */
static void print_next_step(const struct cli *cli, const char *advice,
                            const char *command, const char *path,
                            const char *rest)
{
    struct buf line = {0};

    if (cli->json || cli->quiet) {
        return;
    }
    cli_println(cli, CLI_PLAIN, advice);
    if (command != NULL) {
        buf_printf(&line, "    %s", command);
        cli_word_quote(&line, path);
        buf_append_text(&line, rest);
        cli_println(cli, CLI_PLAIN, buf_text(&line));
    }
    buf_deinit(&line);
}

/* Prints the commands that install a server's directory. They must match
 * docs/operate/secure-ensemble.md. */
static void print_installation(const struct cert_directory *directory,
                               const char *advice, const char *host)
{
    char *path = text_printf("%s/servers/%s", directory->path, host);
    char *target = text_printf(
        strchr(host, ':') != NULL ? " 'root@[%s]:'" : " root@%s:", host);

    print_next_step(directory->cli, advice, "scp -r ", path, target);
    print_next_step(directory->cli, "Install the files there as root:",
                    "install -D -o corral -m 600 -t /etc/corral/tls ~/", host,
                    "/*");
    mem_free(path);
    mem_free(target);
}

static void print_update(const struct cert_directory *directory)
{
    print_installation(
        directory,
        "Next, copy each server's directory to that server:", "HOST");
    print_next_step(directory->cli,
                    "The servers need no restart. When all of them have the "
                    "files, run 'corral status' on a server.",
                    NULL, NULL, NULL);
}

/* ---- shared steps ---- */

static int load_ca(struct cert_directory *directory, bool with_key)
{
    return cert_entry_exists(directory->entries[0])
               ? cert_entry_load(directory->cli, directory->entries[0],
                                 with_key)
               : cli_error(directory->cli, CLI_FAILED,
                           "cannot find a CA in %.512s (select its directory "
                           "with --dir, or create a CA with 'corral cert "
                           "init')",
                           directory->path);
}

/* Issues a new certificate for the names, or renews the loaded certificate of
 * the entry. The CA's expiry limits the validity of the other certificates. */
static int sign_entry(struct cert_directory *directory,
                      struct cert_entry *entry, char *const *names, int count,
                      int64_t validity_ms)
{
    const struct cert_pair *ca = &directory->entries[0]->pair;
    time_t expires = directory->now + (time_t)(validity_ms / 1000);

    if (entry->kind != CERT_CA && cert_expiry(ca) < expires) {
        expires = cert_expiry(ca);
    }
    if (expires <= directory->now) {
        return cli_error(directory->cli, CLI_FAILED,
                         "cannot sign a certificate: the CA in %.512s has "
                         "expired (extend it with 'corral cert renew --ca')",
                         directory->path);
    }
    entry->is_new = entry->pair.cert == NULL;
    entry->is_changed = true;
    return (entry->is_new ? cert_create(&entry->pair, entry->kind, names, count,
                                        ca, expires)
                          : cert_renew(&entry->pair, ca, expires))
               ? CLI_OK
               : cli_error(directory->cli, CLI_FAILED,
                           "cannot sign the certificate for %.512s: %s",
                           entry->path, cert_openssl_error());
}

/* Adds an entry with a new key and certificate, named after the first name. */
static int issue(struct cert_directory *directory, enum cert_kind kind,
                 char *const *names, int count, int64_t validity_ms)
{
    struct cert_entry *entry = cert_directory_add(directory, kind, names[0]);

    if (cert_entry_exists(entry)) {
        return cli_error(
            directory->cli, CLI_FAILED,
            "cannot create %.512s: it already exists (use 'corral "
            "cert renew' to extend the certificate or 'corral cert revoke' to "
            "withdraw its key; to change its names, rename the directory, and "
            "revoke the renamed certificate after you have installed the new "
            "certificate)",
            entry->path);
    }
    return sign_entry(directory, entry, names, count, validity_ms);
}

static int validate_names(const struct cli *cli, enum cert_kind kind,
                          const struct cli_args *args)
{
    for (int i = 0; i < args->count; i++) {
        const char *why = kind == CERT_CLIENT
                              ? cert_check_client_name(args->words[i])
                              : cert_check_host(args->words[i], i > 0);

        if (why != NULL) {
            char text[256];

            (void)snprintf(text, sizeof(text), "%s: invalid name (%s)",
                           args->name, why);
            return cli_error_about(cli, CLI_USAGE, text, args->words[i]);
        }
    }
    return CLI_OK;
}

static int issue_from_arguments(struct cert_directory *directory,
                                enum cert_kind kind,
                                const struct cli_args *args)
{
    int status = validate_names(directory->cli, kind, args);

    if (status == CLI_OK) {
        status = load_ca(directory, true);
    }
    if (status == CLI_OK) {
        status = cert_directory_load_revoked(directory);
    }
    if (status == CLI_OK) {
        status =
            issue(directory, kind, args->words, args->count,
                  cli_opt_number(args, OPTION_VALID_FOR, LEAF_VALIDITY_MS));
    }
    return status == CLI_OK ? save(directory) : status;
}

/* ---- commands ---- */

static int init_ca(struct cert_directory *directory,
                   const struct cli_args *args)
{
    struct cert_entry *ca = directory->entries[0];
    bool has_dir = cli_has_opt(args, OPTION_DIR);
    char admin[] = "admin";
    int status;

    if (cert_entry_exists(ca)) {
        return cli_error(directory->cli, CLI_FAILED,
                         "cannot create a CA: %.512s already exists (use --dir "
                         "to create another CA in a different directory)",
                         ca->path);
    }
    status = sign_entry(directory, ca, NULL, 0,
                        cli_opt_number(args, OPTION_VALID_FOR, CA_VALIDITY_MS));
    if (status == CLI_OK) {
        status = issue(directory, CERT_CLIENT, (char *[]){admin}, 1,
                       LEAF_VALIDITY_MS);
    }
    if (status == CLI_OK) {
        status = save(directory);
    }
    if (status == CLI_OK) {
        print_next_step(
            directory->cli,
            "Keep ca.key secret, and do not copy it to the servers.", NULL,
            NULL, NULL);
        print_next_step(
            directory->cli, "Next, issue a certificate for each server:",
            has_dir ? "corral cert server --dir " : "corral cert server ",
            has_dir ? directory->path : "HOST",
            has_dir ? " HOST ADDRESS" : " ADDRESS");
    }
    return status;
}

static int issue_server(struct cert_directory *directory,
                        const struct cli_args *args)
{
    int status = issue_from_arguments(directory, CERT_SERVER, args);

    if (status == CLI_OK) {
        print_installation(directory, "Next, copy the directory to the server:",
                           directory->entries[1]->name);
        print_next_step(directory->cli,
                        "If the server does not use TLS yet, add these lines "
                        "to zoo.cfg, and restart the server:",
                        NULL, NULL, NULL);
        print_next_step(directory->cli, "    tlsDir=/etc/corral/tls", NULL,
                        NULL, NULL);
        print_next_step(directory->cli,
                        "    X509AuthenticationProvider.superUser=CN=admin",
                        NULL, NULL, NULL);
    }
    return status;
}

static int issue_client(struct cert_directory *directory,
                        const struct cli_args *args)
{
    int status = issue_from_arguments(directory, CERT_CLIENT, args);

    if (status == CLI_OK) {
        char *advice = text_printf("In ACLs, this client is x509:CN=%s. Next, "
                                   "test the certificate:",
                                   args->words[0]);

        print_next_step(directory->cli, advice, "corral -s HOST --tls-dir ",
                        directory->entries[1]->path, " whoami");
        mem_free(advice);
    }
    return status;
}

/* Renews an entry whose certificate has been loaded. */
static int renew_entry(struct cert_directory *directory,
                       struct cert_entry *entry, int64_t validity_ms)
{
    const struct cert_entry *ca = directory->entries[0];
    /* Only a client has files that combine the certificate and the key. */
    int status = entry->kind == CERT_CLIENT
                     ? cert_entry_load_key(directory->cli, entry)
                     : CLI_OK;

    if (status != CLI_OK) {
        return status;
    }
    /* Renewal copies the contents, so the CA must have approved them before. */
    if (!cert_is_signed_by(&entry->pair, &ca->pair)) {
        return cli_error(directory->cli, CLI_FAILED,
                         "cannot renew %.512s: another CA issued the "
                         "certificate (renew it with that CA, or remove the "
                         "directory and issue a new certificate)",
                         entry->path);
    }
    return sign_entry(directory, entry, NULL, 0, validity_ms);
}

/* What "cert renew" applies to the servers and clients. */
struct renewal {
    int64_t validity_ms;
    bool validity_given;
    time_t ca_expiry; /* The expiry of the CA before any renewal. */
};

/* Returns why a client is renewed only on request, or NULL. Expiry is one
 * way to end a client's access, so a routine renewal must not restore it. */
static const char *reason_to_skip(const struct cert_directory *directory,
                                  const struct cert_entry *entry,
                                  const struct renewal *renewal)
{
    time_t expiry = cert_expiry(&entry->pair);

    if (entry->kind != CERT_CLIENT || expiry == renewal->ca_expiry) {
        return NULL;
    }
    if (expiry <= directory->now) {
        return "it has expired";
    }
    return !renewal->validity_given &&
                   expiry - cert_start(&entry->pair) < LEAF_VALIDITY_MS / 1000
               ? "it was issued for a shorter period than the default"
               : NULL;
}

/* Renews the server and the client with this name, or all of them if name is
 * NULL. */
static int renew_named(struct cert_directory *directory, const char *name,
                       const struct renewal *renewal)
{
    bool found = name == NULL;
    int status = CLI_OK;

    for (size_t i = 1; i < directory->count && status == CLI_OK; i++) {
        struct cert_entry *entry = directory->entries[i];
        const char *skip;

        if (name != NULL && strcmp(entry->name, name) != 0) {
            continue;
        }
        found = true;
        if (entry->is_changed) {
            continue;
        }
        status = cert_entry_load(directory->cli, entry, false);
        if (status != CLI_OK) {
            break;
        }
        skip = name == NULL ? reason_to_skip(directory, entry, renewal) : NULL;
        if (skip != NULL) {
            cli_notice(directory->cli,
                       "skipping %.512s because %s (name the client to renew "
                       "it)",
                       entry->path, skip);
        } else {
            status = renew_entry(directory, entry, renewal->validity_ms);
        }
    }
    return found ? status
                 : cli_error_about(directory->cli, CLI_USAGE,
                                   "cert renew: no server or client has this "
                                   "name (see 'corral cert list')",
                                   name);
}

static bool has_renewed(const struct cert_directory *directory,
                        enum cert_kind kind)
{
    bool found = false;

    for (size_t i = 0; i < directory->count && !found; i++) {
        found = directory->entries[i]->kind == kind &&
                directory->entries[i]->is_changed;
    }
    return found;
}

static int renew(struct cert_directory *directory, const struct cli_args *args)
{
    bool renews_ca = cli_has_opt(args, OPTION_CA);
    struct renewal renewal = {
        .validity_ms = renews_ca ? LEAF_VALIDITY_MS
                                 : cli_opt_number(args, OPTION_VALID_FOR,
                                                  LEAF_VALIDITY_MS),
        .validity_given = !renews_ca && cli_has_opt(args, OPTION_VALID_FOR)};
    int status;

    if (renews_ca && args->count > 0) {
        return cli_error(directory->cli, CLI_USAGE,
                         "cert renew: --ca renews all certificates (omit the "
                         "names)");
    }
    status = load_ca(directory, true);
    if (status == CLI_OK) {
        renewal.ca_expiry = cert_expiry(&directory->entries[0]->pair);
        status = cert_directory_load_revoked(directory);
    }
    if (status == CLI_OK) {
        status = cert_directory_scan(directory);
    }
    if (status == CLI_OK && renews_ca) {
        status =
            renew_entry(directory, directory->entries[0],
                        cli_opt_number(args, OPTION_VALID_FOR, CA_VALIDITY_MS));
    }
    if (status == CLI_OK && args->count == 0) {
        status = renew_named(directory, NULL, &renewal);
    }
    for (int i = 0; i < args->count && status == CLI_OK; i++) {
        status = renew_named(directory, args->words[i], &renewal);
    }
    if (status == CLI_OK) {
        status = save(directory);
    }
    if (status == CLI_OK && has_renewed(directory, CERT_SERVER)) {
        print_update(directory);
    }
    if (status == CLI_OK && has_renewed(directory, CERT_CLIENT)) {
        print_next_step(directory->cli,
                        "Copy the renewed client directories to the "
                        "applications.",
                        NULL, NULL, NULL);
    }
    return status;
}

static int revoke_keys(struct cert_directory *directory,
                       const struct cli_args *args)
{
    int status = load_ca(directory, false);

    if (status == CLI_OK) {
        status = cert_revoke(directory, args);
    }
    if (status == CLI_OK) {
        print_update(directory);
        print_next_step(directory->cli,
                        "If you have revoked a server, also copy this file "
                        "into each application's certificate directory:",
                        "", directory->path, "/ca/" TLS_REVOKED_FILE);
    }
    return status;
}

static void print_entry_row(const struct cli *cli,
                            const struct cert_entry *entry, int width,
                            bool fingerprints)
{
    time_t expiry = cert_expiry(&entry->pair);
    bool expired = expiry <= time(NULL);
    struct buf identity = {0};
    char date[40], key[TLS_FINGERPRINT_TEXT_SIZE];

    format_date(expiry, date);
    if (fingerprints) {
        buf_append_text(
            &identity,
            tls_fingerprint_format(tls_fingerprint_of(entry->pair.cert), key));
    } else if (entry->kind == CERT_SERVER) {
        cert_append_hosts(&entry->pair, &identity);
    } else {
        cert_append_subject(&entry->pair, &identity);
    }
    print_line(cli, expired ? CLI_RED : CLI_PLAIN,
               text_printf("%-6s  %-*s  %-10s  %-7s  %s",
                           kind_names[entry->kind], width, entry->name, date,
                           expired ? "expired" : "valid", buf_text(&identity)));
    buf_deinit(&identity);
}

static int list(struct cert_directory *directory, const struct cli_args *args)
{
    const struct cli *cli = directory->cli;
    size_t width = strlen("NAME");
    bool fingerprints = cli_has_opt(args, OPTION_FINGERPRINTS);
    int status = load_ca(directory, false);

    if (status == CLI_OK) {
        status = cert_directory_scan(directory);
    }
    if (status != CLI_OK) {
        return status;
    }
    for (size_t i = 0; i < directory->count; i++) {
        size_t len = strlen(directory->entries[i]->name);

        width = len > width ? len : width;
    }
    if (!cli->json) {
        print_line(cli, CLI_DIM,
                   text_printf("KIND    %-*s  EXPIRES     STATUS   %s",
                               (int)width, "NAME",
                               fingerprints ? "FINGERPRINT" : "ISSUED TO"));
    }
    for (size_t i = 0; i < directory->count; i++) {
        struct cert_entry *entry = directory->entries[i];

        if (i > 0 && cert_entry_load(cli, entry, false) != CLI_OK) {
            status = CLI_FAILED;
        } else if (cli->json) {
            print_entry_json(entry);
        } else {
            print_entry_row(cli, entry, (int)width, fingerprints);
        }
    }
    return status;
}

static int run_in_directory(const struct cli *cli, const struct cli_args *args,
                            int (*run)(struct cert_directory *directory,
                                       const struct cli_args *args))
{
    const char *path = cli_opt_value(args, OPTION_DIR);
    struct cert_directory directory;
    int status;

    if (path != NULL && path[0] == '\0') {
        return cli_error(cli, CLI_USAGE, "%s: --dir must not be empty",
                         args->name);
    }
    cert_directory_init(&directory, cli,
                        path != NULL ? path : CERT_DEFAULT_DIRECTORY);
    status = run(&directory, args);
    cert_directory_deinit(&directory);
    return status;
}

static int run_init(struct cli *cli, const struct cli_args *args)
{
    return run_in_directory(cli, args, init_ca);
}

static int run_server(struct cli *cli, const struct cli_args *args)
{
    return run_in_directory(cli, args, issue_server);
}

static int run_client(struct cli *cli, const struct cli_args *args)
{
    return run_in_directory(cli, args, issue_client);
}

static int run_renew(struct cli *cli, const struct cli_args *args)
{
    return run_in_directory(cli, args, renew);
}

static int run_revoke(struct cli *cli, const struct cli_args *args)
{
    return run_in_directory(cli, args, revoke_keys);
}

static int run_list(struct cli *cli, const struct cli_args *args)
{
    return run_in_directory(cli, args, list);
}

#define DIR_OPTION                                             \
    CLI_ROW(OPTION_DIR, "dir", "DIR",                          \
            .help = "keep the CA and the certificates in DIR " \
                    "(default: ./" CERT_DEFAULT_DIRECTORY ")")
#define VALID_FOR_OPTION(text)                                                \
    CLI_ROW(OPTION_VALID_FOR, "valid-for", "DURATION", CLI_TIME, .min = 1000, \
            .max = 36500 * DAY_MS, .help = (text))

static const struct cli_option init_options[] = {
    DIR_OPTION,
    VALID_FOR_OPTION("make the CA valid for this long (default: 3650d)"),
    {0}};
static const struct cli_option issue_options[] = {
    DIR_OPTION,
    VALID_FOR_OPTION("make the certificate valid for this long, but not beyond "
                     "the CA's expiry (default: 730d)"),
    {0}};
static const struct cli_option renew_options[] = {
    DIR_OPTION,
    {OPTION_CA, "ca",
     .help = "renew the CA's certificate first, and then all other "
             "certificates"},
    VALID_FOR_OPTION("make the certificates valid for this long, but not "
                     "beyond the CA's expiry (default: 730d); with --ca, "
                     "applies to the CA instead (default: 3650d)"),
    {0}};
static const struct cli_option revoke_options[] = {DIR_OPTION, {0}};
static const struct cli_option list_options[] = {
    DIR_OPTION,
    {OPTION_FINGERPRINTS, "fingerprints",
     .help = "show the fingerprint of each key, for 'cert revoke'"},
    {0}};

const struct cli_command cli_cert_commands[] = {
    {"cert init", "[--dir DIR] [--valid-for DURATION]",
     "Create a CA and the administrator's certificate.", init_options, 0, 0,
     run_init, CLI_LOCAL, .example = "cert init",
     .notes =
         "Writes a new certificate authority (CA) to DIR/ca, and the client "
         "certificate with the subject CN=admin to DIR/clients/admin. Anyone "
         "who can read DIR/ca/ca.key can issue certificates.\n"},
    {"cert server", "[--dir DIR] [--valid-for DURATION] HOST [NAME...]",
     "Issue a certificate for a server.", issue_options, 1, -1, run_server,
     CLI_LOCAL, .example = "cert server alpha.example 192.0.2.1",
     .notes = "Writes DIR/servers/HOST, which the server uses as its 'tlsDir'. "
              "The certificate is valid for HOST, for each NAME, and for "
              "localhost, 127.0.0.1 and ::1. List every host name and IP "
              "address that clients and other servers use to reach this "
              "server. A NAME can also be a wildcard such as '*.example.com'. "
              "Run the command once for each server.\n"},
    {"cert client", "[--dir DIR] [--valid-for DURATION] NAME",
     "Issue a certificate for an application or a user.", issue_options, 1, 1,
     run_client, CLI_LOCAL, .example = "cert client billing",
     .notes =
         "Writes DIR/clients/NAME, which you can pass to --tls-dir. In ACLs, "
         "the client is x509:CN=NAME. The directory also contains the key and "
         "certificate as tls-combined.pem for Java, and as tls.p12 for "
         "browsers. The password of tls.p12 is in tls.p12.password.\n"},
    {"cert renew", "[--dir DIR] [--valid-for DURATION] [--ca | NAME...]",
     "Extend the validity of certificates.", renew_options, 0, -1, run_renew,
     CLI_LOCAL, .example = "cert renew alpha.example admin",
     .notes = "Renews the named certificates, or by default all server and "
              "client certificates. Keys and names stay the same, so old and "
              "renewed certificates work together, even after --ca.\n"
              "\n"
              "To avoid extending temporary access, client certificates that "
              "have expired or were issued for less than 730 days are skipped "
              "unless named. To include all unexpired certificates, specify "
              "--valid-for without --ca.\n"
              "\n"
              "A certificate with the same expiry time as the CA is never "
              "skipped, even if it has expired.\n"},
    {"cert revoke", "[--dir DIR] NAME...",
     "Revoke the key of a client or a server.", revoke_options, 1, -1,
     run_revoke, CLI_LOCAL, .example = "cert revoke billing",
     .notes = "NAME is a client, a server, or a fingerprint from 'cert list "
              "--fingerprints'. The command adds the key to every revoked.txt "
              "in DIR, and moves the key's directory to DIR/revoked, so that "
              "you can issue the name again.\n"
              "\n"
              "Copy DIR/ca/revoked.txt to every server's 'tlsDir'. The servers "
              "then close and reject all connections that use the key. If "
              "several servers share that key, give them all new keys first. "
              "After revoking a server, also copy the list to the clients.\n"},
    {"cert list", "[--dir DIR] [--fingerprints]",
     "List the certificates and their expiry dates.", list_options, 0, 0,
     run_list, CLI_LOCAL, .example = "cert list"},
    {0}};
