/* Copies events from client callbacks into the main thread's mailbox. */
#include "tools/corral/events.h"

#include <corral/corral.h>
#include <stdio.h>
#include <string.h>

#include "base/mem.h"

struct mail *mail_take(struct mailbox *box)
{
    struct list *link = mailbox_take(box);
    struct mail *mail =
        link == NULL ? NULL : LIST_ENTRY(link, struct mail, link);

    if (mail != NULL && mail->code < 0) {
        reason_set(mail->reason);
    }
    return mail;
}

void mail_free(struct mail *mail)
{
    if (mail != NULL) {
        mem_free(mail->text);
        mem_free(mail->data);
        mem_free(mail);
    }
}

void mail_send(struct mailbox *box, const struct mail *mail)
{
    struct mail *copy = MEM_NEW(struct mail);

    *copy = *mail;
    if (mail->code < 0) {
        (void)snprintf(copy->reason, REASON_SIZE, "%s", corral_reason());
    }
    copy->text = mem_copy_text(mail->text);
    if (mail->data != NULL) {
        copy->data = mem_alloc(mail->data_len + 1);
        memcpy(copy->data, mail->data, mail->data_len);
    }
    mailbox_put(box, &copy->link);
}
