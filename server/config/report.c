/* Reports configuration errors and warnings with their file name and line
 * number. */
#include <stdarg.h>
#include <stdio.h>

#include "server/config/config_internal.h"

const char *config_sanitize(const char *text, char shown[CONFIG_SANITIZED_SIZE])
{
    size_t len = 0;

    while (text[len] != '\0' && len < CONFIG_SANITIZED_SIZE - 4) {
        unsigned char c = (unsigned char)text[len];

        shown[len] = text[len];
        if (c < ' ' || c > '~') {
            shown[len] = '?';
        } else if (c == '"') {
            shown[len] = '\''; /* messages wrap the text in double quotes */
        }
        len++;
    }
    memcpy(shown + len, text[len] != '\0' ? "..." : "",
           text[len] != '\0' ? 4 : 1);
    return shown;
}

void config_print_error(void *arg, bool error, const char *text)
{
    (void)arg;
    if (error) {
        (void)fprintf(stderr, "corrald: %s\n", text);
    }
}

enum { LOCATION_SIZE = 300 };

static const char *format_location(const struct config_parser *parser,
                                   size_t line, char text[LOCATION_SIZE])
{
    if (line == CONFIG_PROPERTY_LINE) {
        return "Java property";
    }
    if (line == 0) {
        (void)snprintf(text, LOCATION_SIZE, "%.256s", parser->name);
    } else {
        (void)snprintf(text, LOCATION_SIZE, "%.256s:%zu", parser->name, line);
    }
    return text;
}

__attribute__((format(printf, 4, 0))) static void
report_at(struct config_parser *parser, bool error, size_t line,
          const char *format, va_list args)
{
    char text[1024], location[LOCATION_SIZE];
    int len = snprintf(text, sizeof(text),
                       "%s: ", format_location(parser, line, location));

    (void)vsnprintf(text + len, sizeof(text) - (size_t)len, format, args);
    parser->errors += error ? 1 : 0;
    parser->report(parser->arg, error, text);
}

void config_error(struct config_parser *parser, size_t line, const char *format,
                  ...)
{
    va_list args;

    va_start(args, format);
    report_at(parser, true, line, format, args);
    va_end(args);
}

void config_warning(struct config_parser *parser, size_t line,
                    const char *format, ...)
{
    va_list args;

    va_start(args, format);
    report_at(parser, false, line, format, args);
    va_end(args);
}

void config_report_key(struct config_parser *parser, bool error,
                       const char *what, const struct config_entry *entry,
                       const char *more)
{
    char text[1024], shown[CONFIG_SANITIZED_SIZE], location[LOCATION_SIZE];

    (void)snprintf(text, sizeof(text), "%s: %s (%s)%s", what,
                   config_sanitize(entry->key, shown),
                   format_location(parser, entry->line, location), more);
    parser->errors += error ? 1 : 0;
    parser->report(parser->arg, error, text);
}

size_t config_key_line_number(const struct config_parser *parser,
                              const char *key)
{
    for (size_t i = 0; i < parser->entries_count; i++) {
        const struct config_entry *entry = &parser->entries[i];

        if (!entry->overridden && strcmp(entry->key, key) == 0) {
            return entry->line;
        }
    }
    return 0;
}
