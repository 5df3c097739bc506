// Preloaded into a gateway, it adds OFFSET seconds to the wall clock and changes no timer. Under libfaketime, queries hang.
#define _GNU_SOURCE
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

int clock_gettime(clockid_t clock, struct timespec *time) {
    int result = (int)syscall(SYS_clock_gettime, clock, time);
    if (result == 0 && clock == CLOCK_REALTIME) time->tv_sec += OFFSET;
    return result;
}
