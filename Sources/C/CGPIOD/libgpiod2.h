// The part of libgpiod 2.x that Covey uses: see libgpiod1.h.
#ifndef COVEY_LIBGPIOD2_H
#define COVEY_LIBGPIOD2_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct gpiod_chip;
struct gpiod_chip_info;
struct gpiod_edge_event;
struct gpiod_edge_event_buffer;
struct gpiod_line_config;
struct gpiod_line_info;
struct gpiod_line_request;
struct gpiod_line_settings;
struct gpiod_request_config;

#define COVEY_GPIOD2_CONSTANTS(CONSTANT) \
    CONSTANT(GPIOD_LINE_VALUE_ERROR, -1) \
    CONSTANT(GPIOD_LINE_VALUE_INACTIVE, 0) \
    CONSTANT(GPIOD_LINE_VALUE_ACTIVE, 1) \
    CONSTANT(GPIOD_LINE_DIRECTION_INPUT, 2) \
    CONSTANT(GPIOD_LINE_DIRECTION_OUTPUT, 3) \
    CONSTANT(GPIOD_LINE_EDGE_NONE, 1) \
    CONSTANT(GPIOD_LINE_EDGE_RISING, 2) \
    CONSTANT(GPIOD_LINE_EDGE_FALLING, 3) \
    CONSTANT(GPIOD_LINE_EDGE_BOTH, 4) \
    CONSTANT(GPIOD_LINE_BIAS_AS_IS, 1) \
    CONSTANT(GPIOD_LINE_BIAS_DISABLED, 3) \
    CONSTANT(GPIOD_LINE_BIAS_PULL_UP, 4) \
    CONSTANT(GPIOD_LINE_BIAS_PULL_DOWN, 5) \
    CONSTANT(GPIOD_LINE_CLOCK_MONOTONIC, 1) \
    CONSTANT(GPIOD_EDGE_EVENT_RISING_EDGE, 1)

// Result, name and parameters. Enumerations are declared as the integer types that compilers use for them: int if one
// of the constants is negative, otherwise unsigned int.
#define COVEY_GPIOD2_FUNCTIONS(FUNCTION) \
    FUNCTION(const char *, gpiod_api_version, (void)) \
    FUNCTION(struct gpiod_chip *, gpiod_chip_open, (const char *path)) \
    FUNCTION(void, gpiod_chip_close, (struct gpiod_chip *chip)) \
    FUNCTION(struct gpiod_chip_info *, gpiod_chip_get_info, (struct gpiod_chip *chip)) \
    FUNCTION(const char *, gpiod_chip_info_get_name, (struct gpiod_chip_info *info)) \
    FUNCTION(const char *, gpiod_chip_info_get_label, (struct gpiod_chip_info *info)) \
    FUNCTION(size_t, gpiod_chip_info_get_num_lines, (struct gpiod_chip_info *info)) \
    FUNCTION(void, gpiod_chip_info_free, (struct gpiod_chip_info *info)) \
    FUNCTION(int, gpiod_chip_get_line_offset_from_name, (struct gpiod_chip *chip, const char *name)) \
    FUNCTION(struct gpiod_line_info *, gpiod_chip_get_line_info, (struct gpiod_chip *chip, unsigned int offset)) \
    FUNCTION(const char *, gpiod_line_info_get_name, (struct gpiod_line_info *info)) \
    FUNCTION(const char *, gpiod_line_info_get_consumer, (struct gpiod_line_info *info)) \
    FUNCTION(bool, gpiod_line_info_is_used, (struct gpiod_line_info *info)) \
    FUNCTION(bool, gpiod_line_info_is_debounced, (struct gpiod_line_info *info)) \
    FUNCTION(void, gpiod_line_info_free, (struct gpiod_line_info *info)) \
    FUNCTION(struct gpiod_line_settings *, gpiod_line_settings_new, (void)) \
    FUNCTION(void, gpiod_line_settings_free, (struct gpiod_line_settings *settings)) \
    FUNCTION(int, gpiod_line_settings_set_direction, (struct gpiod_line_settings *settings, unsigned int direction)) \
    FUNCTION(int, gpiod_line_settings_set_edge_detection, (struct gpiod_line_settings *settings, unsigned int edge)) \
    FUNCTION(int, gpiod_line_settings_set_bias, (struct gpiod_line_settings *settings, unsigned int bias)) \
    FUNCTION(int, gpiod_line_settings_set_event_clock, (struct gpiod_line_settings *settings, unsigned int clock)) \
    FUNCTION(int, gpiod_line_settings_set_output_value, (struct gpiod_line_settings *settings, int value)) \
    FUNCTION(void, gpiod_line_settings_set_active_low, (struct gpiod_line_settings *settings, bool active_low)) \
    FUNCTION(void, gpiod_line_settings_set_debounce_period_us, \
             (struct gpiod_line_settings *settings, unsigned long period)) \
    FUNCTION(struct gpiod_line_config *, gpiod_line_config_new, (void)) \
    FUNCTION(void, gpiod_line_config_free, (struct gpiod_line_config *config)) \
    FUNCTION(int, gpiod_line_config_add_line_settings, \
             (struct gpiod_line_config *config, const unsigned int *offsets, size_t num_offsets, \
              struct gpiod_line_settings *settings)) \
    FUNCTION(struct gpiod_request_config *, gpiod_request_config_new, (void)) \
    FUNCTION(void, gpiod_request_config_free, (struct gpiod_request_config *config)) \
    FUNCTION(void, gpiod_request_config_set_consumer, (struct gpiod_request_config *config, const char *consumer)) \
    FUNCTION(void, gpiod_request_config_set_event_buffer_size, (struct gpiod_request_config *config, size_t size)) \
    FUNCTION(struct gpiod_line_request *, gpiod_chip_request_lines, \
             (struct gpiod_chip *chip, struct gpiod_request_config *request, struct gpiod_line_config *lines)) \
    FUNCTION(void, gpiod_line_request_release, (struct gpiod_line_request *request)) \
    FUNCTION(int, gpiod_line_request_get_value, (struct gpiod_line_request *request, unsigned int offset)) \
    FUNCTION(int, gpiod_line_request_set_value, (struct gpiod_line_request *request, unsigned int offset, int value)) \
    FUNCTION(int, gpiod_line_request_get_fd, (struct gpiod_line_request *request)) \
    FUNCTION(int, gpiod_line_request_read_edge_events, \
             (struct gpiod_line_request *request, struct gpiod_edge_event_buffer *buffer, size_t max_events)) \
    FUNCTION(struct gpiod_edge_event_buffer *, gpiod_edge_event_buffer_new, (size_t capacity)) \
    FUNCTION(void, gpiod_edge_event_buffer_free, (struct gpiod_edge_event_buffer *buffer)) \
    FUNCTION(struct gpiod_edge_event *, gpiod_edge_event_buffer_get_event, \
             (struct gpiod_edge_event_buffer *buffer, unsigned long index)) \
    FUNCTION(uint64_t, gpiod_edge_event_get_timestamp_ns, (struct gpiod_edge_event *event)) \
    FUNCTION(unsigned long, gpiod_edge_event_get_line_seqno, (struct gpiod_edge_event *event)) \
    FUNCTION(unsigned int, gpiod_edge_event_get_event_type, (struct gpiod_edge_event *event))

#endif
