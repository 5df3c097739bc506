// Decides when mosquitto saves its database. Pure. Times are milliseconds of uptime.
//
// mosquitto writes the whole database each time. A token bucket of bytes therefore bounds the wear of the card: a short queue is saved
// at each interval, and a long one less often.
#pragma once

#include <stdbool.h>
#include <stdint.h>

enum {
    // 259 MB a day.
    SAVE_BYTES_PER_MILLISECOND = 3,
    SAVE_BURST_BYTES = 40 << 20,
    // Queues leave this much to subscriptions, as a lost subscription costs all later messages.
    SAVE_RESERVE_BYTES = 8 << 20,
    // What the file system writes besides the file.
    SAVE_OVERHEAD_BYTES = 64 << 10,
    // The subscriptions of one client arrive within this time.
    SAVE_SUBSCRIPTION_DELAY = 100,
    SAVE_SHORTEST_PAUSE = 1000,
};

// All zeros is a schedule with a full bucket and nothing to save.
struct save_schedule {
    // When unsaved changes are due; 0 if there are none.
    uint64_t subscriptions_due;
    uint64_t queue_due;
    uint64_t pause_end;
    // When the bucket is full again.
    uint64_t refilled_at;
};

static inline void schedule_subscriptions(struct save_schedule *schedule, uint64_t now) {
    if (schedule->subscriptions_due == 0) schedule->subscriptions_due = now + SAVE_SUBSCRIPTION_DELAY;
}

// An interval of 0 leaves queues to mosquitto.
static inline void schedule_queue(struct save_schedule *schedule, uint64_t interval, uint64_t now) {
    if (schedule->queue_due == 0 && interval != 0) schedule->queue_due = now + interval;
}

// Returns true if mosquitto must save now. Call `charge_save` when it has.
static inline bool begin_save(struct save_schedule *schedule, uint64_t now) {
    const uint64_t spent = schedule->refilled_at > now ? (schedule->refilled_at - now) * SAVE_BYTES_PER_MILLISECOND : 0;
    const bool are_subscriptions_due = schedule->subscriptions_due != 0 && schedule->subscriptions_due <= now && spent < SAVE_BURST_BYTES;
    const bool is_queue_due = schedule->queue_due != 0 && schedule->queue_due <= now && spent < SAVE_BURST_BYTES - SAVE_RESERVE_BYTES;
    if (now < schedule->pause_end || !(are_subscriptions_due || is_queue_due)) return false;
    schedule->subscriptions_due = 0;
    schedule->queue_due = 0;
    schedule->pause_end = now + SAVE_SHORTEST_PAUSE;
    return true;
}

static inline void charge_save(struct save_schedule *schedule, uint64_t bytes, uint64_t now) {
    if (schedule->refilled_at < now) schedule->refilled_at = now;
    schedule->refilled_at += (bytes + SAVE_OVERHEAD_BYTES) / SAVE_BYTES_PER_MILLISECOND;
}
