/* Handles SIGBUS, which a disk error raises when it affects a memory-mapped
 * file. LevelDB maps its tables into memory. It holds the history's indexes and
 * reads the checkpoints of older releases. */
#ifndef CORRAL_SERVER_PROCESS_BUS_ERROR_H
#define CORRAL_SERVER_PROCESS_BUS_ERROR_H

/* Installs the SIGBUS handler. As with other disk failures, the process then
 * logs event=disk_failed with the file name and exits with status 1. If the
 * file belongs to a history index, the index is rebuilt instead. */
void bus_error_install(void);

#endif
