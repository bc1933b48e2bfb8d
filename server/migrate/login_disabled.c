/* Replaces login.c in a build that was configured with --without-sasl. */
#include <stdio.h>

#include "base/err.h"
#include "server/migrate/login.h"

int link_login(struct link *link, const char *file)
{
    (void)file;
    (void)snprintf(link->why, sizeof(link->why),
                   "cannot authenticate with SASL: this corrald was built with "
                   "--without-sasl");
    return ERR_IO;
}
