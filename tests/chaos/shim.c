/* Preloaded into a node. It makes calls of the C library wrong, slow or stuck, as the file CHAOS_KNOBS says. */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <pthread.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define HTTP_PORT 7400
#define STEP_MS 20
#define ORIGINAL(name) \
    static __typeof__(name) *_Atomic original; \
    if (!original) original = dlsym(RTLD_NEXT, #name)

/* The fields of Knobs in ailments.py. */
struct knobs {
    int64_t clock_s, log_sync_ms, store_sync_ms, accept_ms, lookup_ms, fails_lookups, fails_threads;
};

static const struct knobs healthy;
static const volatile struct knobs *knobs = &healthy;

__attribute__((constructor)) static void map_knobs(void) {
    int file = open(getenv("CHAOS_KNOBS"), O_RDONLY);
    knobs = mmap(NULL, sizeof healthy, PROT_READ, MAP_SHARED, file, 0);
    if (knobs == MAP_FAILED) abort();
    close(file);
}

/* It ends early if the machine is cured. */
static void delay(const volatile int64_t *ms) {
    for (int64_t waited = 0; waited < *ms; waited += STEP_MS) usleep(STEP_MS * 1000);
}

static void delay_sync(int file) {
    char link[64], path[4096] = "";
    if (!knobs->log_sync_ms && !knobs->store_sync_ms) return;
    snprintf(link, sizeof link, "/proc/self/fd/%d", file);
    if (readlink(link, path, sizeof path - 1) < 0) abort();
    delay(strstr(path, "/stores/") ? &knobs->store_sync_ms : &knobs->log_sync_ms);
}

int fsync(int file) {
    delay_sync(file);
    return syscall(SYS_fsync, file);
}

int fdatasync(int file) {
    delay_sync(file);
    return syscall(SYS_fdatasync, file);
}

int clock_gettime(clockid_t clock, struct timespec *time) {
    ORIGINAL(clock_gettime);
    int result = original(clock, time);
    if (clock == CLOCK_REALTIME) time->tv_sec += knobs->clock_s;
    return result;
}

int accept4(int listener, struct sockaddr *remote, socklen_t *length, int flags) {
    struct sockaddr_in own;
    socklen_t size = sizeof own;
    if (getsockname(listener, (struct sockaddr *)&own, &size) == 0 && ntohs(own.sin_port) == HTTP_PORT)
        delay(&knobs->accept_ms);
    return syscall(SYS_accept4, listener, remote, length, flags);
}

/* It knows only the hosts of the cluster, and asks no server. */
int getaddrinfo(const char *name, const char *service, const struct addrinfo *hints, struct addrinfo **found) {
    ORIGINAL(getaddrinfo);
    unsigned char host;
    char address[INET_ADDRSTRLEN];
    delay(&knobs->lookup_ms);
    if (knobs->fails_lookups) return EAI_AGAIN;
    if (sscanf(name, "host-%hhu.test", &host) != 1) return EAI_NONAME;
    snprintf(address, sizeof address, "192.0.2.%u", host);
    return original(address, service, hints, found);
}

int pthread_create(pthread_t *thread, const pthread_attr_t *attributes, void *(*run)(void *), void *argument) {
    ORIGINAL(pthread_create);
    return knobs->fails_threads ? EAGAIN : original(thread, attributes, run, argument);
}
