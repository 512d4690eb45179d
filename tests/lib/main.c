/* The linker takes this file from the library only for a test program that has no main(). */
#include "tests/lib/runner.h"

int main(void)
{
    return test_run_all();
}
