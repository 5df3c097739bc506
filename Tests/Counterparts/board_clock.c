// Preloaded into a gateway, it is the clock of a board without a battery. While the file that COVEY_LAB_CLOCK names begins with `0`, the
// wall clock is behind and not synchronized. Otherwise it is right and synchronized, whatever the machine's time service says.
#define _GNU_SOURCE
#include <fcntl.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/timex.h>
#include <time.h>
#include <unistd.h>

// 100 days and 7 hours, so that the time of day is wrong too.
enum { SECONDS_BEHIND = (100 * 24 + 7) * 3600 };

static volatile const char *state;

__attribute__((constructor)) static void map_state(void) {
    int file = open(getenv("COVEY_LAB_CLOCK"), O_RDONLY | O_CLOEXEC);
    state = mmap(NULL, 1, PROT_READ, MAP_SHARED, file, 0);
    if (state == MAP_FAILED) abort();
    close(file);
}

// The constructors of other libraries may ask for the time first.
static int lacks_time(void) { return state != NULL && *state == '0'; }

int clock_gettime(clockid_t clock, struct timespec *time) {
    int result = (int)syscall(SYS_clock_gettime, clock, time);
    if (result == 0 && clock == CLOCK_REALTIME && lacks_time()) time->tv_sec -= SECONDS_BEHIND;
    return result;
}

time_t time(time_t *result) {
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    if (result != NULL) *result = now.tv_sec;
    return now.tv_sec;
}

int adjtimex(struct timex *query) {
    query->status = lacks_time() ? STA_UNSYNC : STA_PLL;
    query->maxerror = lacks_time() ? 16000000 : 1000;
    query->esterror = query->maxerror;
    return lacks_time() ? TIME_ERROR : TIME_OK;
}
