/* Suggests the directory that a wrong --tls-dir was probably meant to name. */
#include "tools/corral/tls_hints.h"

#include <libgen.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "admin/security_options.h"
#include "base/array_size.h"
#include "base/buf.h"
#include "base/mem.h"

static bool has_certificate(const char *directory)
{
    char *path = text_printf("%s/" TLS_DIR_CERT, directory);
    bool found = access(path, F_OK) == 0;

    mem_free(path);
    return found;
}

/* Tries the layout that "corral cert" writes. The administrator's certificate
 * is suggested only if the path names no client. */
static char *find_similar(const char *given, const char *parent,
                          const char *name)
{
    struct stat info;
    bool is_file = stat(given, &info) == 0 && S_ISREG(info.st_mode);
    bool is_sibling = strcmp(name, "ca") == 0 || strcmp(name, "clients") == 0;
    char *candidates[] = {
        is_file ? mem_copy_text(parent) : text_printf("%s/%s", given, name),
        text_printf("%s/clients/%s", parent, name),
        text_printf(CERT_DEFAULT_DIRECTORY "/clients/%s", name),
        text_printf("%s/clients/admin", is_sibling ? parent : given),
    };
    char *found = NULL;

    for (size_t i = 0; i < ARRAY_SIZE(candidates); i++) {
        if (found == NULL && has_certificate(candidates[i])) {
            found = candidates[i];
        } else {
            mem_free(candidates[i]);
        }
    }
    return found;
}

char *cli_suggest_tls_dir(const char *cert_path)
{
    const char *slash = strrchr(cert_path, '/');
    char *given, *parent, *name, *found;

    if (slash == NULL || strcmp(slash + 1, TLS_DIR_CERT) != 0 ||
        access(cert_path, F_OK) == 0) {
        return NULL;
    }
    while (slash > cert_path && slash[-1] == '/') {
        slash--;
    }
    given = text_printf("%.*s", (int)(slash - cert_path), cert_path);
    parent = mem_copy_text(given);
    name = mem_copy_text(given);
    found = find_similar(given, dirname(parent), basename(name));
    mem_free(given);
    mem_free(parent);
    mem_free(name);
    return found;
}
