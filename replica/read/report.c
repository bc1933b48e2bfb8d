/* Selects the report that a request asks for and checks the client's permission
 * to read it. */
#include "replica/read/report.h"

#include "base/array_size.h"
#include "base/check.h"
#include "proto/server_id.h"
#include "replica/replica_internal.h"

#define PAGE_BYTES_MAX ((size_t)64 * 1024)

/* Returns the highest ID that a joining server must not take, because a removed
 * server with that ID would receive data again. An observer that was added
 * after this server started counts only if it has connected, so that repeated
 * failures to join do not use up the IDs. */
static uint64_t highest_used_id(const struct replica *r)
{
    uint64_t highest = r->members.voter_id_max > r->config.known_id_max
                           ? r->members.voter_id_max
                           : r->config.known_id_max;

    /* A join never chooses SERVER_NUMBER_MAX. */
    for (uint64_t id = highest + 1; id < SERVER_NUMBER_MAX; id++) {
        if (r->members.last_versions[id] != 0) {
            highest = id;
        }
    }
    return highest;
}

/* Returns the settings for corrald --join in one page. */
static enum zk_code settings_report(struct replica *r, struct report_page *page)
{
    size_t start = page->lines->len;

    buf_printf(page->lines, "voterIdMax=%llu\n",
               (unsigned long long)highest_used_id(r));
    buf_append(page->lines, r->config.shared_settings);
    return page->lines->len - start > page->bytes_max ? ZK_MARSHALLING_ERROR
                                                      : ZK_OK;
}

/* The available reports. The first entry that matches a request's opcode and
 * query is used. The last entry for each opcode matches every query. */
static const struct report {
    enum zk_op op;
    /* The exact query, or its prefix if takes_argument is true. */
    const char *name;
    bool takes_argument;
    enum { EVERYONE, ADMINISTRATORS, SUPERUSERS } readers;
    /* A page is limited to reply_size_max divided by this value. */
    size_t reply_divisor;
    enum zk_code (*fill)(struct replica *r, struct report_page *page);
} reports[] = {
    {ZK_OP_SESSIONS, "", true, ADMINISTRATORS, 4, sessions_report},
    {ZK_OP_LOAD, "fences", false, SUPERUSERS, 4, fences_report},
    {ZK_OP_LOAD, "usage ", true, ADMINISTRATORS, 8, usage_report},
    {ZK_OP_LOAD, "settings", false, ADMINISTRATORS, 1, settings_report},
    {ZK_OP_LOAD, "", true, EVERYONE, 1, activity_report},
};

static bool report_matches_request(const struct report *report,
                                   const struct client_request *request)
{
    struct slice name = slice_from_text(report->name);

    return report->op == request->op &&
           slice_starts_with(request->report.query, name) &&
           (report->takes_argument || request->report.query.len == name.len);
}

enum zk_code report_handle_request(struct replica *r, const struct conn *conn,
                                   const struct client_request *request,
                                   struct client_reply *reply)
{
    const struct auth_list *auth = &conn->auth;
    const struct report *report = reports;
    struct report_page page = {
        .conn = conn, .after = request->report.after, .lines = &r->scratch};
    enum zk_code code;

    while (!report_matches_request(report, request)) {
        report++;
        CHECK(report < reports + ARRAY_SIZE(reports));
    }
    if ((report->readers == ADMINISTRATORS &&
         !access_is_admin(r, auth->items, auth->count)) ||
        (report->readers == SUPERUSERS &&
         !acl_auth_is_superuser(auth->items, auth->count))) {
        return ZK_NO_AUTH;
    }
    page.query = slice_after(request->report.query, strlen(report->name));
    page.bytes_max = min_size(r->config.reply_size_max / report->reply_divisor,
                              PAGE_BYTES_MAX);
    buf_clear(page.lines);
    code = report->fill(r, &page);
    reply->report.lines = buf_bytes(page.lines);
    reply->report.next = page.next;
    return code;
}
