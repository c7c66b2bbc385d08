import type { Processes } from '../../../platform/processes.ts';
import { runScript } from '../isolation/host-access.ts';

/** An entry of `linux.devices` in an OCI configuration. */
export interface HostDevice {
  readonly path: string;
  readonly type: string;
  readonly major: number;
  readonly minor: number;
  readonly fileMode: number;
  readonly uid: number;
  readonly gid: number;
}

const script = `find /dev -xdev \\( -type b -o -type c \\) ! -path /dev/console ! -path /dev/ptmx \\
  -exec stat -c '%A %t %T %a %u %g %n' {} +`;

/** Lists the devices that a privileged container gets. One that vanishes meanwhile is left out. */
export async function listHostDevices(
  processes: Processes,
  toolPath: string,
): Promise<readonly HostDevice[]> {
  const { stdout } = await runScript(processes, toolPath, script);
  return [...stdout.matchAll(/^([bc])\S+ (\w+) (\w+) (\d+) (\d+) (\d+) (.+)$/gm)].map(
    ([, type = '', major = '', minor = '', mode = '', uid, gid, path = '']) => ({
      path,
      type,
      major: Number.parseInt(major, 16),
      minor: Number.parseInt(minor, 16),
      fileMode: Number.parseInt(mode, 8),
      uid: Number(uid),
      gid: Number(gid),
    }),
  );
}
