// A common interface to both generations of libgpiod: 2.x (libgpiod.so.3: Debian 13, Raspberry Pi OS 13) and 1.x
// (libgpiod.so.2: Debian 12). The library is loaded at run time, so that one program works with either, and machines
// without GPIO devices need none.
#ifndef COVEY_CGPIOD_H
#define COVEY_CGPIOD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    // The kernel's limit for names, including the closing zero.
    COVEY_GPIO_NAME_SIZE = 32,
    // Maximum number of events per read, and the largest buffer that the kernel provides for one line (64 lines of 16).
    COVEY_GPIO_EVENTS_MAX = 1024,
    // Size of an error text, including the closing zero.
    COVEY_GPIO_ERROR_SIZE = 512,
};

enum covey_gpio_edge {
    COVEY_GPIO_EDGE_NONE = 0,
    COVEY_GPIO_EDGE_RISING = 1,
    COVEY_GPIO_EDGE_FALLING = 2,
    COVEY_GPIO_EDGE_BOTH = 3,
};

enum covey_gpio_bias {
    COVEY_GPIO_BIAS_AS_IS = 0,
    COVEY_GPIO_BIAS_DISABLED = 1,
    COVEY_GPIO_BIAS_PULL_UP = 2,
    COVEY_GPIO_BIAS_PULL_DOWN = 3,
};

// The names of a chip: name is the kernel's ("gpiochip0"), label that of the hardware ("pinctrl-bcm2835").
struct covey_gpio_chip_info {
    char name[COVEY_GPIO_NAME_SIZE];
    char label[COVEY_GPIO_NAME_SIZE];
    uint32_t line_count;
};

struct covey_gpio_line_info {
    // Empty if the line has no name.
    char name[COVEY_GPIO_NAME_SIZE];
    // The current user of the line; empty if unknown.
    char consumer[COVEY_GPIO_NAME_SIZE];
    bool is_used;
};

struct covey_gpio_settings {
    enum covey_gpio_edge edge;
    enum covey_gpio_bias bias;
    bool is_active_low;
    // An output has no edges. It is active from the request on if output_level is true.
    bool is_output;
    bool output_level;
    // Debounce period for the kernel; 0 for none. See line_is_debounced.
    uint32_t debounce_us;
    // Requested size of the kernel's buffer in events, at most COVEY_GPIO_EVENTS_MAX. libgpiod 1.x always has 16.
    uint32_t event_buffer_size;
    // Shown to other processes as the user of the line; truncated to COVEY_GPIO_NAME_SIZE - 1 bytes.
    const char *consumer;
};

struct covey_gpio_event {
    // Time of the edge in nanoseconds on CLOCK_MONOTONIC, recorded by the kernel.
    uint64_t timestamp_ns;
    // Sequence number of the edge on its line, from 1; it wraps. A gap shows how many edges the kernel dropped. 0
    // with libgpiod 1.x, which has no numbers.
    uint32_t sequence;
    // true for an edge to the active level (which is low on an active-low line).
    bool is_rising;
};

// An open chip.
typedef struct gpiod_chip covey_gpio_chip;
// A requested line. It may outlive its chip.
typedef struct covey_gpio_line covey_gpio_line;

// The functions of the loaded library. They return NULL or -1 on failure and set errno. An object must not be used by
// two threads at the same time.
typedef struct {
    // The version of the library, such as "1.6.3".
    const char *(*version)(void);

    // Opens a chip by its device path. ENOENT: no such file; EACCES: no permission; ENODEV or ENOTTY: not a GPIO chip.
    covey_gpio_chip *(*chip_open)(const char *path);
    void (*chip_close)(covey_gpio_chip *chip);
    int (*chip_get_info)(covey_gpio_chip *chip, struct covey_gpio_chip_info *info);
    // The number of the first line with this name; -1 and ENOENT if there is none.
    int (*chip_find_line)(covey_gpio_chip *chip, const char *name);
    // EINVAL if the number is out of range.
    int (*chip_get_line_info)(covey_gpio_chip *chip, uint32_t number, struct covey_gpio_line_info *info);

    // Requests one line. EBUSY: the line is in use; EINVAL: out of range; ENODEV: the chip was removed.
    covey_gpio_line *(*line_request)(
        covey_gpio_chip *chip, uint32_t number, const struct covey_gpio_settings *settings);
    void (*line_release)(covey_gpio_line *line);
    // Readable when events are available. The descriptor belongs to the line. -1 if no edges were requested.
    int (*line_get_fd)(const covey_gpio_line *line);
    // true if the kernel debounces the line as requested. Otherwise the caller must do it.
    bool (*line_is_debounced)(const covey_gpio_line *line);
    // Size of the kernel's event buffer of the line. When it is full, libgpiod 1.x loses the newest events, and 2.x the
    // oldest.
    uint32_t (*line_get_buffer_size)(const covey_gpio_line *line);
    // 1 if active, 0 if inactive, -1 on error; ENODEV: the chip was removed.
    int (*line_get_value)(covey_gpio_line *line);
    // For outputs.
    int (*line_set_value)(covey_gpio_line *line, bool is_active);
    // Reads the available events, oldest first, and never blocks. Returns their number, or 0 if there are none; ENODEV:
    // the chip was removed.
    int (*line_read_events)(covey_gpio_line *line, struct covey_gpio_event *events, size_t capacity);
} covey_gpio_library;

// Returns the newest installed libgpiod, which stays loaded after the first successful call. Returns NULL, with the
// reason in `error`, if there is none; later calls try again. May be called from any thread.
const covey_gpio_library *covey_gpio_library_open(char error[COVEY_GPIO_ERROR_SIZE]);

#endif
