/* LevelDB, which has the history's indexes and reads the checkpoint of older
 * releases, maps its tables into memory. A disk error there raises SIGBUS. */
#ifndef CORRAL_SERVER_PROCESS_BUS_ERROR_H
#define CORRAL_SERVER_PROCESS_BUS_ERROR_H

/* From now on SIGBUS ends the process like other disk failures: a line
 * event=disk_failed with the file, exit status 1. An index is built again. */
void bus_error_install(void);

#endif
