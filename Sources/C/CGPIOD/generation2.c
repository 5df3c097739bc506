// libgpiod 2.x, with the second kernel interface: debounce, large buffers and sequence numbers.
#include "generation.h"
#include "libgpiod2.h"

enum { COVEY_GPIOD2_CONSTANTS(COVEY_GPIO_CONSTANT) };

static struct {
    COVEY_GPIOD2_FUNCTIONS(COVEY_GPIO_POINTER)
} library;

struct covey_gpio_line {
    struct gpiod_line_request *request;
    struct gpiod_edge_event_buffer *buffer;
    unsigned int number;
    uint32_t buffer_size;
    bool has_edges;
    bool is_debounced;
};

static int chip_get_info(covey_gpio_chip *chip, struct covey_gpio_chip_info *info) {
    struct gpiod_chip_info *found = library.gpiod_chip_get_info(chip);
    if (found == NULL) return -1;
    covey_gpio_copy_name(info->name, library.gpiod_chip_info_get_name(found));
    covey_gpio_copy_name(info->label, library.gpiod_chip_info_get_label(found));
    info->line_count = (uint32_t)library.gpiod_chip_info_get_num_lines(found);
    library.gpiod_chip_info_free(found);
    return 0;
}

static int chip_find_line(covey_gpio_chip *chip, const char *name) {
    return library.gpiod_chip_get_line_offset_from_name(chip, name);
}

static int chip_get_line_info(covey_gpio_chip *chip, uint32_t number, struct covey_gpio_line_info *info) {
    struct gpiod_line_info *found = library.gpiod_chip_get_line_info(chip, number);
    if (found == NULL) return -1;
    covey_gpio_copy_name(info->name, library.gpiod_line_info_get_name(found));
    covey_gpio_copy_name(info->consumer, library.gpiod_line_info_get_consumer(found));
    info->is_used = library.gpiod_line_info_is_used(found);
    library.gpiod_line_info_free(found);
    return 0;
}

static unsigned int edge_of(enum covey_gpio_edge edge) {
    switch (edge) {
    case COVEY_GPIO_EDGE_RISING: return GPIOD_LINE_EDGE_RISING;
    case COVEY_GPIO_EDGE_FALLING: return GPIOD_LINE_EDGE_FALLING;
    case COVEY_GPIO_EDGE_BOTH: return GPIOD_LINE_EDGE_BOTH;
    case COVEY_GPIO_EDGE_NONE: break;
    }
    return GPIOD_LINE_EDGE_NONE;
}

static unsigned int bias_of(enum covey_gpio_bias bias) {
    switch (bias) {
    case COVEY_GPIO_BIAS_DISABLED: return GPIOD_LINE_BIAS_DISABLED;
    case COVEY_GPIO_BIAS_PULL_UP: return GPIOD_LINE_BIAS_PULL_UP;
    case COVEY_GPIO_BIAS_PULL_DOWN: return GPIOD_LINE_BIAS_PULL_DOWN;
    case COVEY_GPIO_BIAS_AS_IS: break;
    }
    return GPIOD_LINE_BIAS_AS_IS;
}

static int value_of(bool is_active) { return is_active ? GPIOD_LINE_VALUE_ACTIVE : GPIOD_LINE_VALUE_INACTIVE; }

static int configure(struct gpiod_line_settings *target, const struct covey_gpio_settings *settings) {
    unsigned int direction = settings->is_output ? GPIOD_LINE_DIRECTION_OUTPUT : GPIOD_LINE_DIRECTION_INPUT;
    if (library.gpiod_line_settings_set_direction(target, direction) < 0) return -1;
    if (library.gpiod_line_settings_set_output_value(target, value_of(settings->output_level)) < 0) return -1;
    if (library.gpiod_line_settings_set_edge_detection(target, edge_of(settings->edge)) < 0) return -1;
    if (library.gpiod_line_settings_set_bias(target, bias_of(settings->bias)) < 0) return -1;
    if (library.gpiod_line_settings_set_event_clock(target, GPIOD_LINE_CLOCK_MONOTONIC) < 0) return -1;
    library.gpiod_line_settings_set_active_low(target, settings->is_active_low);
    library.gpiod_line_settings_set_debounce_period_us(target, settings->debounce_us);
    return 0;
}

static struct gpiod_line_request *request(
    covey_gpio_chip *chip, unsigned int number, const struct covey_gpio_settings *settings, uint32_t buffer_size
) {
    struct gpiod_line_request *result = NULL;
    struct gpiod_line_settings *line = library.gpiod_line_settings_new();
    struct gpiod_line_config *lines = library.gpiod_line_config_new();
    struct gpiod_request_config *config = library.gpiod_request_config_new();
    if (line != NULL && lines != NULL && config != NULL && configure(line, settings) == 0
        && library.gpiod_line_config_add_line_settings(lines, &number, 1, line) == 0) {
        char consumer[COVEY_GPIO_NAME_SIZE];
        covey_gpio_copy_name(consumer, settings->consumer);
        library.gpiod_request_config_set_consumer(config, consumer);
        library.gpiod_request_config_set_event_buffer_size(config, buffer_size);
        result = library.gpiod_chip_request_lines(chip, config, lines);
    }
    int error = errno;
    if (config != NULL) library.gpiod_request_config_free(config);
    if (lines != NULL) library.gpiod_line_config_free(lines);
    if (line != NULL) library.gpiod_line_settings_free(line);
    errno = error;
    return result;
}

// true if the kernel accepted the debounce period. Older kernels and some chips do not support it.
static bool debounces(covey_gpio_chip *chip, unsigned int number) {
    struct gpiod_line_info *info = library.gpiod_chip_get_line_info(chip, number);
    if (info == NULL) return false;
    bool result = library.gpiod_line_info_is_debounced(info);
    library.gpiod_line_info_free(info);
    return result;
}

// Initializes an empty line. On failure, the caller releases what it contains.
static int fill(covey_gpio_line *target, covey_gpio_chip *chip, const struct covey_gpio_settings *settings) {
    target->request = request(chip, target->number, settings, target->buffer_size);
    if (target->request == NULL) return -1;
    target->is_debounced = settings->debounce_us > 0 && debounces(chip, target->number);
    if (!target->has_edges) return 0;
    target->buffer = library.gpiod_edge_event_buffer_new(target->buffer_size);
    if (target->buffer == NULL) return -1;
    return covey_gpio_set_nonblocking(library.gpiod_line_request_get_fd(target->request));
}

static void line_release(covey_gpio_line *line) {
    if (line == NULL) return;
    if (line->buffer != NULL) library.gpiod_edge_event_buffer_free(line->buffer);
    if (line->request != NULL) library.gpiod_line_request_release(line->request);
    free(line);
}

static covey_gpio_line *line_request(
    covey_gpio_chip *chip, uint32_t number, const struct covey_gpio_settings *settings
) {
    covey_gpio_line *result = calloc(1, sizeof *result);
    if (result == NULL) return NULL;
    result->number = number;
    result->has_edges = settings->edge != COVEY_GPIO_EDGE_NONE;
    // For 0 the kernel silently uses its own default, and for larger values its own limit.
    result->buffer_size = settings->event_buffer_size == 0 ? 16
        : settings->event_buffer_size > COVEY_GPIO_EVENTS_MAX ? COVEY_GPIO_EVENTS_MAX
        : settings->event_buffer_size;
    if (fill(result, chip, settings) < 0) {
        int error = errno;
        line_release(result);
        errno = error;
        return NULL;
    }
    return result;
}

static int line_get_fd(const covey_gpio_line *line) {
    return line->has_edges ? library.gpiod_line_request_get_fd(line->request) : -1;
}

static bool line_is_debounced(const covey_gpio_line *line) { return line->is_debounced; }

static uint32_t line_get_buffer_size(const covey_gpio_line *line) {
    return line->has_edges ? line->buffer_size : 0;
}

static int line_get_value(covey_gpio_line *line) {
    switch (library.gpiod_line_request_get_value(line->request, line->number)) {
    case GPIOD_LINE_VALUE_ACTIVE: return 1;
    case GPIOD_LINE_VALUE_INACTIVE: return 0;
    case GPIOD_LINE_VALUE_ERROR: break;
    }
    return -1;
}

static int line_set_value(covey_gpio_line *line, bool is_active) {
    return library.gpiod_line_request_set_value(line->request, line->number, value_of(is_active));
}

static int line_read_events(covey_gpio_line *line, struct covey_gpio_event *events, size_t capacity) {
    if (!line->has_edges || capacity == 0) return 0;
    size_t limit = capacity < line->buffer_size ? capacity : line->buffer_size;
    int count = library.gpiod_line_request_read_edge_events(line->request, line->buffer, limit);
    if (count < 0) return errno == EAGAIN ? 0 : -1;
    for (int index = 0; index < count; index++) {
        struct gpiod_edge_event *event = library.gpiod_edge_event_buffer_get_event(line->buffer, (unsigned long)index);
        events[index] = (struct covey_gpio_event){
            .timestamp_ns = library.gpiod_edge_event_get_timestamp_ns(event),
            .sequence = (uint32_t)library.gpiod_edge_event_get_line_seqno(event),
            .is_rising = library.gpiod_edge_event_get_event_type(event) == GPIOD_EDGE_EVENT_RISING_EDGE,
        };
    }
    return count;
}

const covey_gpio_library *covey_gpio_generation2(void *handle) {
    static covey_gpio_library result;
    if (!(true COVEY_GPIOD2_FUNCTIONS(COVEY_GPIO_FIND))) return NULL;
    result = (covey_gpio_library){
        .version = library.gpiod_api_version,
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
