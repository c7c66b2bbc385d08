set -e
if [ -e $cgroupRoot/cgroup.controllers ]; then set -- $cgroupRoot; else set -- $cgroupRoot/*; fi
for name in kubepods kubepods.slice; do
  for root; do
    [ ! -d "$root/$name" ] || [ -z "$(find "$root/$name" -name cgroup.procs -exec cat {} +)" ] || continue 2
  done
  if [ $name = kubepods.slice ] && systemctl -q is-active $name 2>/dev/null; then systemctl stop $name; fi
  for root; do [ ! -d "$root/$name" ] || find "$root/$name" -depth -type d -delete; done
done
