/* Writes fields and records of Apache's formats. */
#include "tests/support/apache_samples.h"

#include <stdarg.h>
#include <zlib.h>

#include "base/bytes.h"
#include "base/check.h"

static void put_string(struct buf *out, const char *text)
{
    size_t len = text == NULL ? 0 : strlen(text);

    bytes_store32(buf_extend(out, 4),
                  text == NULL ? UINT32_MAX : (uint32_t)len);
    buf_append(out, slice_make(text, len));
}

void apache_put(struct buf *out, const char *kinds, ...)
{
    va_list args;

    va_start(args, kinds);
    for (; *kinds != '\0'; kinds++) {
        switch (*kinds) {
            case 'b':
                *buf_extend(out, 1) = (uint8_t)va_arg(args, int);
                break;
            case 'i':
                bytes_store32(buf_extend(out, 4), (uint32_t)va_arg(args, int));
                break;
            case 'l':
                bytes_store64(buf_extend(out, 8),
                              (uint64_t)va_arg(args, int64_t));
                break;
            case 's':
                put_string(out, va_arg(args, const char *));
                break;
            case 'a':
                apache_put(out, "iiss", 1, 31, "world", va_arg(args, char *));
                break;
            case 'h': {
                int type = va_arg(args, int);
                int64_t zxid = va_arg(args, int64_t);

                apache_put(out, "lilli", INT64_C(7), 2, zxid, INT64_C(1000),
                           type);
                break;
            }
            default:
                UNREACHABLE();
        }
    }
    va_end(args);
}

static void put_part(struct buf *out, int type, struct buf *part)
{
    apache_put(out, "ii", type, (int)part->len);
    buf_append(out, buf_bytes(part));
    buf_deinit(part);
}

void apache_put_multi(struct buf *out, bool refused)
{
    struct buf part = {0};

    apache_put(out, "i", 3);
    apache_put(&part, "ssabi", "/m", "x", "anyone", 0, 9);
    put_part(out, 1, &part);
    apache_put(&part, "si", "/m", 0);
    put_part(out, 13, &part);
    if (refused) {
        apache_put(&part, "i", -101);
        put_part(out, -1, &part);
    } else {
        apache_put(&part, "s", "/m");
        put_part(out, 2, &part);
    }
}

void apache_sample_txn(size_t i, struct buf *out)
{
    static const int types[APACHE_SAMPLES] = {1,  1, 15,  19,  21,  2,  20, 5,
                                              16, 7, -10, -11, -11, -1, 14};

    CHECK(i < APACHE_SAMPLES);
    apache_put(out, "h", types[i], (int64_t)i + 1);
    switch (i) {
        case 0: /* ZooKeeper 3.3 omits the parent's counter. */
            apache_put(out, "ssab", "/old", "x", "anyone", 0);
            break;
        case 1:
            apache_put(out, "ssabi", "/a", "data", "anyone", 0, 1);
            break;
        case 2: /* with a digest */
            apache_put(out, "ssabiil", "/e", NULL, "anyone", 1, 2, 2,
                       INT64_C(99));
            break;
        case 3:
            apache_put(out, "ssai", "/c", "", "anyone", 3);
            break;
        case 4:
            apache_put(out, "ssail", "/t", "x", "anyone", 4, INT64_C(5000));
            break;
        case 5:
        case 6:
            apache_put(out, "s", "/a");
            break;
        case 7:
            apache_put(out, "ssi", "/a", "new", 3);
            break;
        case 8:
            apache_put(out, "ssi", "/zookeeper/config", "server.1=x", -1);
            break;
        case 9:
            apache_put(out, "sai", "/a", "me", 1);
            break;
        case 10:
            apache_put(out, "i", 30000);
            break;
        case 11: /* before 3.6 */
            break;
        case 12:
            apache_put(out, "issil", 2, "/e", "/a/e", 2, INT64_C(98));
            break;
        case 13:
            apache_put(out, "i", -101);
            break;
        default:
            apache_put_multi(out, false);
            break;
    }
}

void apache_put_log_header(struct buf *out)
{
    buf_append(out, SLICE_LITERAL("ZKLG"));
    apache_put(out, "il", 2, INT64_C(0));
}

void apache_put_log_record(struct buf *out, struct slice txn)
{
    apache_put(out, "li",
               (int64_t)adler32_z(adler32(0, NULL, 0), txn.ptr, txn.len),
               (int)txn.len);
    buf_append(out, txn);
    apache_put(out, "b", 'B');
}
