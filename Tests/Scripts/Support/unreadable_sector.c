// Stands for a card with a bad sector: each pread that includes byte SECTOR of a file named `ring` fails with EIO.
#define _GNU_SOURCE
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

static int is_unreadable(int descriptor, off64_t offset, size_t count) {
    if (offset < 0 || offset >= SECTOR + 512 || offset + (off64_t)count <= SECTOR) return 0;
    char link[64], path[4096];
    snprintf(link, sizeof link, "/proc/self/fd/%d", descriptor);
    ssize_t length = readlink(link, path, sizeof path);
    if (length < 5 || memcmp(path + length - 5, "/ring", 5) != 0) return 0;
    errno = EIO;
    return 1;
}

ssize_t pread64(int descriptor, void *bytes, size_t count, off64_t offset) {
    return is_unreadable(descriptor, offset, count) ? -1 : syscall(SYS_pread64, descriptor, bytes, count, offset);
}

ssize_t pread(int descriptor, void *bytes, size_t count, off_t offset) { return pread64(descriptor, bytes, count, offset); }
