/* The per-user configuration file of corral. corrald --join applies none of its
 * settings, but must also know whether the file asks for TLS. */
#ifndef CORRAL_ADMIN_CONFIG_FILE_H
#define CORRAL_ADMIN_CONFIG_FILE_H

#include <sys/stat.h>

#include "base/slice.h"

#define CONFIG_FILE_SIZE_MAX ((size_t)64 * 1024)
#define CONFIG_FILE_PASSWORD_REFUSAL                                        \
    "cannot send a password unencrypted: corral's configuration file asks " \
    "for TLS, but does not apply to these servers (specify --tls-dir or "   \
    "another TLS option, or set CORRAL_TLS=off to allow plaintext)"

/* Returns the path of the configuration file, or NULL if the user has no home
 * or configuration directory. Sets *required to true if CORRAL_CONFIG names the
 * file. The caller must free the result. */
char *config_file_path(bool *required);
/* Returns why the file cannot be trusted, or NULL. Anyone who can modify the
 * file can have the user's credentials sent to a server of their choice. */
const char *config_file_check_permissions(const struct stat *info);
/* Returns true if the text enables TLS. The text may contain errors. */
bool config_text_asks_for_tls(struct slice text);
/* Inspects the file for a command that does not use the file's settings, and
 * that must therefore work even if the file is invalid. Returns true for a
 * file that is not text, because such a file might enable TLS. */
bool config_file_asks_for_tls(void);

#endif
