import { withVariables } from '../../base/shell.ts';
import { embedFile } from '../../embed/embed-file.ts';
import { unloadDefaultProfile } from '../../kubelet/runtime/apparmor.ts';
import { cgroupRoot } from '../../kubelet/runtime/isolation/cgroups.ts';
import { runTool } from '../../kubelet/volumes/host-tools.ts';
import { searchPath } from '../../linux/network-commands.ts';
import type { Platform } from '../../platform/platform.ts';

/** A tree that still has a process belongs to another agent or kubelet, and stays. */
const removeCgroupsScript = withVariables({ cgroupRoot }, embedFile(import.meta, 'remove-cgroups.sh'));

/** Removes the cgroups and the AppArmor profile that all pods of a host share, unless they are still in use. */
export async function removeSharedKernelState(platform: Platform): Promise<void> {
  if (process.getuid?.() !== 0) return;
  const problem = await runTool(platform, ['sh', '-c', removeCgroupsScript]);
  if (problem !== undefined) platform.logger.warn('failed to remove the cgroup kubepods', { problem });
  await unloadDefaultProfile(platform, searchPath);
}
