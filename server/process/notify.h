/* Sends status messages to the service manager with systemd's sd_notify
 * protocol. These functions do nothing unless NOTIFY_SOCKET is set. */
#ifndef CORRAL_SERVER_PROCESS_NOTIFY_H
#define CORRAL_SERVER_PROCESS_NOTIFY_H

#include <stdbool.h>
#include <stdint.h>

/* Reads the environment and opens the socket. Call this function before
 * starting threads. Any thread may call the other functions. */
void notify_init(void);
bool notify_is_enabled(void);
/* Sends text, which consists of KEY=value lines as in sd_notify(3). Never
 * blocks. If the manager's socket is full, a later call or
 * notify_retry_unsent() sends the message. */
void notify(const char *text);
void notify_retry_unsent(void);

/* Adjusts the service manager's watchdog timeout, if it has one. The caller
 * must then call notify_send_keepalive() every period_ms until it calls
 * notify_stop_keepalive(). */
void notify_start_keepalive(int64_t period_ms);
void notify_send_keepalive(void);
void notify_stop_keepalive(void);

#endif
