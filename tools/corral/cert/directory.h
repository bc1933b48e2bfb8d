/* Reads and writes the directory that "corral cert" manages:
 *
 *     ca/            ca.crt, ca.key, revoked.txt
 *     servers/HOST/  ca.crt, tls.crt, tls.key, a copy of revoked.txt
 *     clients/NAME/  ca.crt, tls.crt, tls.key, tls-combined.pem, tls.p12,
 *                    tls.p12.password, a copy of revoked.txt
 *     revoked/       the former directories of revoked keys
 *
 * Functions that return an int report their errors and return an exit
 * status. */
#ifndef CORRAL_TOOLS_CORRAL_CERT_DIRECTORY_H
#define CORRAL_TOOLS_CORRAL_CERT_DIRECTORY_H

#include "io/tls/revoked.h"
#include "tools/corral/cert/certificate.h"
#include "tools/corral/cert/staging.h"

/* The subdirectory of one certificate. */
struct cert_entry {
    enum cert_kind kind;
    char *path;
    const char *name; /* The last component of path. */
    struct cert_pair pair;
    bool is_new, is_changed;
    struct staging staging;
};

/* The entries that a command works on. The first entry is the CA. */
struct cert_directory {
    const struct cli *cli;
    char *path;
    time_t now; /* The start of the command, from which validity is counted. */
    struct cert_entry **entries;
    size_t count, capacity;
    /* The keys and the text of the revocation list, once it is loaded. */
    struct tls_revoked revoked;
    struct buf revoked_text;
    int lock_fd; /* -1 unless the revocation list is locked. */
};

/* Starts with only the CA's entry, and does not access any file. */
void cert_directory_init(struct cert_directory *directory,
                         const struct cli *cli, const char *path);
void cert_directory_deinit(struct cert_directory *directory);
/* Adds an empty entry, which the directory owns. */
struct cert_entry *cert_directory_add(struct cert_directory *directory,
                                      enum cert_kind kind, const char *name);
/* Adds an empty entry for each existing server and client, sorted by name. */
int cert_directory_scan(struct cert_directory *directory);
/* Writes the new and changed entries. */
int cert_directory_save(struct cert_directory *directory);
/* Reads the CA's revocation list, and locks it until cert_directory_deinit().
 */
int cert_directory_load_revoked(struct cert_directory *directory);
/* Writes the revocation list to all entries. */
int cert_directory_save_revoked(struct cert_directory *directory);

bool cert_entry_exists(const struct cert_entry *entry);
/* Reads the certificate and, if with_key is true, the matching private key. */
int cert_entry_load(const struct cli *cli, struct cert_entry *entry,
                    bool with_key);
/* Reads the private key of a certificate that has been loaded. */
int cert_entry_load_key(const struct cli *cli, struct cert_entry *entry);

#endif
