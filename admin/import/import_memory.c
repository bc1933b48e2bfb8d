/* Keeps an import within its memory limit. */
#include "admin/import/import_internal.h"

bool import_has_memory(const struct import *import, size_t bytes)
{
    size_t max = import->access->memory_max;

    return max == 0 || (bytes <= max &&
                        import->memory + import->parents.memory <= max - bytes);
}

int import_check_memory(const struct import *import, size_t bytes)
{
    if (import_has_memory(import, bytes)) {
        return CORRAL_OK;
    }
    return task_refuse(
        import->task, CORRAL_BAD_ARGUMENTS, NULL, "%s: %s", import->what,
        import->is_copy ? IMPORT_COPY_TOO_LARGE
                        : "the file needs too much memory (use 'corral "
                          "import' instead)");
}

void import_init_pipeline(const struct import *import, struct pipeline *pipe,
                          const char *what)
{
    pipeline_init(pipe, *import->task, what);
    pipe->retry_option = import_retry_option(import);
    if (import->access->memory_max != 0) {
        pipe->bytes_max =
            min_size(pipe->bytes_max, import->access->memory_max / 4);
    }
}
