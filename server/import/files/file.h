/* Reads a ZooKeeper file in chunks, decompressing .gz files and .snappy files
 * (in the framing of snappy-java). All calls block. */
#ifndef CORRAL_APACHE_FILE_H
#define CORRAL_APACHE_FILE_H

#include "base/slice.h"

struct apache_file;

/* The buffer size for error messages, which include file names. */
enum { APACHE_TEXT_SIZE = 1024 };

/* Opens the file. On failure, returns ERR_IO, sets *file to NULL and writes the
 * path and the reason to text. */
int apache_file_open(const char *path, struct apache_file **file,
                     char text[APACHE_TEXT_SIZE]);
void apache_file_close(struct apache_file *file); /* accepts NULL */
/* Reads the next chunk, which stays valid until the next call and is empty at
 * the end of the file. Returns ERR_IO on a read error or ERR_MALFORMED for
 * corrupt compressed data, and writes the reason to text. */
int apache_file_read(struct apache_file *file, struct slice *piece,
                     char text[APACHE_TEXT_SIZE]);
/* Returns the fraction of the file that has been read, in thousandths. */
unsigned apache_file_progress(const struct apache_file *file);

#endif
