mkdir /run/dev /run/units
mount -t tmpfs -o mode=755 tmpfs /run/dev
cp -a /dev/null /dev/zero /dev/full /dev/random /dev/urandom /dev/tty /run/dev
mkdir /run/dev/pts /run/dev/shm
mount -t devpts -o newinstance,ptmxmode=0666 devpts /run/dev/pts
mount -t tmpfs -o mode=1777 tmpfs /run/dev/shm
ln -s pts/ptmx /run/dev/ptmx
ln -s /proc/self/fd /run/dev/fd
mount --move /run/dev /dev

mount --rbind /proc/sys /proc/sys
mount --bind /proc/sys/net /proc/sys/net
for place in /proc/sys /sys; do mount -o remount,bind,ro "$place"; done
# Otherwise systemd would create the cgroup v1 hierarchies that this machine lacks.
[ -e /sys/fs/cgroup/cgroup.controllers ] || mount -o remount,bind,ro /sys/fs/cgroup

unit() { printf '[Unit]\nDefaultDependencies=no\n%b\n' "$2" >"/run/units/$1"; }
for target in sysinit shutdown network-online; do unit "$target.target" ''; done
unit basic.target 'Wants=systemd-journald.service\nAfter=systemd-journald.service'
unit multi-user.target 'Requires=basic.target\nAfter=basic.target\nAllowIsolate=yes'
unit systemd-journald.socket '[Socket]\nListenDatagram=/run/systemd/journal/socket\nListenStream=/run/systemd/journal/stdout\nPassCredentials=yes'
unit systemd-journald.service 'Requires=systemd-journald.socket\nAfter=systemd-journald.socket\n[Service]\nType=notify\nExecStart=/lib/systemd/systemd-journald\nStandardOutput=null'
# With cgroup v2, all commands on the host run in init.scope. By default, an OOM kill of one would stop the others.
mkdir /run/units/init.scope.d
printf '[Scope]\nOOMPolicy=continue\n' >/run/units/init.scope.d/oom.conf

echo ready
# Enabled units expect the network, which is connected after the line above.
until [ -n "$(ip -o -4 address show up scope global)" ]; do sleep 0.02; done
exec env -i container=drydock-test-host SYSTEMD_UNIT_PATH=/etc/systemd/system:/run/systemd/system:/run/units \
  SYSTEMD_GENERATOR_PATH=/run/none SYSTEMD_ENVIRONMENT_GENERATOR_PATH=/run/none \
  /lib/systemd/systemd --system --unit=multi-user.target --log-target=journal
