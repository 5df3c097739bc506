#include <stdlib.h>

// Defaults for Swift Testing that a package cannot give in its manifest. They apply to the whole test program.
__attribute__((constructor)) static void set_test_defaults(void) {
    // `swift test` would start all tests at once. Simulations then occupy the thread pool while other tests run out of time, and
    // some tests count the threads of their process. Swift 6.2 does not read this, and needs `swift test --no-parallel`.
    setenv("SWT_EXPERIMENTAL_MAXIMUM_PARALLELIZATION_WIDTH", "1", 0);
    // Recording the stack for each thrown error takes up to half of the time in tests of bad input.
    setenv("SWT_SWIFT_ERROR_BACKTRACING_ENABLED", "0", 0);
}
