#include <errno.h>

#include "base/ip_sys.h"
#include "daemon/vip/syn_queue_sys.h"
#include "daemon/vip/syn_rules_sys.h"
#include "tests/lib/test.h"

/* A request that outgrew its buffer would end the daemon. Without a socket it is only built. */
TEST(test_the_rules_for_the_most_and_longest_addresses_fit_one_request)
{
    struct ip addresses[SYN_QUEUE_ADDRESSES_MAX];

    for (uint32_t i = 0; i < SYN_QUEUE_ADDRESSES_MAX; i++) {
        assert_true(ip_parse("fd00::50", &addresses[i]));
    }
    assert_int_equal(syn_rules_create(-1, UINT16_MAX, addresses, SYN_QUEUE_ADDRESSES_MAX), EBADF);
    assert_int_equal(
        syn_rules_bypass_nat(-1, UINT16_MAX, addresses, SYN_QUEUE_ADDRESSES_MAX), EBADF);
}
