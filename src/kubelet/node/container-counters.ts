import type { Disk } from '../../platform/disk.ts';
import { DiskError } from '../../platform/errors.ts';
import type { Cgroups } from '../runtime/isolation/cgroups.ts';
import { readKernelFile } from '../runtime/isolation/host-access.ts';
import { parseBlkio, parseIoStat, type DiskIo } from './io-counters.ts';

export interface ContainerCounters {
  readonly pids: readonly string[];
  /** The devices are named `MAJOR:MINOR`. */
  readonly disks: readonly DiskIo[];
  readonly oomKills: number;
}

/** Finds a container's cgroup below that of its pod, and reads it. Returns undefined if it does not exist. */
export async function readContainerCounters(
  disk: Disk,
  cgroups: Cgroups,
  podPath: string,
  id: string,
): Promise<ContainerCounters | undefined> {
  const [directory] = cgroups.directories(podPath);
  if (directory === undefined) return undefined;
  const entries = await disk.list(directory).catch((error: unknown): readonly string[] => {
    if (error instanceof DiskError) return [];
    throw error;
  });
  const names = [id, `cri-containerd-${id}.scope`, `crio-${id}`, `crio-${id}.scope`];
  const name = names.find((each) => entries.includes(each));
  if (name === undefined) return undefined;
  const path = `${podPath}/${name}`;
  const read = async (file: string): Promise<string> => (await cgroups.read(path, file)) ?? '';
  return {
    pids: await readPids(disk, `${directory}/${name}`),
    disks: cgroups.isUnified
      ? parseIoStat(await read('io.stat'))
      : parseBlkio(
          await read('blkio.throttle.io_serviced_recursive'),
          await read('blkio.throttle.io_service_bytes_recursive'),
        ),
    oomKills: await cgroups.countOomKills(path),
  };
}

async function readPids(disk: Disk, directory: string): Promise<readonly string[]> {
  // crun, systemd in a container, and Docker in a container each move the processes into a child.
  for (const child of ['', '/container', '/init.scope', '/init']) {
    const pids = (await readKernelFile(disk, `${directory}${child}/cgroup.procs`))?.match(/\d+/g) ?? [];
    if (pids.length > 0) return pids;
  }
  return [];
}
