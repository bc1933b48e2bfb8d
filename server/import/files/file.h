/* One file of ZooKeeper's, read in pieces, without its compression: .gz and
 * .snappy (the framing of snappy-java). Calls block. */
#ifndef CORRAL_APACHE_FILE_H
#define CORRAL_APACHE_FILE_H

#include "base/slice.h"

struct apache_file;

enum { APACHE_TEXT_SIZE = 1024 }; /* of reasons, which name files */

/* On failure *file is NULL and text has the reason, with the path. ERR_IO. */
int apache_file_open(const char *path, struct apache_file **file,
                     char text[APACHE_TEXT_SIZE]);
void apache_file_close(struct apache_file *file); /* NULL is fine */
/* The next piece, until the next call; empty at the end. ERR_IO, or
 * ERR_MALFORMED if the compression is damaged; text has the reason. */
int apache_file_read(struct apache_file *file, struct slice *piece,
                     char text[APACHE_TEXT_SIZE]);
/* Share of the file that was read, in thousandths. */
unsigned apache_file_progress(const struct apache_file *file);

#endif
