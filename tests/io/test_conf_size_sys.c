#include <string.h>
#include <sys/sysinfo.h>

#include "base/file_sys.h"
#include "conf/size_sys.h"
#include "tests/lib/test.h"

#define MB (UINT64_C(1) << 20)
#define GB (UINT64_C(1) << 30)

static char root[TEST_PATH_SIZE];

static void put(const char *name, const char *text)
{
    char path[TEST_PATH_SIZE];
    struct err err;

    test_path(path, root, name);
    *strrchr(path, '/') = '\0';
    test_ok(file_make_dirs(path, 0700, &err), &err);
    test_path(path, root, name);
    test_ok(file_replace(path, text, strlen(text), 0600, &err), &err);
}

static void begin(void)
{
    test_dir_make(root);
    put("proc/meminfo", "MemTotal:       16777216 kB\nMemFree:         1000 kB\n");
}

static void end(void)
{
    test_dir_remove(root);
}

AROUND_EACH_TEST(begin, end);

TEST_WITH(this_machine_has_a_size, NULL, NULL)
{
    struct sysinfo info;

    assert_int_equal(sysinfo(&info), 0);
    assert_in_range(size_own().memory_bytes, 64 * MB, (uint64_t)info.totalram * info.mem_unit);
    assert_in_range(size_own().processors, 1, (uint64_t)get_nprocs_conf());
}

TEST(machines_that_differ_by_a_few_pages_are_equal)
{
    put("proc/meminfo", "MemTotal:        8131884 kB\n");
    assert_int_equal(size_look(root).memory_bytes, 7936 * MB);
    put("proc/meminfo", "MemTotal:        8138452 kB\n");
    assert_int_equal(size_look(root).memory_bytes, 7936 * MB);
}

TEST(the_lowest_limit_of_a_group_and_those_above_it_counts)
{
    const uint64_t processors = size_look(root).processors;

    put("proc/self/cgroup", "0::/system.slice/pgbaton.service\n");
    put("sys/fs/cgroup/system.slice/pgbaton.service/memory.max", "max\n");
    put("sys/fs/cgroup/system.slice/pgbaton.service/cpu.max", "max 100000\n");
    assert_int_equal(size_look(root).memory_bytes, 16 * GB);
    assert_int_equal(size_look(root).processors, processors);
    put("sys/fs/cgroup/system.slice/memory.max", "4294967296\n");
    put("sys/fs/cgroup/system.slice/cpu.max", "50000 100000\n");
    assert_int_equal(size_look(root).memory_bytes, 4 * GB);
    assert_int_equal(size_look(root).processors, 1);
    put("sys/fs/cgroup/system.slice/pgbaton.service/memory.high", "2147483648\n");
    assert_int_equal(size_look(root).memory_bytes, 2 * GB);
}

TEST(a_container_has_its_limits_at_the_top)
{
    put("proc/self/cgroup", "0::/\n");
    put("sys/fs/cgroup/memory.max", "536870912\n");
    assert_int_equal(size_look(root).memory_bytes, 512 * MB);
}

TEST(version_1_of_the_groups_counts_too)
{
    const uint64_t processors = size_look(root).processors;

    put("proc/self/cgroup", "5:cpu,cpuacct:/docker/1f\n4:memory:/docker/1f\n0::/\n");
    put("sys/fs/cgroup/memory/memory.limit_in_bytes", "9223372036854771712\n");
    put("sys/fs/cgroup/cpu,cpuacct/cpu.cfs_quota_us", "-1\n");
    put("sys/fs/cgroup/cpu,cpuacct/cpu.cfs_period_us", "100000\n");
    assert_int_equal(size_look(root).memory_bytes, 16 * GB);
    assert_int_equal(size_look(root).processors, processors);
    put("sys/fs/cgroup/memory/memory.limit_in_bytes", "1073741824\n");
    put("sys/fs/cgroup/cpu,cpuacct/cpu.cfs_quota_us", "100000\n");
    assert_int_equal(size_look(root).memory_bytes, GB);
    assert_int_equal(size_look(root).processors, 1);
}
