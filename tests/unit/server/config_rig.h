/* Helpers that parse zoo.cfg text and check the errors and warnings. */
#ifndef CORRAL_TESTS_UNIT_SERVER_CONFIG_RIG_H
#define CORRAL_TESTS_UNIT_SERVER_CONFIG_RIG_H

#include "base/buf.h"
#include "server/config/config.h"

#define CONFIG_BASE "dataDir=/d\nclientPort=2181\n" /* two lines */

/* Parses text as the file "z". Fills `said` with a NUL-terminated string that
 * has "E text\n" for each error and "W text\n" for each warning. The caller
 * must free `said`. */
int config_rig_parse(struct config *config, const char *text, struct buf *said);
/* Checks that parsing produces exactly these errors and warnings. */
void config_rig_expect(const char *text, const char *reports);
/* Checks that parsing produces no errors or warnings. */
void config_rig_accept(struct config *config, const char *text);
void config_rig_collect(void *said, bool error, const char *line);

#endif
