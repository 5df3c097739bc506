#pragma once
#include <stddef.h>
#include <sys/types.h>

/// Gives all threads this real and effective user and these groups. `saved` stays available for a later call. Returns 0, or -1 with errno.
int covey_set_identity(uid_t user, uid_t saved, gid_t group, const gid_t *groups, size_t count);
