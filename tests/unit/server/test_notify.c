/* Tests notifications to a service manager whose socket is full. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "server/process/notify.h"

/* Creates the manager's socket with an abstract name. */
static int listen_as_manager(void)
{
    struct sockaddr_un at = {.sun_family = AF_UNIX};
    char name[64];
    int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK, 0);
    int len =
        snprintf(name, sizeof(name), "@corral-notify-%ld", (long)getpid());

    memcpy(at.sun_path + 1, name + 1, (size_t)len - 1);
    cr_assert_eq(bind(fd, (const struct sockaddr *)&at,
                      (socklen_t)(sizeof(at.sun_family) + (size_t)len)),
                 0);
    cr_assert_eq(setenv("NOTIFY_SOCKET", name, 1), 0);
    notify_init();
    return fd;
}

/* Reads all queued messages into `text`, each followed by a space. */
static void receive(int fd, char *text, size_t size)
{
    ssize_t got;

    *text = '\0';
    do {
        size_t len = strlen(text);

        got = recv(fd, text + len, size - len - 2, 0);
        (void)snprintf(text + len + (got > 0 ? got : 0), 2, "%s",
                       got > 0 ? " " : "");
    } while (got > 0);
}

/* STATUS can change often, but READY=1 is sent only once and must not be
 * lost. */
Test(systemd_notify,
     busy_service_manager_receives_the_latest_message_of_each_kind)
{
    char text[16384], status[32];
    int fd = listen_as_manager();

    for (int i = 0; i < 2000; i++) { /* more than the socket can queue */
        notify("STATUS=early");
    }
    notify("WATCHDOG_USEC=1");
    for (int i = 0; i < 6; i++) {
        (void)snprintf(status, sizeof(status), "STATUS=%d", i);
        notify(status);
    }
    notify("WATCHDOG_USEC=2");
    notify("READY=1");
    for (int i = 6; i < 9; i++) {
        (void)snprintf(status, sizeof(status), "STATUS=%d", i);
        notify(status);
    }
    receive(fd, text, sizeof(text));
    cr_expect_null(strstr(text, "READY=1"));
    notify_retry_unsent();
    receive(fd, text, sizeof(text));
    cr_expect_str_eq(text, "WATCHDOG_USEC=2 READY=1 STATUS=8 ");

    notify("RELOADING=1\nMONOTONIC_USEC=1");
    receive(fd, text, sizeof(text));
    cr_expect_str_eq(text, "RELOADING=1\nMONOTONIC_USEC=1 ");
    (void)close(fd);
}
