import type { Platform } from '../../../platform/platform.ts';
import { loadDefaultProfile } from '../apparmor.ts';
import type { RuntimeFeatures } from '../features.ts';
import { readKernelFile, runScript } from '../isolation/host-access.ts';
import type { OciDriverOptions } from './oci-driver.ts';
import { compareRuntimeVersions } from './oci-versions.ts';

/** The first versions of Linux with mount_setattr(2), and with ID-mapped mounts of tmpfs, which holds Secrets. */
const recursiveReadOnlyKernel = '5.12';
const userNamespaceKernel = '6.3';

/** Detects the features of the level `oci`, and loads the default AppArmor profile. */
export async function prepareOciFeatures(
  platform: Platform,
  { base, programs, seccomp, toolPath }: Pick<OciDriverOptions, 'base' | 'programs' | 'seccomp' | 'toolPath'>,
): Promise<{ readonly features: RuntimeFeatures; readonly appArmorProblem: string | undefined }> {
  const { disk, processes } = platform;
  const kernel = (await readKernelFile(disk, '/proc/sys/kernel/osrelease')) ?? '';
  const hasKernel = (version: string): boolean => compareRuntimeVersions(kernel, version) >= 0;
  // ID-mapped mounts and AppArmor profiles need the machine's root.
  const { isInitial } = base.ids;
  const canMapUsers =
    isInitial &&
    hasKernel(userNamespaceKernel) &&
    seccomp?.perlCalls !== undefined &&
    Number(await readKernelFile(disk, '/proc/sys/user/max_user_namespaces')) > 0;
  const handlers: RuntimeFeatures['handlers'][number][] = [];
  for (const { name, path } of programs) {
    if (handlers.some((handler) => handler.name === name)) continue;
    const { stdout } = await runScript(processes, toolPath, 'timeout 10 "$1" features', path);
    const features = {
      recursiveReadOnlyMounts: hasKernel(recursiveReadOnlyKernel) && stdout.includes('"rro"'),
      userNamespaces: canMapUsers && stdout.includes('"user"'),
    };
    if (handlers.length === 0) handlers.push({ name: '', features });
    handlers.push({ name, features });
  }
  const appArmor = isInitial ? await loadDefaultProfile(platform, toolPath) : undefined;
  return {
    features: {
      handlers,
      supplementalGroupsPolicy: true,
      appArmor: appArmor?.isLoaded === true,
      seLinux: false,
    },
    appArmorProblem: appArmor?.problem,
  };
}
