import { unloadDefaultProfile } from '../../kubelet/runtime/apparmor.ts';
import { cgroupRoot } from '../../kubelet/runtime/isolation/cgroups.ts';
import { runTool } from '../../kubelet/volumes/host-tools.ts';
import { searchPath } from '../../linux/network-commands.ts';
import type { Platform } from '../../platform/platform.ts';

/** A tree that still has a process belongs to another agent or kubelet, and stays. */
const removeCgroupsScript = `set -e
if [ -e ${cgroupRoot}/cgroup.controllers ]; then set -- ${cgroupRoot}; else set -- ${cgroupRoot}/*; fi
for name in kubepods kubepods.slice; do
  for root; do
    [ ! -d "$root/$name" ] || [ -z "$(find "$root/$name" -name cgroup.procs -exec cat {} +)" ] || continue 2
  done
  if [ $name = kubepods.slice ] && systemctl -q is-active $name 2>/dev/null; then systemctl stop $name; fi
  for root; do [ ! -d "$root/$name" ] || find "$root/$name" -depth -type d -delete; done
done`;

/** Removes the cgroups and the AppArmor profile that all pods of a host share, unless they are still in use. */
export async function removeSharedKernelState(platform: Platform): Promise<void> {
  if (process.getuid?.() !== 0) return;
  const problem = await runTool(platform, ['sh', '-c', removeCgroupsScript]);
  if (problem !== undefined) platform.logger.warn('failed to remove the cgroup kubepods', { problem });
  await unloadDefaultProfile(platform, searchPath);
}
