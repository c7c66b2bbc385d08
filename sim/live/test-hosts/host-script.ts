import { privateDirectoriesScript, systemdScript } from './systemd-script.ts';

/**
 * The script for `bash -c` that implements a test host. `boot GROUP NAME DISK INIT` runs the host from power on
 * to power off. `run GROUP PID COMMAND...` runs a command on the host whose init process is PID. GROUP names its
 * cgroups, and DISK is the mount point of its disk. INIT is `bash` or `systemd`.
 *
 * The host exits when its standard input closes, so it is cleaned up even if its parent dies.
 */
export const hostScript = `
set -euo pipefail
verb=$1 group=$2
shift 2

# This machine's cgroup hierarchies, one per line: DIRECTORY TYPE OPTIONS.
trees=$(grep -oE '\\S+ cgroup2? \\S+' /proc/mounts)

case $verb in
boot)
  name=$1 disk=$2 init=$3
  # systemd does not read its standard input, so another process stops the host when that closes.
  if [ "$init" = systemd ]; then
    {
      # unshare ignores a signal to the parent's process group, so this process must survive it too.
      trap '' INT TERM HUP
      while read -r _; do :; done
      read -r _ _ _ parent _ </proc/self/stat
      [ "$parent" != $$ ] || kill -9 $$
    } <&0 >/dev/null 2>&1 &
  fi
  # The host sees its own cgroup as the root, so its cleanup cannot find the pods of other hosts.
  mkdir -p $(while read -r directory _; do echo "$directory/$group"; done <<<"$trees") "$disk"/{lib,log,units}
  while read -r directory _ options; do
    if [[ ,$options, == *,cpuset,* ]]; then
      for own in "$directory/\${group%/*}" "$directory/$group"; do
        for file in cpuset.cpus cpuset.mems; do echo "$(<"$own/../$file")" >"$own/$file"; done
      done
    fi
    # All hosts together get three times the default CPU weight. Much more would starve the tests beside them,
    # because the kernel's autogroups give a whole session the default weight.
    own="$directory/\${group%/*}"
    if [ -e "$own/cpu.shares" ]; then echo 3072 >"$own/cpu.shares"; elif [ -e "$own/cpu.weight" ]; then echo 300 >"$own/cpu.weight"; fi
    echo $$ >"$directory/$group/cgroup.procs"
  done <<<"$trees"
  exec unshare --cgroup --net --mount --uts --ipc --pid --fork --kill-child --mount-proc --propagation private \\
    bash -c "$BASH_EXECUTION_STRING" host init "$group" "$name" "$disk" "$init"
  ;;
run)
  pid=$1
  shift
  while read -r directory _; do
    # In cgroup v2, a cgroup whose controllers systemd has enabled for its children cannot have processes.
    [ -d "$directory/$group/init.scope" ] && own=$group/init.scope || own=$group
    echo $$ >"$directory/$own/cgroup.procs"
  done <<<"$trees"
  # A host without systemd shares /etc with this machine, so it keeps the records of its data directories on its disk.
  [ "$(</proc/"$pid"/comm)" != bash ] || export DRYDOCK_RECORD_DIR=/var/lib/host-records
  exec nsenter -t "$pid" -C -m -u -i -n -p -- "$@"
  ;;
esac

name=$1 disk=$2 init=$3
hostname "$name"
# The disk of another host can recover from a power cut only if no mount of it is left.
for image in "\${disk%/*}"/*.img; do [ "$image" = "$disk.img" ] || umount -n -l "\${image%.img}" 2>&- || :; done
if [ "$init" = systemd ]; then ${privateDirectoriesScript} fi
mount -t sysfs sysfs /sys
[[ $trees != */sys/fs/cgroup/* ]] || mount -t tmpfs -o mode=755 tmpfs /sys/fs/cgroup
while read -r directory type options; do
  [ -d "$directory" ] || mkdir "$directory"
  # In cgroup v1, the mount options other than the generic ones name the controllers.
  controllers=
  for option in \${options//,/ }; do
    case $option in rw | ro | relatime | no* | xattr | seclabel | release_agent=*) ;; *) controllers+=,$option ;; esac
  done
  if [ "$type" = cgroup ]; then mount -t cgroup -o "\${controllers#,}" cgroup "$directory"; else mount -t cgroup2 cgroup2 "$directory"; fi
done <<<"$trees"

# The identity of the machine and of this boot.
[ -e "$disk/machine-id" ] || tr -d - </proc/sys/kernel/random/uuid >"$disk/machine-id"
sync "$disk/machine-id"
echo "$(</proc/sys/kernel/random/uuid)" >"$disk/boot-id"
printf '127.0.0.1 localhost %s\\n' "$name" >"$disk/hosts"
while read -r own place; do
  if [ -e "$place" ]; then mount --bind "$disk/$own" "$place"; fi
done <<'PLACES'
boot-id /proc/sys/kernel/random/boot_id
machine-id /etc/machine-id
hosts /etc/hosts
units /etc/systemd/system
log /var/log
lib /var/lib
PLACES
# Released agents keep Secret volumes here, and remove those of pods that they do not know.
mount -t tmpfs -o mode=1777 tmpfs /dev/shm
# Pods that run on the machine itself would otherwise show in this host's mount table.
for pod in $(grep -oE '/run/drydock(/memory|(/pods|-user-namespaces)/[^/ ]+) ' /proc/mounts); do umount -n -l "$pod" 2>&- || :; done
mount -t tmpfs -o mode=755 tmpfs /run

if [ "$init" = systemd ]; then ${systemdScript} fi
echo ready
# As PID 1, bash reaps orphaned processes.
while read -r _; do :; done
`;
