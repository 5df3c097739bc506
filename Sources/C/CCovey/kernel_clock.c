#include "kernel_clock.h"

#include <errno.h>
#include <sys/timex.h>

bool covey_is_synchronised(int state, int status, long maximum_error, long estimated_error) {
    if (state < 0) return false;
    if (state != TIME_ERROR && (status & STA_UNSYNC) == 0) return true;
    // chrony without `rtcsync` leaves STA_UNSYNC set, but keeps the maximum error small. That error grows by 500 us per
    // second once nothing corrects the clock; a clock that was never set reports 16 s.
    return maximum_error < 1000000 && estimated_error < 1000000;
}

bool covey_kernel_clock_is_synchronised(bool *is_refused) {
    struct timex query = {.modes = 0};
    int state = adjtimex(&query);
    *is_refused = state < 0 && errno == EPERM;
    return covey_is_synchronised(state, query.status, query.maxerror, query.esterror);
}
