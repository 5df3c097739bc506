#pragma once

/// The commit from which the program was built, or an empty string if the build did not name it.
const char *_Nonnull covey_commit(void);
