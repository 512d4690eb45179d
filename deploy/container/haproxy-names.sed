# Makes the HAProxy of compose.yaml from conf/haproxy.cfg: the nodes have names, and their addresses
# change. A node that the name server does not know keeps its last address, and the health check
# decides. Two nodes may swap their addresses, so for a moment both may have the same one.
s/10\.0\.0\.([0-9]):/n\1:/
# The clients are outside the container. compose.yaml decides where the ports are published.
s/bind 127\.0\.0\.1:(5000|5001|7000)$/bind *:\1/
# The image chooses the user, and a container has no syslog.
/^ +(user|group) haproxy$/d
s|log /dev/log|log stdout format raw|
/^defaults/a\
    default-server resolvers containers init-addr libc,none resolve-prefer ipv4 resolve-opts allow-dup-ip
$a\
\
resolvers containers\
    parse-resolv-conf\
    timeout resolve 1s\
    hold nx 24d\
    hold other 24d\
    hold refused 24d\
    hold timeout 24d
