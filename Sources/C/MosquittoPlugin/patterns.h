// Lists of strings from mosquitto's files.
#pragma once

#include "broker.h"

#include <stdlib.h>
#include <string.h>

struct pattern {
    struct pattern *next;
    char text[];
};

static void free_patterns(struct pattern **list) {
    while (*list) {
        struct pattern *first = *list;
        *list = first->next;
        free(first);
    }
}

// Adds the rest of the line, if it begins with the prefix.
static void add_pattern(struct pattern **list, const char *line, const char *prefix) {
    if (strncmp(line, prefix, strlen(prefix)) != 0) return;
    const char *text = line + strlen(prefix);
    const size_t length = strcspn(text, "\r\n");
    struct pattern *added = calloc(1, sizeof *added + length + 1);
    if (!added) return;
    memcpy(added->text, text, length);
    added->next = *list;
    *list = added;
}
