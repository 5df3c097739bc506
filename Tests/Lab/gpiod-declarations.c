// Compiles only if Sources/C/CGPIOD declares libgpiod as the included gpiod.h does. check-gpiod2.sh compiles this file
// once with the header of each generation.

// The real header defines this structure too.
#define gpiod_line_event declared_line_event
#include "libgpiod1.h"
#undef gpiod_line_event
#include "libgpiod2.h"

#include <gpiod.h>

#define SAME_CONSTANT(name, value) _Static_assert(name == (value), #name);
#define SAME_FUNCTION(result, name, parameters) \
    _Static_assert(__builtin_types_compatible_p(__typeof__(name), result parameters), #name);

// Only the first generation defines this macro.
#ifdef GPIOD_LINE_BULK_MAX_LINES

COVEY_GPIOD1_CONSTANTS(SAME_CONSTANT)
COVEY_GPIOD1_FUNCTIONS(SAME_FUNCTION)

#define SAME_FIELD(name) \
    _Static_assert( \
        offsetof(struct gpiod_line_event, name) == offsetof(struct declared_line_event, name) \
            && __builtin_types_compatible_p(__typeof__(((struct gpiod_line_event *)0)->name), \
                                            __typeof__(((struct declared_line_event *)0)->name)), \
        #name);
SAME_FIELD(ts)
SAME_FIELD(event_type)
_Static_assert(sizeof(struct gpiod_line_event) == sizeof(struct declared_line_event), "gpiod_line_event");

#else

COVEY_GPIOD2_CONSTANTS(SAME_CONSTANT)
COVEY_GPIOD2_FUNCTIONS(SAME_FUNCTION)

#endif
