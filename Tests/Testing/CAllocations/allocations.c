#include "allocations.h"

#include <stddef.h>

// The allocator of glibc has this second name, so that a program can wrap it.
extern void *__libc_malloc(size_t size);

static _Thread_local uint64_t allocations;

// This definition replaces that of glibc in the whole test program.
void *malloc(size_t size) {
    allocations++;
    return __libc_malloc(size);
}

uint64_t covey_allocations_of_thread(void) { return allocations; }
