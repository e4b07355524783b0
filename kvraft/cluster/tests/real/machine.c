// A faulty machine for one server, loaded with LD_PRELOAD: so the program under test is the one that users run.
//
//   MACHINE          a folder. While it has a file `full`, no file grows; while it has `slow`, a sync takes 0.3 s.
//                    `no-folder-sync` and `no-sync` make it a file system that rejects a folder's sync, or every sync.
//                    `synced` has the inode and the position of the journal's last sync: a loss of power keeps no more.
//   MACHINE_RATE     how fast its clocks run, in percent. Its time of day is off by as many hours.
//   MACHINE_PROXIES  "port:proxy port:proxy ..": where its connections go instead.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/futex.h>
#include <netinet/in.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define REAL(name) static __typeof__(name) *real; if (!real) real = dlsym(RTLD_NEXT, #name)

static int machine = -1, synced = -1;
static long rate = 100;

__attribute__((constructor)) static void begin(void) {
    machine = open(getenv("MACHINE"), O_RDONLY);
    synced = openat(machine, "synced", O_WRONLY | O_CREAT | O_TRUNC, 0600);
    rate = atol(getenv("MACHINE_RATE"));
}

static int is(const char *fault) { return faccessat(machine, fault, F_OK, 0) == 0; }

static struct timespec scaled(struct timespec time, long times, long by) {
    __int128 nanos = ((__int128)time.tv_sec * 1000000000 + time.tv_nsec) * times / by;
    return (struct timespec){nanos / 1000000000, nanos % 1000000000};
}

int clock_gettime(clockid_t clock, struct timespec *time) {
    REAL(clock_gettime);
    int result = real(clock, time);
    if (clock == CLOCK_MONOTONIC) *time = scaled(*time, rate, 100);
    if (clock == CLOCK_REALTIME) time->tv_sec += (rate - 100) * 3600;
    return result;
}

// Rust's locks and channels wait with futex(2), for a time or until a moment of that clock.
long syscall(long number, ...) {
    REAL(syscall);
    long a[6];
    struct timespec time;
    va_list list;
    va_start(list, number);
    for (int at = 0; at < 6; at++) a[at] = va_arg(list, long);
    va_end(list);
    int command = a[1] & FUTEX_CMD_MASK;
    if (number == SYS_futex && (command == FUTEX_WAIT || command == FUTEX_WAIT_BITSET) && a[3]) {
        time = scaled(*(struct timespec *)a[3], 100, rate);
        a[3] = (long)&time;
    }
    return real(number, a[0], a[1], a[2], a[3], a[4], a[5]);
}

// A part of the bytes still fits, as on a real disk.
ssize_t write(int file, const void *bytes, size_t count) {
    REAL(write);
    if (file <= 2 || !is("full")) return real(file, bytes, count);
    if (count > 32) return real(file, bytes, count / 2);
    errno = ENOSPC;
    return -1;
}

int fsync(int file) {
    REAL(fsync);
    struct stat own;
    if (is("no-sync")) return errno = ENOTSUP, -1;
    if (is("no-folder-sync") && fstat(file, &own) == 0 && S_ISDIR(own.st_mode)) return errno = EINVAL, -1;
    return real(file);
}

int fdatasync(int file) {
    REAL(fdatasync);
    if (is("no-sync")) return errno = ENOTSUP, -1;
    if (is("slow")) usleep(300000);
    int result = real(file);
    struct stat own, journal;
    if (fstat(file, &own) == 0 && fstatat(machine, "data/journal", &journal, 0) == 0 && own.st_ino == journal.st_ino) {
        char line[64];
        int length = snprintf(line, sizeof line, "%20lu %20ld", own.st_ino, lseek(file, 0, SEEK_CUR));
        if (pwrite(synced, line, length, 0) != length) abort();
    }
    return result;
}

int connect(int socket, const struct sockaddr *address, socklen_t length) {
    REAL(connect);
    if (address->sa_family != AF_INET) return real(socket, address, length);
    struct sockaddr_in to = *(const struct sockaddr_in *)address;
    int asked = ntohs(to.sin_port), port, proxy, read;
    for (const char *rest = getenv("MACHINE_PROXIES"); sscanf(rest, "%d:%d%n", &port, &proxy, &read) == 2; rest += read) {
        if (port == asked) to.sin_port = htons(proxy);
    }
    return real(socket, (struct sockaddr *)&to, length);
}
