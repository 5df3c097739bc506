// Finds out who gets a message. mosquitto shows a plugin neither the verdict of its access list nor its outgoing bridges, so this reads
// the same files.
#pragma once

#include "patterns.h"

#include <ctype.h>
#include <glob.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>

// A line `topic` or `pattern` of the access list.
struct read_rule {
    struct read_rule *next;
    // Ascending by precedence.
    enum rule_kind { NO_RULE, PATTERN_ALLOWS, PATTERN_DENIES, TOPIC_ALLOWS, TOPIC_DENIES } kind;
    // Empty for clients without a login.
    char *user;
    char *filter;
};

struct read_rights {
    struct read_rule *rules;
    // The filters that bridges forward to other brokers.
    struct pattern *bridged;
};

static void free_read_rights(struct read_rights *rights) {
    while (rights->rules) {
        struct read_rule *first = rights->rules;
        rights->rules = first->next;
        free(first->user);
        free(first->filter);
        free(first);
    }
    free_patterns(&rights->bridged);
}

// Returns the text behind a leading word and its blanks, or NULL if the text begins otherwise.
static const char *after_word(const char *text, const char *word) {
    const size_t length = strlen(word);
    return strncmp(text, word, length) == 0 && text[length] == ' ' ? text + length + strspn(text + length, " \t") : NULL;
}

// `text` is `[read|write|readwrite|deny] FILTER`.
static void add_read_rule(struct read_rights *rights, const char *user, const char *text, enum rule_kind allows) {
    if (!text || after_word(text, "write")) return;
    const char *denied = after_word(text, "deny");
    const char *filter = denied ?: after_word(text, "read") ?: after_word(text, "readwrite") ?: text;
    struct read_rule *rule = malloc(sizeof *rule);
    if (!rule) return;
    *rule = (struct read_rule){rights->rules, denied ? allows + 1 : allows, strdup(user), strdup(filter)};
    rights->rules = rule;
}

static void read_access_list(struct read_rights *rights, FILE *file) {
    char *line = NULL, user[1024] = "";
    size_t capacity = 0;
    for (ssize_t length; (length = getline(&line, &capacity, file)) >= 0;) {
        while (length > 0 && isspace((unsigned char)line[length - 1])) line[--length] = '\0';
        const char *text = line + strspn(line, " "), *name = after_word(text, "user");
        if (name) snprintf(user, sizeof user, "%s", name);
        add_read_rule(rights, user, after_word(text, "topic"), TOPIC_ALLOWS);
        add_read_rule(rights, "", after_word(text, "pattern"), PATTERN_ALLOWS);
    }
    free(line);
}

// A bridge has lines `topic PATTERN [out|in|both [QOS [LOCAL-PREFIX REMOTE-PREFIX]]]`, in which `""` is an empty word.
static void read_bridges(struct read_rights *rights, const char *path) {
    FILE *file = fopen(path, "re");
    // mosquitto has read it as root. A file that only root may read has a password, which is likely that of a bridge.
    if (!file) {
        add_pattern(&rights->bridged, "#", "");
        return;
    }
    char line[1024];
    while (fgets(line, sizeof line, file)) {
        char pattern[512], direction[8] = "out", prefix[512] = "", filter[1024];
        if (sscanf(line, " topic %511s %7s %*s %511s", pattern, direction, prefix) < 1 || strcmp(direction, "in") == 0) continue;
        snprintf(filter, sizeof filter, "%s%s", strcmp(prefix, "\"\"") ? prefix : "", strcmp(pattern, "\"\"") ? pattern : "");
        add_pattern(&rights->bridged, filter, "");
    }
    fclose(file);
}

// The rights stay as they are if the access list cannot be read. `settings` is a file in mosquitto's folder `conf.d`.
static void load_read_rights(struct read_rights *rights, const char *access_list, const char *settings) {
    FILE *file = fopen(access_list, "re");
    if (!file) return;
    free_read_rights(rights);
    read_access_list(rights, file);
    fclose(file);
    char folder[PATH_MAX], paths[PATH_MAX + 32];
    snprintf(folder, sizeof folder, "%s", settings);
    snprintf(paths, sizeof paths, "%s/{*,../mosquitto}.conf", dirname(folder));
    glob_t found;
    if (glob(paths, GLOB_BRACE, NULL, &found) != 0) return;
    for (size_t index = 0; index < found.gl_pathc; index++) read_bridges(rights, found.gl_pathv[index]);
    globfree(&found);
}

static bool filter_matches(const char *filter, const char *topic) {
    bool matches = false;
    mosquitto_topic_matches_sub(filter, topic, &matches);
    return matches;
}

// In a line `pattern`, %c stands for the client's id, and %u for its login.
static bool pattern_matches(const char *pattern, const char *id, const char *user, const char *topic) {
    char *filter = NULL;
    size_t length = 0;
    FILE *text = open_memstream(&filter, &length);
    if (!text) return false;
    for (const char *next = pattern; *next; next++) {
        if (next[0] == '%' && (next[1] == 'c' || next[1] == 'u')) {
            fputs(*++next == 'c' ? id : user, text);
        } else {
            fputc(*next, text);
        }
    }
    const bool matches = fclose(text) == 0 && filter_matches(filter, topic);
    free(filter);
    return matches;
}

static bool may_read(const struct read_rights *rights, const struct mosquitto *client, const char *topic) {
    const char *id = mosquitto_client_id(client), *user = mosquitto_client_username(client) ?: "";
    enum rule_kind strongest = NO_RULE;
    for (const struct read_rule *rule = rights->rules; rule; rule = rule->next) {
        if (rule->kind <= strongest || !rule->user || !rule->filter) continue;
        const bool applies = rule->kind >= TOPIC_ALLOWS ? strcmp(rule->user, user) == 0 && filter_matches(rule->filter, topic)
                                                        : pattern_matches(rule->filter, id, user, topic);
        if (applies) strongest = rule->kind;
    }
    return strongest == TOPIC_ALLOWS || strongest == PATTERN_ALLOWS;
}

static bool is_bridged(const struct read_rights *rights, const char *topic) {
    const struct pattern *filter = rights->bridged;
    while (filter && !filter_matches(filter->text, topic)) filter = filter->next;
    return filter != NULL;
}
