// Runs the plugin's schedule of saves through a day without a gateway, and checks the figures of the manual.

#include <assert.h>
#include <stdio.h>

#include "save_schedule.h"

// Returns the minutes for which the queue is saved every minute.
static uint64_t run_day(uint64_t bytes_per_second, bool do_subscriptions_change) {
    struct save_schedule schedule = {0};
    uint64_t written = 0, last_size = 0, punctual_until = 0;
    for (uint64_t second = 1; second <= 86400; second++) {
        const uint64_t now = second * 1000;
        schedule_queue(&schedule, 60000, now);
        if (do_subscriptions_change) schedule_subscriptions(&schedule, now);
        if (!begin_save(&schedule, now)) continue;
        last_size = second * bytes_per_second;
        charge_save(&schedule, last_size, now);
        written += last_size + SAVE_OVERHEAD_BYTES;
        if (second - punctual_until <= 61) punctual_until = second;
    }
    printf("%d B/s: %d MB written, every minute for %d min\n", (int)bytes_per_second, (int)(written / 1000000), (int)(punctual_until / 60));
    assert(written - last_size <= 260000000 + (40 << 20));
    return punctual_until / 60;
}

int main(void) {
    assert(run_day(400, false) >= 55);
    assert(run_day(4000, false) >= 15);
    run_day(0, true);
    run_day(4000, true);
}
