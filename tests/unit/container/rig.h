/* Helpers that check the zoo.cfg that is generated from an environment. */
#ifndef CORRAL_TESTS_UNIT_CONTAINER_RIG_H
#define CORRAL_TESTS_UNIT_CONTAINER_RIG_H

#include "base/buf.h"

#define ENVIRONMENT_MAX 16

/* Appends "E TEXT" for each error and "N TEXT" for each other report, then the
 * zoo.cfg, "myid=ID", and the other generated files. The simulated file
 * /run/secret contains "from-a-file". If there were no errors, corrald must
 * accept the zoo.cfg. */
void rig_read(const char *const *environment, struct buf *out);

/* A variable that is added to those that an image requires, and its effect. */
struct rig_row {
    const char *variable;
    const char *lines; /* The output must contain each of these lines. */
};
void rig_expect(const char *const *image, const struct rig_row *rows,
                size_t count);
#define RIG_EXPECT(image, rows) \
    rig_expect((image), (rows), sizeof(rows) / sizeof((rows)[0]))

/* Checks the complete output. */
void rig_expect_all(const char *const *environment, const char *text);

#endif
