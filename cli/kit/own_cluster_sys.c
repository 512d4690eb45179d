#include "cli/kit/own_cluster_sys.h"

#include <unistd.h>

#include "conf/value.h"

bool own_cluster_caller_is_root(void)
{
    return geteuid() == 0;
}

enum status own_cluster_ask(
    struct ctl *ctl, const char *what, struct this_node *node, struct node **cluster,
    struct err *err)
{
    const struct conf *conf = &node->file.conf;
    char address[CONF_ADDRESS_TEXT_SIZE];
    char base[NODES_URL_SIZE];
    struct node *config = NULL;

    value_print_address(&conf->restapi.connect_address, address);
    if (conf->witness || conf->raft.data_dir == NULL || !this_node_runs(conf->raft.data_dir) ||
        !nodes_base(address, conf->restapi.certfile != NULL ? "https" : "http", "8008", base)) {
        return ERR(err, REFUSED, "run %s on a node that has PostgreSQL and a running daemon", what);
    }
    if (ctl_get_at(ctl, base, "/cluster", cluster, NULL, err) != STATUS_OK ||
        ctl_get_at(ctl, base, "/config", &config, NULL, err) != STATUS_OK) {
        return err->status;
    }
    this_node_apply(node, config);
    return STATUS_OK;
}
