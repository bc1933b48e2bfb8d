/* Fuzzes the parsers of the client library, the guard and the administration
 * code. */
#include <cJSON.h>
#include <inttypes.h>
#include <time.h>

#include "base/array_size.h"
#include "base/bytes.h"
#include "base/parse.h"
#include "admin/failover.h"
#include "admin/fence_list.h"
#include "admin/load_merge.h"
#include "admin/session_list.h"
#include "client-lib/history/feed.h"
#include "client-lib/history/moment_text.h"
#include "client-lib/history/page.h"
#include "client-lib/net/hosts.h"
#include "proto/path.h"
#include "proto/session_file.h"
#include "tests/fuzz/parsers/targets.h"
#include "tools/proxy/frames.h"

#define NOW_MS INT64_C(1769869800000)

/* ---- A server list must survive a round trip. No name is resolved. */

/* Appends the list in canonical form. Returns false if it is invalid. */
static bool normalize_hosts(const char *text, struct buf *out)
{
    const struct host_name *names;
    const char *reason = NULL;
    struct hosts *hosts;
    size_t count;

    if (hosts_create(text, &hosts, &reason) != 0) {
        CHECK(hosts == NULL && reason != NULL);
        return false;
    }
    names = hosts_names(hosts, &count);
    CHECK(count > 0);
    for (size_t i = 0; i < count; i++) {
        CHECK(names[i].name[0] != '\0' && names[i].port != 0);
        buf_append_text(out, i == 0 ? "" : ",");
        buf_printf(out, strchr(names[i].name, ':') ? "[%s]:%u" : "%s:%u",
                   names[i].name, names[i].port);
    }
    CHECK(hosts_chroot(hosts).len == 0 || path_is_valid(hosts_chroot(hosts)));
    buf_append(out, hosts_chroot(hosts));
    hosts_destroy(hosts);
    return true;
}

static void run_hosts(char *text)
{
    struct buf first = {0}, second = {0};

    if (normalize_hosts(text, &first)) {
        CHECK(normalize_hosts(buf_text(&first), &second));
        CHECK(slice_equal(buf_bytes(&first), buf_bytes(&second)));
    }
    buf_deinit(&first);
    buf_deinit(&second);
}

const struct fuzz_target fuzz_hosts = {
    .run_text = run_hosts,
    .texts = FUZZ_TEXTS("a:2181, [fe80::1%eth0]:2,,10.0.0.1/app/x",
                        "a/b c;d,[::1]/b c;d")};

/* ---- A point in time must keep its value when it is written in UTC. */

static void run_time(char *text)
{
    struct moment moment, again;
    char *canonical;
    time_t seconds;
    struct tm tm;

    if (parse_point_in_time(text, NOW_MS, &moment) != NULL) {
        return;
    }
    if (moment.kind != CORRAL_AT_TIME) {
        CHECK(moment.at >= 0);
        return;
    }
    seconds = (time_t)(moment.at / 1000);
    if (moment.at < 0 || gmtime_r(&seconds, &tm) == NULL ||
        tm.tm_year + 1900 > 9999) {
        return;
    }
    canonical = text_printf(
        "%04d-%02d-%02dT%02d:%02d:%02d.%03dZ", tm.tm_year + 1900, tm.tm_mon + 1,
        tm.tm_mday, tm.tm_hour, tm.tm_min, tm.tm_sec, (int)(moment.at % 1000));
    CHECK(parse_point_in_time(canonical, NOW_MS, &again) == NULL);
    CHECK(again.kind == CORRAL_AT_TIME && again.at == moment.at);
    mem_free(canonical);
}

const struct fuzz_target fuzz_time = {
    .run_text = run_time,
    .texts = FUZZ_TEXTS("2026-01-31T14:30:00.5+01:00", "yesterday 14:30 UTC-2",
                        "1h 30mins 2 days ago", "@1769869800,25", "0x1f")};

/* ---- Cursors and page tokens must decode to the fields in their text. */

static void append_hex(struct buf *out, struct slice bytes)
{
    for (size_t i = 0; i < bytes.len; i++) {
        buf_printf(out, "%02x", bytes.ptr[i]);
    }
}

static void check_cursor_without_grant(const char *text, const char *cluster)
{
    size_t tags = strcspn(text, "-") - strlen(cluster);

    /* Only a 32-digit cluster ID can be followed by the epoch's tag. */
    CHECK(tags == 0 || tags == 4 ||
          (strlen(cluster) == 32 && (tags == 16 || tags == 20 || tags == 24)));
    CHECK(strncmp(text, cluster, strlen(cluster)) == 0);
}

static void run_cursor(char *text)
{
    struct arena *arena = arena_create(256);
    struct zk_history_request request = {0};
    struct corral_follow_options start;
    struct buf again = {0};

    if (history_parse_page_token(text, arena, &request)) {
        buf_printf(&again, "%016" PRIx64 ".", (uint64_t)request.zxid);
        append_hex(&again, request.cluster);
        buf_append_text(&again, ".");
        append_hex(&again, request.next);
        CHECK(strcmp(buf_text(&again), text) == 0);
    } else if (history_parse_cluster(text, arena, &request)) {
        append_hex(&again, request.cluster);
        CHECK(strcmp(buf_text(&again), text) == 0);
    } else if (feed_is_cursor(text)) {
        struct corral_history_options query;
        struct feed *feed;

        CHECK(feed_parse_start(text, NOW_MS, &start) == NULL);
        feed = feed_create("/", &start);
        CHECK(strcmp(feed_next_query(feed, &query), "/") == 0);
        if (strcspn(text, "-") == 64) {
            struct history_grant grant = feed_subscription(feed).grant;

            append_hex(&again, history_grant_encode(grant, arena));
            CHECK(query.cluster == NULL &&
                  strncmp(text + 32, buf_text(&again), 32) == 0 &&
                  strncmp(text + 4, buf_text(&again) + 32, 4) == 0);
        } else {
            check_cursor_without_grant(text, query.cluster);
        }
        feed_destroy(feed);
    }
    buf_deinit(&again);
    arena_destroy(arena);
}

const struct fuzz_target fuzz_cursor = {
    .run_text = run_cursor,
    .texts = FUZZ_TEXTS("0000000100000002.00ff.2f61", "0123456789abcdef",
                        "0123456789abcdef00aa-0000000100000002",
                        ("0123456789abcdef0123456789abcdef"
                         "fedcba987654321000bb00aa-0000000100000002"),
                        ("01234567fedcba987654321000bb00aa"
                         "00000001000000010000123456789abc"
                         "-0000000100000002"))};

/* ---- The guard's session file must survive a round trip. */

static void run_session_file(struct slice input)
{
    struct session_file file = {0}, again = {0};
    struct buf first = {0}, second = {0};

    if (session_file_parse(input, &file) == 0) {
        session_file_format(&file, &first);
        CHECK(session_file_parse(buf_bytes(&first), &again) == 0);
        CHECK(again.bad_line == 0 && again.count == file.count);
        session_file_format(&again, &second);
        CHECK(slice_equal(buf_bytes(&first), buf_bytes(&second)));
    }
    session_file_deinit(&file);
    session_file_deinit(&again);
    buf_deinit(&first);
    buf_deinit(&second);
}

const struct fuzz_target fuzz_session_file = {
    .run = run_session_file,
    .texts = FUZZ_TEXTS(
        "corral sessions 1\ninode 7\nboot 0a-1b\ncommand a b\nprocess 12 34\n"
        "port 2\nsession 0x1f 00112233445566778899aabbccddeeff 4000\r\nend\n")};

/* ---- The guard must find the head of every frame that it relays. The first
 * byte selects the size of the pieces in which the stream arrives. */

static void run_guard_frames(struct slice input)
{
    size_t piece_size = 1 + (size_t)fuzz_take_byte(&input);
    struct frames frames = {0};
    uint64_t next = 0; /* The offset of the next frame. */

    for (size_t at = 0; at < input.len; at += piece_size) {
        struct slice piece =
            slice_make(input.ptr + at, min_size(piece_size, input.len - at));

        while (frames_next_head(&frames, &piece)) {
            struct slice head = frames_head(&frames);
            uint32_t len;

            CHECK(next + 4 + head.len <= input.len);
            len = bytes_load32(input.ptr + next);
            CHECK(head.len == min_size(len, FRAMES_HEAD_MAX - 4));
            CHECK(
                slice_starts_with(slice_after(input, (size_t)next + 4), head));
            next += 4 + (uint64_t)len;
        }
        CHECK(piece.len == 0);
    }
    CHECK(frames_at_boundary(&frames) == (next == input.len));
}

static void seed_guard_frames(fuzz_seed_fn *give, void *arg)
{
    /* Frames of 70, 0 and 2 bytes. */
    static const uint8_t input[85] = {2, [4] = 70, [82] = 2};

    give(arg, slice_make(input, sizeof(input)));
}

const struct fuzz_target fuzz_guard_frames = {.run = run_guard_frames,
                                              .seeds = seed_guard_frames};

/* ---- The replies of three servers to four-letter commands, separated by "|",
 * must yield a consistent diagnosis. */

static void run_status(char *text)
{
    struct server_state states[3];
    size_t count = 0;

    do {
        char *rest = fuzz_split(text);

        diagnose_parse_replies(&states[count], text, text, text);
        CHECK(states[count].history.gaps_count <= STATE_GAPS_MAX);
        CHECK(strchr(states[count].wait_message, '\n') == NULL);
        (void)diagnose_supports_hlth(text);
        text = rest;
    } while (++count < ARRAY_SIZE(states) && *text != '\0');
    if (diagnose_ensemble(states, count)) {
        size_t roles = 0;

        for (size_t i = 0; i < count; i++) {
            roles += states[i].role != SERVER_ROLE_NONE;
        }
        CHECK(roles > 0);
    }
    CHECK(failover_assess(states, count, count, count).tolerated_failures >=
          STATE_UNKNOWN);
    diagnose_absent_members(states, count);
    (void)diagnose_are_writes_refused(states, count);
}

static void seed_status(fuzz_seed_fn *give, void *arg)
{
    struct wait_reason reason = {.code = WAIT_CODE_NO_QUORUM};
    char sentence[WAIT_TEXT_SIZE];
    struct buf text = {0};

    give(arg,
         SLICE_LITERAL(
             "Zookeeper version: 3.9.3-corral-0.4.0, x\nMode: leader\n"
             "Zxid: 0x100000002\nLatency min/avg/max: 0/0.5/3\n"
             "zk_quorum_size\t3\nzk_synced_followers\t1\nzk_leader_uptime\t9\n"
             "disk_free_bytes\t9\ndisk_low\t0\nserver\t1\nlooks\t5\n"
             "rejoins\t1\nleader_changes\t4\nuptime_ms\t9\nmembers_absent\t1\n"
             "synced_voters\t1, 2\nvoters\t3\nvoters_up\t2\n"
             "tolerated_failures\t0\nconnected_voters\t1, 3\n"
             "|Mode: follower\nZxid: 0x1\nsync_ms\t300\ndamaged\t1\n"
             "certificate_days\t3\nhistory\tpaused\nhistory_since\t5 0x1\n"
             "history_gap\t7 0x1 0x2\n|wait_code\tno_quorum\nwait_message\tx"));
    wait_reason_add_server(&reason, WAIT_LIST_UNREACHABLE, 2);
    wait_reason_format(&reason, sentence);
    buf_printf(&text, "wait_code\tno_quorum\nwait_message\t%s\n", sentence);
    give(arg, buf_bytes(&text));
    buf_deinit(&text);
}

const struct fuzz_target fuzz_status = {.run_text = run_status,
                                        .seeds = seed_status};

/* ---- The JSON reports of two servers, separated by "|", must be merged into
 * valid JSON. */

static void fill_reports(struct slice input, struct reports *reports)
{
    *reports =
        (struct reports){.items = MEM_ARRAY(struct report, 2), .count = 2};
    buf_append(&reports->items[0].lines, parse_field(&input, '|'));
    buf_append(&reports->items[1].lines, input);
}

static void check_json(struct buf *text)
{
    cJSON *json = cJSON_ParseWithOpts(buf_text(text), NULL, true);

    CHECK(json != NULL);
    cJSON_Delete(json);
    buf_deinit(text);
}

static void check_denials(struct slice input)
{
    struct fence_list list = {.items = MEM_NEW(struct listed_fence),
                              .count = 1};
    struct reports reports;

    list.items[0].path = mem_copy_text("/a");
    fill_reports(input, &reports);
    fence_list_add_denials(&list, &reports);
    for (size_t i = 1; i < list.items[0].clients_count; i++) {
        CHECK(list.items[0].clients[i - 1].requests >=
              list.items[0].clients[i].requests);
    }
    fence_list_deinit(&list);
    reports_deinit(&reports);
}

static void run_report(struct slice input)
{
    struct session_list list;
    struct reports reports;
    struct buf text = {0};
    struct json json = {.out = &text};

    /* Stay below cJSON's nesting limit, because the output is nested deeper. */
    input.len = min_size(input.len, CJSON_NESTING_LIMIT * 3 / 2);
    fill_reports(input, &reports);
    load_merge(&reports, input.len % 2 == 0, &(struct json){.out = &text});
    check_json(&text);
    session_list_from_reports(&reports, &list);
    json_open(&json, NULL, '[');
    for (size_t i = 0; i < list.count; i++) {
        CHECK(i == 0 ||
              (uint64_t)list.items[i - 1].id < (uint64_t)list.items[i].id);
        listed_session_write_json(&list.items[i], &json);
    }
    json_close(&json, ']');
    check_json(&text);
    session_list_deinit(&list);
    check_denials(input);
}

const struct fuzz_target fuzz_report = {
    .run = run_report,
    .texts = FUZZ_TEXTS(
        "{\"period_ms\":6e4,\"requests\":9e3,\"operations\":{\"get\":2},"
        "\"writes\":{\"p99_ms\":200,\"disk_ms\":9},\"slowest\":[{\"ms\":2e3,"
        "\"path\":\"/a\"}],\"loudest\":{\"addresses\":[{\"address\":\"a\","
        "\"requests\":8e3},{\"bytes\":1e1}]}}|{\"reads\":{\"p99_ms\":1}}",
        "{\"session\":\"0x1\",\"address\":\"a\",\"port\":1e1,\"ids\":[{"
        "\"scheme\":\"ip\",\"id\":\"a\"}]}\n{\"session\":\"0x2\",\"owner\":1}|"
        "{\"path\":\"/a\",\"refused\":2,\"clients\":[{\"client\":\"b\","
        "\"requests\":1}]}",
        "{\"operations\":[1],\"port\":1e99,\"owner\":1e99}|[1]")};
