#include <dlfcn.h>
#include <pthread.h>
#include <stdio.h>

#include "generation.h"

static const covey_gpio_library *opened;
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

bool covey_gpio_find(void *handle, const char *name, void *pointer) {
    void *symbol = dlsym(handle, name);
    *(void **)pointer = symbol;
    return symbol != NULL;
}

static const covey_gpio_library *open_file(
    const char *file, const covey_gpio_library *(*generation)(void *handle), char *error, size_t size
) {
    void *handle = dlopen(file, RTLD_NOW | RTLD_LOCAL);
    const covey_gpio_library *result = handle == NULL ? NULL : generation(handle);
    if (result != NULL) return result;
    snprintf(error, size, "%s", dlerror());
    if (handle != NULL) dlclose(handle);
    return NULL;
}

static const covey_gpio_library *open_newest(char *error, size_t size) {
    char newer[COVEY_GPIO_ERROR_SIZE / 3], older[COVEY_GPIO_ERROR_SIZE / 3];
    const covey_gpio_library *result = open_file("libgpiod.so.3", covey_gpio_generation2, newer, sizeof newer);
    if (result == NULL) result = open_file("libgpiod.so.2", covey_gpio_generation1, older, sizeof older);
    if (result != NULL) return result;
    snprintf(error, size, "install the package libgpiod3, on Debian 12 libgpiod2 (%s; %s)", newer, older);
    return NULL;
}

const covey_gpio_library *covey_gpio_library_open(char error[COVEY_GPIO_ERROR_SIZE]) {
    pthread_mutex_lock(&lock);
    if (opened == NULL) opened = open_newest(error, COVEY_GPIO_ERROR_SIZE);
    const covey_gpio_library *result = opened;
    pthread_mutex_unlock(&lock);
    return result;
}
