#define _GNU_SOURCE
#include <sys/mman.h>

#include "keys.h"

int covey_memory_file(const char *name)
{
    return memfd_create(name, MFD_CLOEXEC);
}
