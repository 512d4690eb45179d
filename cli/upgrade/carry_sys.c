#include "cli/upgrade/carry_sys.h"

#include "cli/upgrade/accept_sys.h"
#include "cli/upgrade/dirs_sys.h"

enum status carry_files(const struct upgrade *upgrade, bool tells, struct err *err)
{
    struct carry carry = {.from = upgrade->old_data, .to = upgrade->new_data};
    enum status status;

    dirs_moves(upgrade, false, &carry.moves);
    status = carry_data(&carry, err);
    if (status == STATUS_OK && upgrade->new_config[0] != '\0') {
        carry.from = upgrade->old_config;
        carry.to = upgrade->new_config;
        carry.shared_with = dirs_config_is_shared(upgrade) ? upgrade->new_data : NULL;
        status = carry_config(&carry, err);
    }
    return status != STATUS_OK ? status : accept_configuration(upgrade, tells, err);
}

enum status carry_own_files(const struct upgrade *upgrade, struct err *err)
{
    return carry_over(upgrade->old_data, upgrade->old_config, upgrade->new_data, err);
}
