#include "CCurl.h"

#include <dlfcn.h>
#include <pthread.h>
#include <stdio.h>

/* curl.h defines macros with these names that check argument types. They would break the table below. */
#undef curl_easy_setopt
#undef curl_easy_getinfo

#define COVEY_CURL_FUNCTIONS(CALL) \
    CALL(curl_easy_cleanup) \
    CALL(curl_easy_getinfo) \
    CALL(curl_easy_init) \
    CALL(curl_easy_setopt) \
    CALL(curl_easy_strerror) \
    CALL(curl_global_init) \
    CALL(curl_multi_add_handle) \
    CALL(curl_multi_cleanup) \
    CALL(curl_multi_info_read) \
    CALL(curl_multi_init) \
    CALL(curl_multi_perform) \
    CALL(curl_multi_poll) \
    CALL(curl_multi_remove_handle) \
    CALL(curl_multi_wakeup) \
    CALL(curl_slist_append) \
    CALL(curl_slist_free_all)

#define COVEY_CURL_DECLARE(name) __typeof__(&name) name;
static struct {
    COVEY_CURL_FUNCTIONS(COVEY_CURL_DECLARE)
} library;
static bool is_open;
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

static bool take(void *handle, const char *name, void *place) {
    void *symbol = dlsym(handle, name);
    *(void **)place = symbol;
    return symbol != NULL;
}

static bool open_library(char error[COVEY_CURL_ERROR_BYTES]) {
    /* The name of the library since 2006. */
    void *handle = dlopen("libcurl.so.4", RTLD_NOW | RTLD_LOCAL);
    if (handle == NULL) {
        snprintf(error, COVEY_CURL_ERROR_BYTES, "%s: install the package libcurl4", dlerror());
        return false;
    }
#define COVEY_CURL_TAKE(name) &&take(handle, #name, &library.name)
    if (true COVEY_CURL_FUNCTIONS(COVEY_CURL_TAKE) && library.curl_global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK)
        return true;
    const char *reason = dlerror();
    snprintf(error, COVEY_CURL_ERROR_BYTES, "libcurl.so.4 cannot be used: %s", reason == NULL ? "no memory" : reason);
    dlclose(handle);
    return false;
}

bool covey_curl_open(char error[COVEY_CURL_ERROR_BYTES]) {
    pthread_mutex_lock(&lock);
    if (!is_open) is_open = open_library(error);
    bool found = is_open;
    pthread_mutex_unlock(&lock);
    return found;
}

CURL *covey_curl_new(void) { return library.curl_easy_init(); }

void covey_curl_free(CURL *transfer) { library.curl_easy_cleanup(transfer); }

CURLcode covey_curl_set_number(CURL *transfer, CURLoption option, long value) {
    return library.curl_easy_setopt(transfer, option, value);
}

CURLcode covey_curl_set_text(CURL *transfer, CURLoption option, const char *value) {
    return library.curl_easy_setopt(transfer, option, value);
}

CURLcode covey_curl_set_pointer(CURL *transfer, CURLoption option, void *value) {
    return library.curl_easy_setopt(transfer, option, value);
}

CURLcode covey_curl_set_callback(CURL *transfer, CURLoption option, curl_write_callback callback) {
    return library.curl_easy_setopt(transfer, option, callback);
}

long covey_curl_number(CURL *transfer, CURLINFO info) {
    long value = 0;
    return library.curl_easy_getinfo(transfer, info, &value) == CURLE_OK ? value : 0;
}

double covey_curl_seconds(CURL *transfer, CURLINFO info) {
    double value = 0;
    return library.curl_easy_getinfo(transfer, info, &value) == CURLE_OK ? value : 0;
}

const struct curl_certinfo *covey_curl_certificates(CURL *transfer) {
    struct curl_certinfo *found = NULL;
    return library.curl_easy_getinfo(transfer, CURLINFO_CERTINFO, &found) == CURLE_OK ? found : NULL;
}

const char *covey_curl_reason(CURLcode code) { return library.curl_easy_strerror(code); }

struct curl_slist *covey_curl_append(struct curl_slist *list, const char *line) {
    return library.curl_slist_append(list, line);
}

void covey_curl_free_list(struct curl_slist *list) { library.curl_slist_free_all(list); }

CURLM *covey_curl_multi_new(void) { return library.curl_multi_init(); }

void covey_curl_multi_free(CURLM *transfers) { library.curl_multi_cleanup(transfers); }

CURLMcode covey_curl_multi_add(CURLM *transfers, CURL *transfer) {
    return library.curl_multi_add_handle(transfers, transfer);
}

CURLMcode covey_curl_multi_remove(CURLM *transfers, CURL *transfer) {
    return library.curl_multi_remove_handle(transfers, transfer);
}

CURLMcode covey_curl_multi_perform(CURLM *transfers) {
    int running = 0;
    return library.curl_multi_perform(transfers, &running);
}

CURL *covey_curl_multi_next_done(CURLM *transfers, CURLcode *code) {
    int waiting = 0;
    CURLMsg *message;
    while ((message = library.curl_multi_info_read(transfers, &waiting)) != NULL) {
        if (message->msg != CURLMSG_DONE) continue;
        *code = message->data.result;
        return message->easy_handle;
    }
    return NULL;
}

CURLMcode covey_curl_multi_wait(CURLM *transfers, int milliseconds) {
    return library.curl_multi_poll(transfers, NULL, 0, milliseconds, NULL);
}

CURLMcode covey_curl_multi_wake(CURLM *transfers) { return library.curl_multi_wakeup(transfers); }
