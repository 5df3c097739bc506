// libgpiod 1.5 and 1.6, with the first kernel interface: no debounce, 16 buffered events, no sequence numbers.
#include "generation.h"
#include "libgpiod1.h"

enum { COVEY_GPIOD1_CONSTANTS(COVEY_GPIO_CONSTANT) };

static struct {
    COVEY_GPIOD1_FUNCTIONS(COVEY_GPIO_POINTER)
} library;

// The fixed size of the kernel's buffer of one line in the first interface. libgpiod reads at most this many at once.
enum { KERNEL_EVENTS = 16 };

// In libgpiod 1.x a line belongs to its chip, so each requested line opens a chip of its own.
struct covey_gpio_line {
    struct gpiod_chip *chip;
    struct gpiod_line *line;
    int fd;
};

static int chip_get_info(covey_gpio_chip *chip, struct covey_gpio_chip_info *info) {
    covey_gpio_copy_name(info->name, library.gpiod_chip_name(chip));
    covey_gpio_copy_name(info->label, library.gpiod_chip_label(chip));
    info->line_count = library.gpiod_chip_num_lines(chip);
    return 0;
}

static int chip_find_line(covey_gpio_chip *chip, const char *name) {
    // gpiod_chip_find_line() does not set errno if the line does not exist.
    unsigned int count = library.gpiod_chip_num_lines(chip);
    for (unsigned int number = 0; number < count; number++) {
        struct gpiod_line *line = library.gpiod_chip_get_line(chip, number);
        if (line == NULL) return -1;
        const char *candidate = library.gpiod_line_name(line);
        if (candidate != NULL && strcmp(candidate, name) == 0) return (int)number;
    }
    errno = ENOENT;
    return -1;
}

static int chip_get_line_info(covey_gpio_chip *chip, uint32_t number, struct covey_gpio_line_info *info) {
    struct gpiod_line *line = library.gpiod_chip_get_line(chip, number);
    // libgpiod caches line information, which other processes may have changed since.
    if (line == NULL || library.gpiod_line_update(line) < 0) return -1;
    covey_gpio_copy_name(info->name, library.gpiod_line_name(line));
    covey_gpio_copy_name(info->consumer, library.gpiod_line_consumer(line));
    info->is_used = library.gpiod_line_is_used(line);
    return 0;
}

static int request_flags(const struct covey_gpio_settings *settings) {
    int flags = settings->is_active_low ? GPIOD_LINE_REQUEST_FLAG_ACTIVE_LOW : 0;
    switch (settings->bias) {
    case COVEY_GPIO_BIAS_DISABLED: return flags | GPIOD_LINE_REQUEST_FLAG_BIAS_DISABLE;
    case COVEY_GPIO_BIAS_PULL_UP: return flags | GPIOD_LINE_REQUEST_FLAG_BIAS_PULL_UP;
    case COVEY_GPIO_BIAS_PULL_DOWN: return flags | GPIOD_LINE_REQUEST_FLAG_BIAS_PULL_DOWN;
    case COVEY_GPIO_BIAS_AS_IS: break;
    }
    return flags;
}

static int request_line(struct gpiod_line *line, const struct covey_gpio_settings *settings) {
    char consumer[COVEY_GPIO_NAME_SIZE];
    covey_gpio_copy_name(consumer, settings->consumer);
    int flags = request_flags(settings);
    if (settings->is_output) return library.gpiod_line_request_output_flags(line, consumer, flags, settings->output_level);
    switch (settings->edge) {
    case COVEY_GPIO_EDGE_RISING: return library.gpiod_line_request_rising_edge_events_flags(line, consumer, flags);
    case COVEY_GPIO_EDGE_FALLING: return library.gpiod_line_request_falling_edge_events_flags(line, consumer, flags);
    case COVEY_GPIO_EDGE_BOTH: return library.gpiod_line_request_both_edges_events_flags(line, consumer, flags);
    case COVEY_GPIO_EDGE_NONE: break;
    }
    return library.gpiod_line_request_input_flags(line, consumer, flags);
}

// Initializes an empty line. On failure, the caller releases what it contains.
static int request(
    covey_gpio_line *target, covey_gpio_chip *chip, uint32_t number, const struct covey_gpio_settings *settings
) {
    // A device path is "/dev/" and the name.
    char path[sizeof "/dev/" + COVEY_GPIO_NAME_SIZE] = "/dev/";
    covey_gpio_copy_name(path + strlen(path), library.gpiod_chip_name(chip));
    target->chip = library.gpiod_chip_open(path);
    if (target->chip == NULL) return -1;

    struct gpiod_line *line = library.gpiod_chip_get_line(target->chip, number);
    if (line == NULL || request_line(line, settings) < 0) return -1;
    target->line = line;

    if (settings->edge == COVEY_GPIO_EDGE_NONE) return 0;
    target->fd = library.gpiod_line_event_get_fd(line);
    return target->fd < 0 ? -1 : covey_gpio_set_nonblocking(target->fd);
}

static void line_release(covey_gpio_line *line) {
    if (line == NULL) return;
    if (line->line != NULL) library.gpiod_line_release(line->line);
    if (line->chip != NULL) library.gpiod_chip_close(line->chip);
    free(line);
}

static covey_gpio_line *line_request(
    covey_gpio_chip *chip, uint32_t number, const struct covey_gpio_settings *settings
) {
    covey_gpio_line *result = calloc(1, sizeof *result);
    if (result == NULL) return NULL;
    result->fd = -1;
    if (request(result, chip, number, settings) < 0) {
        int error = errno;
        line_release(result);
        errno = error;
        return NULL;
    }
    return result;
}

static int line_get_fd(const covey_gpio_line *line) { return line->fd; }

static bool line_is_debounced(const covey_gpio_line *line) {
    (void)line;
    return false;
}

static uint32_t line_get_buffer_size(const covey_gpio_line *line) { return line->fd < 0 ? 0 : KERNEL_EVENTS; }

static int line_get_value(covey_gpio_line *line) { return library.gpiod_line_get_value(line->line); }

static int line_set_value(covey_gpio_line *line, bool is_active) {
    return library.gpiod_line_set_value(line->line, is_active);
}

static uint64_t nanoseconds(struct timespec time) {
    return (uint64_t)time.tv_sec * 1000000000u + (uint64_t)time.tv_nsec;
}

// Before Linux 5.7 an edge has the time of the wall clock, which is far beyond the time since the boot.
static uint64_t monotonic(struct timespec edge) {
    struct timespec since_boot, wall;
    clock_gettime(CLOCK_MONOTONIC, &since_boot);
    uint64_t time = nanoseconds(edge), now = nanoseconds(since_boot);
    if (time <= now) return time;
    clock_gettime(CLOCK_REALTIME, &wall);
    uint64_t age = nanoseconds(wall) > time ? nanoseconds(wall) - time : 0;
    return age < now ? now - age : now;
}

static int line_read_events(covey_gpio_line *line, struct covey_gpio_event *events, size_t capacity) {
    if (line->fd < 0 || capacity == 0) return 0;
    struct gpiod_line_event waiting[KERNEL_EVENTS];
    unsigned int limit = capacity < KERNEL_EVENTS ? (unsigned int)capacity : KERNEL_EVENTS;
    int count = library.gpiod_line_event_read_fd_multiple(line->fd, waiting, limit);
    if (count < 0) return errno == EAGAIN ? 0 : -1;
    for (int index = 0; index < count; index++) {
        events[index] = (struct covey_gpio_event){
            .timestamp_ns = monotonic(waiting[index].ts),
            .is_rising = waiting[index].event_type == GPIOD_LINE_EVENT_RISING_EDGE,
        };
    }
    return count;
}

const covey_gpio_library *covey_gpio_generation1(void *handle) {
    static covey_gpio_library result;
    if (!(true COVEY_GPIOD1_FUNCTIONS(COVEY_GPIO_FIND))) return NULL;
    result = (covey_gpio_library){
        .version = library.gpiod_version_string,
        .chip_open = library.gpiod_chip_open,
        .chip_close = library.gpiod_chip_close,
        .chip_get_info = chip_get_info,
        .chip_find_line = chip_find_line,
        .chip_get_line_info = chip_get_line_info,
        .line_request = line_request,
        .line_release = line_release,
        .line_get_fd = line_get_fd,
        .line_is_debounced = line_is_debounced,
        .line_get_buffer_size = line_get_buffer_size,
        .line_get_value = line_get_value,
        .line_set_value = line_set_value,
        .line_read_events = line_read_events,
    };
    return &result;
}
