/* Validates client names, host names and IP addresses. */
#include "tools/corral/cert/subject.h"

#include <arpa/inet.h>
#include <string.h>

#include "base/text.h"

#define DIGITS "0123456789"
#define ALPHANUMERIC \
    "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ" DIGITS

enum { HOST_LENGTH_MAX = 253, LABEL_LENGTH_MAX = 63 };

static bool consists_of(const char *text, const char *characters)
{
    return text[strspn(text, characters)] == '\0';
}

bool cert_is_ip_address(const char *name)
{
    struct in6_addr address;

    return inet_pton(AF_INET, name, &address) == 1 ||
           inet_pton(AF_INET6, name, &address) == 1;
}

const char *cert_check_client_name(const char *name)
{
    if (strspn(name, ALPHANUMERIC) == 0 ||
        !consists_of(name, ALPHANUMERIC "._-@")) {
        return "expected ASCII letters, digits and the characters . _ - @, "
               "starting with a letter or digit";
    }
    return strlen(name) > CERT_COMMON_NAME_MAX
               ? "expected at most 64 characters"
               : NULL;
}

static const char *check_labels(const char *label)
{
    for (;;) {
        size_t len = strcspn(label, ".");

        if (len == 0 || len > LABEL_LENGTH_MAX || label[0] == '-' ||
            label[len - 1] == '-') {
            return "expected 1 to 63 characters in each dot-separated part, "
                   "without a leading or trailing hyphen";
        }
        if (label[len] == '\0') {
            return consists_of(label, DIGITS)
                       ? "expected a valid IP address, or a host name whose "
                         "last part is not a number"
                       : NULL;
        }
        label += len + 1;
    }
}

const char *cert_check_host(const char *name, bool allow_wildcard)
{
    if (cert_is_ip_address(name)) {
        return NULL;
    }
    if (strlen(name) > HOST_LENGTH_MAX) {
        return "expected at most 253 characters";
    }
    if (text_starts_with(name, "*.")) {
        if (!allow_wildcard) {
            return "a wildcard is allowed only as an additional name after "
                   "HOST";
        }
        name += 2;
    }
    if (strpbrk(name, ":/[") != NULL) {
        return "expected a host name or IP address without a scheme, port, "
               "path or brackets";
    }
    if (strpbrk(name, ", ") != NULL) {
        return "expected each name as a separate argument";
    }
    if (!consists_of(name, ALPHANUMERIC "._-")) {
        return "expected ASCII letters, digits, dots, hyphens and underscores; "
               "write an internationalized name in its xn-- form";
    }
    return check_labels(name);
}
