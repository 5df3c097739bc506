// Shared by the implementations for the two generations of libgpiod.
#ifndef COVEY_GPIOD_GENERATION_H
#define COVEY_GPIOD_GENERATION_H

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

#include "CGPIOD.h"

// For the lists in libgpiod1.h and libgpiod2.h. They declare the constants, and pointers to the functions in a structure
// `library`, and find the functions with `handle`.
#define COVEY_GPIO_CONSTANT(name, value) name = value,
#define COVEY_GPIO_POINTER(result, name, parameters) result(*name) parameters;
#define COVEY_GPIO_FIND(result, name, parameters) &&covey_gpio_find(handle, #name, &library.name)

// Stores the address of a function. Returns false, with the reason in dlerror(), if the library does not have it.
bool covey_gpio_find(void *handle, const char *name, void *pointer);

// These return NULL, with the reason in dlerror(), if the library lacks a function.
const covey_gpio_library *covey_gpio_generation1(void *handle);
const covey_gpio_library *covey_gpio_generation2(void *handle);

// Copies a name that may be NULL, truncated to the size of the target.
static inline void covey_gpio_copy_name(char target[COVEY_GPIO_NAME_SIZE], const char *source) {
    size_t length = source == NULL ? 0 : strnlen(source, COVEY_GPIO_NAME_SIZE - 1);
    if (length > 0) memcpy(target, source, length);
    target[length] = '\0';
}

// Events are read until none is left, so reads must not block.
static inline int covey_gpio_set_nonblocking(int fd) {
    int flags = fcntl(fd, F_GETFL);
    return flags < 0 ? -1 : fcntl(fd, F_SETFL, flags | O_NONBLOCK);
}

#endif
