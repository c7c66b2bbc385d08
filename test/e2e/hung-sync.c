/* Preloaded into a member, this makes its syncs wait while the file $DRYDOCK_TEST_HANG exists. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/stat.h>

static int sync_later(const char *name, int descriptor) {
  struct stat status;
  while (stat(getenv("DRYDOCK_TEST_HANG"), &status) == 0) poll(NULL, 0, 20);
  return ((int (*)(int))dlsym(RTLD_NEXT, name))(descriptor);
}

int fsync(int descriptor) { return sync_later("fsync", descriptor); }
int fdatasync(int descriptor) { return sync_later("fdatasync", descriptor); }
