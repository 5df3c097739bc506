#define _GNU_SOURCE
#include "identity.h"

#include <grp.h>
#include <unistd.h>

int covey_set_identity(uid_t user, uid_t saved, gid_t group, const gid_t *groups, size_t count) {
    // Only root may change groups.
    if (setresuid(0, 0, 0) != 0 || setgroups(count, groups) != 0 || setresgid(group, group, group) != 0) return -1;
    return setresuid(user, user, saved);
}
