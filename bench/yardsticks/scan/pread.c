// The minimum cost of a scan: opens the files named on standard input once, and reads all of them with pread in each
// round. Prints the median processor time of a round in microseconds.
#define _GNU_SOURCE
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

static double now(void) {
  struct timespec t;
  clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &t);
  return (double)t.tv_sec * 1e6 + (double)t.tv_nsec / 1e3;
}

static int ascending(const void* a, const void* b) {
  double x = *(const double*)a, y = *(const double*)b;
  return x < y ? -1 : x > y;
}

int main(int count, char** words) {
  enum { most = 20000, size = 1 << 16 };
  static int fds[most];
  static char line[4096], buffer[size];
  int files = 0;
  int rounds = count > 1 ? atoi(words[1]) : 5;
  while (files < most && fgets(line, sizeof line, stdin)) {
    line[strcspn(line, "\n")] = 0;
    int fd = open(line, O_RDONLY | O_CLOEXEC);
    if (fd >= 0) fds[files++] = fd;
  }
  double* took = calloc((size_t)rounds, sizeof *took);
  if (!took || files == 0) return 1;
  for (int round = 0; round < rounds; ++round) {
    double start = now();
    for (int i = 0; i < files; ++i) {
      off_t at = 0;
      for (ssize_t got; (got = pread(fds[i], buffer, size, at)) == size;) at += got;
    }
    took[round] = now() - start;
  }
  qsort(took, (size_t)rounds, sizeof *took, ascending);
  printf("%.1f %d\n", took[rounds / 2], files);
  return 0;
}
