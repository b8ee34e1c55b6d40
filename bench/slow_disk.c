/* For LD_PRELOAD: makes each sync take at least 30 ms, and appends its thread and file to $SYNC_LOG.
 * strace could do that too, but would also slow the start of each thread. */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

enum { SYNC_NS = 30000000, SECOND_NS = 1000000000 };

static void record(int file) {
    const char *log_path = getenv("SYNC_LOG");
    if (!log_path) return;

    char link[32], thread[16] = "", path[PATH_MAX] = "";
    snprintf(link, sizeof link, "/proc/self/fd/%d", file);
    if (readlink(link, path, sizeof path - 1) < 0) abort();
    prctl(PR_GET_NAME, thread);

    int log = open(log_path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    if (dprintf(log, "%s %s\n", thread, path) < 0) abort();
    close(log);
}

static int slowly(long call, int file) {
    struct timespec end;
    clock_gettime(CLOCK_MONOTONIC, &end);
    end.tv_sec += (end.tv_nsec + SYNC_NS) / SECOND_NS;
    end.tv_nsec = (end.tv_nsec + SYNC_NS) % SECOND_NS;

    record(file);
    int result = syscall(call, file);
    while (clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &end, NULL) == EINTR) {}
    return result;
}

int fsync(int file) { return slowly(SYS_fsync, file); }
int fdatasync(int file) { return slowly(SYS_fdatasync, file); }
