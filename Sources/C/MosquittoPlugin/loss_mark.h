// Tells the next run of the broker that messages have ended with this one. Stamps cannot show that, as each run counts from 1.
//
// A file holds the time of the first acknowledged message that neither a gateway nor the broker's database has.
// The file stays when there is no such message, because a full card has no space for a new one.
// Times are Unix milliseconds, and 0 for none.
#pragma once

#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum loss_reason {
    // Queued since the last save.
    LOSS_UNSAVED,
    // Dropped, as all queues were full.
    LOSS_DROPPED,
    // Left by an earlier run, and not read by a gateway yet.
    LOSS_UNREPORTED,
    LOSS_REASONS,
};

struct loss_mark {
    char path[PATH_MAX + 16];
    uint64_t since[LOSS_REASONS];
    // The time for the notice: what the file held at the start, or that of a later overflow.
    uint64_t announced;
    // UINT64_MAX if the file has yet to be created.
    uint64_t written;
};

static inline void read_loss_mark(struct loss_mark *mark, const char *database) {
    snprintf(mark->path, sizeof mark->path, "%s.covey-loss", database);
    mark->written = UINT64_MAX;
    const int file = open(mark->path, O_RDONLY | O_CLOEXEC);
    if (file < 0) return;
    char text[24] = {0};
    const bool has_text = read(file, text, sizeof text - 1) > 0;
    close(file);
    if (!has_text) return;
    mark->announced = strtoull(text, NULL, 10);
    mark->since[LOSS_UNREPORTED] = mark->announced;
    mark->written = mark->announced;
}

// Returns true if the file has changed, so that its folder needs a sync. A failed write is not repeated.
static inline bool write_loss_mark(struct loss_mark *mark) {
    uint64_t first = 0;
    for (int reason = 0; reason < LOSS_REASONS; reason++) {
        if (mark->since[reason] != 0 && (first == 0 || mark->since[reason] < first)) first = mark->since[reason];
    }
    if (first == mark->written) return false;
    mark->written = first;
    // It is overwritten in place, so that a power cut leaves the old time or the new one.
    const int file = open(mark->path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (file < 0) return false;
    dprintf(file, "%020" PRIu64 "\n", first);
    fdatasync(file);
    close(file);
    return true;
}
