/**
 * What a container can observe about its environment, as a busybox script that prints `name<TAB>value` lines.
 */
export const observeScript = String.raw`
row() { printf '%s\t%s\n' "$1" "$(printf %s "$2" | tr '\n\t' '; ')"; }
try() { row "$1" "$( (eval "$2") 2>&1 | sed 's/.*: //')"; }

row identity "$(id -u) $(id -g) $(id -G)"
row umask "$(umask)"
row directory "$(pwd -P)"
row hostname "$(hostname)"
row descriptors "$(ls /proc/self/fd)"
row oom_score_adj "$(cat /proc/self/oom_score_adj)"
row 'session leader' "$([ "$(cut -d' ' -f6 /proc/$$/stat)" = $$ ] && echo yes)"
grep -E '^(Cap|NoNewPrivs|Seccomp:|SigIgn|SigBlk)' /proc/self/status | while read -r name value; do
  row "status $name" "$value"
done
tail -n +2 /proc/self/limits | while read -r line; do
  row "limit $(echo "$line" | cut -c5-25 | xargs)" "$(echo "$line" | cut -c26- | xargs)"
done
tr '\0' '\n' </proc/$$/environ | while IFS== read -r name value; do row "variable $name" "$value"; done
[ ! -e /volume/grep ] || row 'file capabilities' "$(/volume/grep CapPrm /proc/self/status 2>&1)"

for path in / /* /.[a-z]* /dev/* /dev/pts/ptmx /etc/* /var/* /volume/*; do
  [ -e "$path" ] || [ -L "$path" ] || continue
  row "file $path" "$(stat -c '%F %a %u:%g %t,%T' "$path") $(readlink "$path")"
done
for name in resolv.conf hostname; do row "content /etc/$name" "$(cat /etc/$name)"; done
for fd in 1 2; do try "reopen $fd" ": >/proc/$$/fd/$fd && echo ok"; done
for path in /new /tmp/new /dev/new /dev/shm/new /volume/new /read-only/new /etc/hostname /sys/fs/cgroup/new; do
  try "write $path" ": >>$path && echo ok"
done
rm -f /new /tmp/new /dev/new /dev/shm/new /volume/new 2>/dev/null

while read -r _ path type options _; do
  if [ -c "$path" ]; then type=$(stat -c 'device %t,%T' "$path") options=; fi
  row "mount $path" "$type $(echo "$options" | tr , '\n' | grep -xE 'r[ow]|nosuid|nodev|noexec|size=.*|gid=.*|.*mode=.*')"
done </proc/self/mounts
row 'interfaces in /sys' "$(ls /sys/class/net)"
row 'size of /dev/shm' "$(stat -f -c '%b %S' /dev/shm)"
for name in kernel/shm_rmid_forced net/ipv4/ip_local_port_range; do row "sysctl $name" "$(cat /proc/sys/$name)"; done

row 'cgroup file system' "$(stat -f -c %t /sys/fs/cgroup)"
row 'memory cgroup' "$(grep -E '^0::/$|:memory:' /proc/self/cgroup | head -n 1 | sed -E 's,/[0-9a-f]{32}[0-9a-f]*$,/ID,')"
for name in memory.max memory.swap.max cpu.max cpu.weight memory/memory.limit_in_bytes \
  memory/memory.memsw.limit_in_bytes cpu/cpu.shares cpu/cpu.cfs_quota_us; do
  [ ! -e /sys/fs/cgroup/$name ] || row "cgroup $name" "$(cat /sys/fs/cgroup/$name)"
done
`;

export function parseObservations(text: string): Record<string, string> {
  const rows = text.split('\n').filter((line) => line !== '');
  return Object.fromEntries(rows.map((row) => [row.split('\t')[0], row.split('\t')[1]?.trim()]));
}
