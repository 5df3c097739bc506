#include "file_system.h"

#include <sys/vfs.h>

long covey_file_system_kind(const char *path) {
    struct statfs status;
    return statfs(path, &status) == 0 ? (long)status.f_type : 0;
}
