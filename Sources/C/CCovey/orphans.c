#include "orphans.h"

#include <sys/prctl.h>

int covey_adopt_orphans(void) {
    return prctl(PR_SET_CHILD_SUBREAPER, 1L, 0L, 0L, 0L);
}
