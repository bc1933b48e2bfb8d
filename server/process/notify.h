/* Datagrams to the service manager: systemd's sd_notify protocol. Without a
 * NOTIFY_SOCKET nothing here has an effect. */
#ifndef CORRAL_SERVER_PROCESS_NOTIFY_H
#define CORRAL_SERVER_PROCESS_NOTIFY_H

#include <stdbool.h>
#include <stdint.h>

/* Before threads start; the rest may be called on any thread. */
void notify_find(void);
bool notify_wanted(void);
/* text: lines KEY=value, as in sd_notify(3). Never waits: what a busy manager
 * has no room for is sent by a later call, or by notify_again(). */
void notify(const char *text);
void notify_again(void);

/* If the manager ends services that are silent for too long: from here on
 * notify_alive() is called every period_ms, until notify_unwatch(). */
void notify_watch(int64_t period_ms);
void notify_alive(void);
void notify_unwatch(void);

#endif
