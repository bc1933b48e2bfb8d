/* Validates the names that go into a certificate. A valid client name or host
 * is also safe as a file name, and needs no escaping in a subject. */
#ifndef CORRAL_TOOLS_CORRAL_CERT_SUBJECT_H
#define CORRAL_TOOLS_CORRAL_CERT_SUBJECT_H

#include <stdbool.h>

/* The maximum length of a common name (CN), according to RFC 5280. */
#define CERT_COMMON_NAME_MAX 64

/* Returns true if name is an IPv4 or IPv6 address. */
bool cert_is_ip_address(const char *name);
/* The following functions return NULL if name is valid. Otherwise, they return
 * a static description of what is expected. */
const char *cert_check_client_name(const char *name);
const char *cert_check_host(const char *name, bool allow_wildcard);

#endif
