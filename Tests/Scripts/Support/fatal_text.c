// Stands for a bug in a decoder: the process traps when it copies exactly this text, as it does to make it the value of a reading.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stddef.h>

static const char fatal[] = "this text ends the process";

static void check(const char *bytes, size_t count) {
    if (count != sizeof fatal - 1) return;
    for (size_t index = 0; index < count; index++) {
        if (bytes[index] != fatal[index]) return;
    }
    __builtin_trap();
}

void *memmove(void *target, const void *source, size_t count) {
    static void *(*next)(void *, const void *, size_t);
    if (!next) next = dlsym(RTLD_NEXT, "memmove");
    check(source, count);
    return next(target, source, count);
}

void *memcpy(void *target, const void *source, size_t count) { return memmove(target, source, count); }
