#include "peer/moves.h"

#include "base/address.h"

const char *moves_find(const struct moves *moves, const char *address)
{
    for (uint32_t i = 0; i < moves->count; i++) {
        if (address_same(moves->items[i].known, address)) {
            return moves->items[i].now;
        }
    }
    return address;
}
