#ifndef CTOML_H
#define CTOML_H

#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

/// A C interface to toml++ with the position of each key and value.
///
/// Accepts any bytes and returns a document or an error with its position. No C++ exception leaves these functions.
/// Recursion is limited, and these limits are checked before the text is parsed.

/// The type of a node. Dates and times have a type of their own only for messages.
typedef enum ctoml_kind {
    CTOML_TABLE = 0,
    CTOML_ARRAY = 1,
    CTOML_STRING = 2,
    CTOML_INTEGER = 3,
    CTOML_FLOAT = 4,
    CTOML_BOOLEAN = 5,
    CTOML_DATE_TIME = 6
} ctoml_kind;

/// One table, array or value. Lines and columns count from 1, columns in characters. 0 means that there is no position
/// in the text.
typedef struct ctoml_node {
    ctoml_kind kind;
    /// Start of the value. For a table, the `[` of its header or the `{`.
    uint32_t line;
    uint32_t column;
    /// Start of the key.
    uint32_t key_line;
    uint32_t key_column;
    /// Number of direct children. Nodes are in pre-order, so the children of each child follow it.
    size_t children;
    /// UTF-8 without a final zero; NULL for array elements and for the root.
    const char *key;
    size_t key_length;
    /// UTF-8 without a final zero; NULL for all types except strings.
    const char *text;
    size_t text_length;
    /// The value of an integer; 0 or 1 for a boolean.
    int64_t integer;
    /// The value of a float.
    double number;
} ctoml_node;

/// A parsed text or its syntax error. Owned by the caller, who must free it with ctoml_free.
typedef struct ctoml_document ctoml_document;

/// Parses UTF-8 text without keeping it. Returns NULL only if there is no memory.
ctoml_document *ctoml_parse(const char *text, size_t length);

/// The nodes in pre-order, beginning with the root table; none after a syntax error. They are valid as long as the
/// document.
const ctoml_node *ctoml_nodes(const ctoml_document *document, size_t *count);

/// The message and position of the first syntax error, or NULL if there is none. Valid as long as the document.
const char *ctoml_error(const ctoml_document *document, uint32_t *line, uint32_t *column);

void ctoml_free(ctoml_document *document);

#ifdef __cplusplus
}
#endif

#endif
