/* Fuzzes the parser of jaas.conf. A valid file must be unchanged after it is
 * written with quotes and parsed again. An error must refer to a line that
 * exists in the file. */
#include "base/buf.h"
#include "base/check.h"
#include "server/config/jaas.h"
#include "tests/fuzz/fuzz.h"

static void write_quoted(struct buf *out, const char *text)
{
    buf_append_text(out, "\"");
    for (const char *c = text; *c != '\0'; c++) {
        if ((unsigned char)*c < ' ' || *c == '"' || *c == '\\') {
            buf_printf(out, "\\%03o", (unsigned)*c);
        } else {
            buf_append(out, slice_make(c, 1));
        }
    }
    buf_append_text(out, "\"");
}

/* Writes all modules, enclosed in the braces of their sections. */
static void write_all(struct buf *out, const struct jaas *jaas)
{
    for (size_t i = 0; i < jaas->count; i++) {
        const struct jaas_module *module = &jaas->modules[i];
        bool first = i == 0 ||
                     strcmp(module->section, jaas->modules[i - 1].section) != 0;
        bool last = i + 1 == jaas->count ||
                    strcmp(module->section, jaas->modules[i + 1].section) != 0;

        if (first) {
            write_quoted(out, module->section);
            buf_append_text(out, "{");
        }
        write_quoted(out, module->class);
        buf_append_text(out, "required");
        for (size_t k = 0; k < module->options_count; k++) {
            buf_append_text(out, "\n");
            write_quoted(out, module->options[k].name);
            buf_append_text(out, "=");
            write_quoted(out, module->options[k].value);
        }
        buf_append_text(out, last ? ";};" : ";");
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    struct jaas jaas, again;
    struct buf first = {0}, second = {0};
    size_t lines = 1; /* An upper bound. A lone \r also ends a line. */

    for (size_t i = 0; i < len; i++) {
        lines += bytes[i] == '\n' || bytes[i] == '\r' ? 1 : 0;
    }
    if (jaas_parse(slice_make(bytes, len), &jaas) != 0) {
        CHECK(jaas.error != NULL);
        CHECK(jaas.error_line >= 1 && jaas.error_line <= lines);
    } else {
        CHECK(jaas.error == NULL);
        write_all(&first, &jaas);
        CHECK(jaas_parse(buf_bytes(&first), &again) == 0);
        write_all(&second, &again);
        CHECK(again.count == jaas.count);
        CHECK(slice_equal(buf_bytes(&first), buf_bytes(&second)));
        jaas_deinit(&again);
    }
    buf_deinit(&first);
    buf_deinit(&second);
    jaas_deinit(&jaas);
    return 0;
}

void fuzz_seeds(fuzz_seed_fn *give, void *arg)
{
    static const char *const texts[] = {
        "Server {\n"
        "  org.apache.zookeeper.server.auth.DigestLoginModule required\n"
        "  user_super=\"adminsecret\" user_bob=\"b\\\"o\\\\b\\303\";\n};\n",
        "/* a */ Client{ com.sun.security.auth.module.Krb5LoginModule "
        "required\n"
        "useKeyTab=true // b\nkeyTab=\"/etc/k\" principal=\"z/h@R\"; };\n"
        "Server{}; Other { a optional; b sufficient x=1; };",
        "Server { a required b=\"${c}\"; };",
        "Server { a required b='c'; };",
        "Server { a required b=/c; }",
        "# a\nServer",
        "\"a\n",
        "/* a",
    };

    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        give(arg, slice_from_text(texts[i]));
    }
}
