// The linker binds a symbol to its newest version on the build machine, and the executable then
// does not start on an older system. The static Swift runtime calls three functions whose newest
// version is above the baseline in tools/packaging/symbol-versions. These definitions take their
// place, and call the version that the running system has.
#define _GNU_SOURCE
#include <dlfcn.h>

#pragma GCC visibility push(hidden)

// The system's definition of a function. The three are called too rarely to cache it.
#define SYSTEM(name) ((__typeof__(&name))dlsym(RTLD_NEXT, #name))

double hypot(double x, double y) { return SYSTEM(hypot)(x, y); }

float hypotf(float x, float y) { return SYSTEM(hypotf)(x, y); }

// std::condition_variable::wait(std::unique_lock<std::mutex> &)
void _ZNSt18condition_variable4waitERSt11unique_lockISt5mutexE(void *condition, void *lock) {
  SYSTEM(_ZNSt18condition_variable4waitERSt11unique_lockISt5mutexE)(condition, lock);
}

#pragma GCC visibility pop
