#include "pgctl/format/systemd_jobs.h"
#include "tests/lib/test.h"

static bool brings_back(const char *jobs)
{
    return systemd_jobs_bring_back(jobs, "pgbaton.service");
}

TEST(test_a_restart_of_the_unit_or_a_reboot_brings_it_back)
{
    assert_true(brings_back("1234 pgbaton.service restart running\n"));
    assert_true(brings_back("  98 pgbaton.service stop  running\n 7 reboot.target start waiting"));
    assert_true(brings_back("\n7 kexec.target start waiting\n"));
    assert_true(brings_back("7 soft-reboot.target start waiting\n"));
}

TEST(test_no_other_job_does)
{
    assert_false(brings_back(""));
    assert_false(brings_back("No jobs running.\n"));
    assert_false(brings_back("98 pgbaton.service stop running\n7 poweroff.target start waiting\n"));
    assert_false(brings_back("98 old-pgbaton.service restart running\n"));
    assert_false(brings_back("7 reboot.target stop waiting\n"));
    assert_false(brings_back("98 pgbaton.service\nrestart\n"));
}
