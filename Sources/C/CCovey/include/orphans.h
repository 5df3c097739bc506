#pragma once

/// Makes this process the parent of those of its descendants whose own parents end. Returns 0, or -1 with `errno`.
/// A wrapper, because Swift cannot call `prctl`.
int covey_adopt_orphans(void);
