// The part of libgpiod 1.5 and 1.6 that Covey uses. The program can therefore be built without the header of that
// library, and contains the code for both generations, whose headers exclude each other.
//
// Tests/Lab/check-gpiod2.sh compares these declarations with the real header.
#ifndef COVEY_LIBGPIOD1_H
#define COVEY_LIBGPIOD1_H

#include <stdbool.h>
#include <time.h>

struct gpiod_chip;
struct gpiod_line;

struct gpiod_line_event {
    struct timespec ts;
    int event_type;
};

#define COVEY_GPIOD1_CONSTANTS(CONSTANT) \
    CONSTANT(GPIOD_LINE_REQUEST_FLAG_ACTIVE_LOW, 1 << 2) \
    CONSTANT(GPIOD_LINE_REQUEST_FLAG_BIAS_DISABLE, 1 << 3) \
    CONSTANT(GPIOD_LINE_REQUEST_FLAG_BIAS_PULL_DOWN, 1 << 4) \
    CONSTANT(GPIOD_LINE_REQUEST_FLAG_BIAS_PULL_UP, 1 << 5) \
    CONSTANT(GPIOD_LINE_EVENT_RISING_EDGE, 1)

// Result, name and parameters.
#define COVEY_GPIOD1_FUNCTIONS(FUNCTION) \
    FUNCTION(const char *, gpiod_version_string, (void)) \
    FUNCTION(struct gpiod_chip *, gpiod_chip_open, (const char *path)) \
    FUNCTION(void, gpiod_chip_close, (struct gpiod_chip *chip)) \
    FUNCTION(const char *, gpiod_chip_name, (struct gpiod_chip *chip)) \
    FUNCTION(const char *, gpiod_chip_label, (struct gpiod_chip *chip)) \
    FUNCTION(unsigned int, gpiod_chip_num_lines, (struct gpiod_chip *chip)) \
    FUNCTION(struct gpiod_line *, gpiod_chip_get_line, (struct gpiod_chip *chip, unsigned int offset)) \
    FUNCTION(const char *, gpiod_line_name, (struct gpiod_line *line)) \
    FUNCTION(const char *, gpiod_line_consumer, (struct gpiod_line *line)) \
    FUNCTION(bool, gpiod_line_is_used, (struct gpiod_line *line)) \
    FUNCTION(int, gpiod_line_update, (struct gpiod_line *line)) \
    FUNCTION(int, gpiod_line_request_input_flags, (struct gpiod_line *line, const char *consumer, int flags)) \
    FUNCTION(int, gpiod_line_request_rising_edge_events_flags, \
             (struct gpiod_line *line, const char *consumer, int flags)) \
    FUNCTION(int, gpiod_line_request_falling_edge_events_flags, \
             (struct gpiod_line *line, const char *consumer, int flags)) \
    FUNCTION(int, gpiod_line_request_both_edges_events_flags, \
             (struct gpiod_line *line, const char *consumer, int flags)) \
    FUNCTION(int, gpiod_line_request_output_flags, \
             (struct gpiod_line *line, const char *consumer, int flags, int default_val)) \
    FUNCTION(int, gpiod_line_set_value, (struct gpiod_line *line, int value)) \
    FUNCTION(void, gpiod_line_release, (struct gpiod_line *line)) \
    FUNCTION(int, gpiod_line_get_value, (struct gpiod_line *line)) \
    FUNCTION(int, gpiod_line_event_get_fd, (struct gpiod_line *line)) \
    FUNCTION(int, gpiod_line_event_read_fd_multiple, \
             (int fd, struct gpiod_line_event *events, unsigned int num_events))

#endif
