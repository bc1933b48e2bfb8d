/* Sends status messages to the service manager with systemd's sd_notify
 * protocol. These functions do nothing unless NOTIFY_SOCKET is set. */
#ifndef CORRAL_SERVER_PROCESS_NOTIFY_H
#define CORRAL_SERVER_PROCESS_NOTIFY_H

#include <stdbool.h>
#include <stdint.h>

/* Reads the environment and opens the socket. Call this function before
 * starting threads. Any thread may call the other functions. */
void notify_find(void);
bool notify_wanted(void);
/* Sends text, which consists of KEY=value lines as in sd_notify(3). Never
 * blocks. If the manager's socket is full, a later call or notify_again() sends
 * the message. */
void notify(const char *text);
void notify_again(void);

/* Adjusts the service manager's watchdog timeout, if it has one. The caller
 * must then call notify_alive() every period_ms until it calls
 * notify_unwatch(). */
void notify_watch(int64_t period_ms);
void notify_alive(void);
void notify_unwatch(void);

#endif
