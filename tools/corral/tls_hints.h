/* Suggests the directory that a wrong --tls-dir was probably meant to name. */
#ifndef CORRAL_TOOLS_CORRAL_TLS_HINTS_H
#define CORRAL_TOOLS_CORRAL_TLS_HINTS_H

/* The directory in which "corral cert" keeps its files by default. */
#define CERT_DEFAULT_DIRECTORY "corral-certs"

/* cert_path is the client certificate that the settings name. If that file is
 * missing and its name comes from a certificate directory, returns a similar
 * directory that has a certificate. Otherwise, returns NULL. The caller must
 * free the result. */
char *cli_suggest_tls_dir(const char *cert_path);

#endif
