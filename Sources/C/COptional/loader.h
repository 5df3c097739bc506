#pragma once
#include <dlfcn.h>
#include <pthread.h>
#include <stdbool.h>

#define COVEY_RESOLVE(name) &&(*(void **)&table.name = dlsym(handle, #name))

/* The body of a function that loads `file` once. After a failure the next call tries again, as the package may have
   been installed meanwhile. */
#define COVEY_LOAD(type, file, FUNCTIONS) \
    static type table; \
    static bool is_loaded; \
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; \
    pthread_mutex_lock(&lock); \
    if (!is_loaded) { \
        void *handle = dlopen(file, RTLD_NOW | RTLD_LOCAL); \
        is_loaded = handle FUNCTIONS(COVEY_RESOLVE); \
        if (handle && !is_loaded) dlclose(handle); \
    } \
    const type *result = is_loaded ? &table : NULL; \
    pthread_mutex_unlock(&lock); \
    return result
