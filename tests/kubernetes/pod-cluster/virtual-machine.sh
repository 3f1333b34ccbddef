#!/bin/busybox sh
# PID 1 of a worker in a virtual machine. The kernel passes ADDRESS, GATEWAY and FOLDER from its command line.
set -eu
export PATH=/usr/sbin:/usr/bin:/sbin:/bin
/bin/busybox mkdir -p /dev /proc /run /sbin /sys /var/log
/bin/busybox --install -s /sbin
mount -t proc proc /proc
mount -t sysfs sysfs /sys
mount -t cgroup2 cgroup2 /sys/fs/cgroup
mount -t devtmpfs devtmpfs /dev
mount -t tmpfs tmpfs /run
mount --make-rshared /
ln -s /run /var/run
echo "root:x:0:0::/:/sbin/sh" >/etc/passwd
echo "127.0.0.1 localhost" >/etc/hosts

modprobe -a virtio_pci virtio_net overlay br_netfilter
ip link set lo up
ip address add "$ADDRESS/24" dev eth0
ip link set eth0 up
ip route add default via "$GATEWAY"
echo 1 >/proc/sys/net/ipv4/ip_forward
# The sandbox looks for unrouted Pod addresses on its bridge.
echo 1 >/proc/sys/net/ipv4/conf/eth0/proxy_arp
echo 0 >/proc/sys/net/ipv4/neigh/eth0/proxy_delay

cd "$FOLDER"
sh daemons.sh
tail -q -n +1 -F logs/containerd.log logs/kubelet.log logs/kube-proxy.log &
exec catatonit -P
