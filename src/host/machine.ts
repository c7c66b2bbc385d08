import { readFileSync, statfsSync } from 'node:fs';
import { arch, cpus, release, totalmem, type } from 'node:os';

import { canonicalQuantity, formatQuantity, mustParseQuantity } from '../api/formats/quantity.ts';
import type { KubeletOptions } from '../kubelet/kubelet-options.ts';
import type { Reserved } from '../kubelet/node/allocatable.ts';
import { readHostMemory } from './host-cgroup.ts';

/** The kubelet version that nodes report: the Kubernetes release whose behavior the kubelet implements. */
const kubeletVersion = 'v1.36.0+drydock';

/** The host's CPU architecture, as named in images and node status. */
export const architecture = arch() === 'x64' ? 'amd64' : arch();

/**
 * Returns the capacity and system information that the kubelet reports. `directory` is its data directory.
 * `declared` replaces what the machine has, resource by resource.
 */
export function describeMachine(
  directory: string,
  maxPods = 110,
  declared: Readonly<Record<string, string>> = {},
): Pick<KubeletOptions, 'capacity' | 'nodeInfo'> {
  const { blocks, bsize } = statfsSync(directory);
  const inKi = (bytes: number): string => canonicalQuantity(`${Math.floor(bytes / 1024)}Ki`);
  return {
    capacity: {
      cpu: String(cpus().length),
      memory: inKi(hostMemoryBytes()),
      'ephemeral-storage': inKi(blocks * bsize),
      pods: String(maxPods),
      ...Object.fromEntries(
        Object.entries(declared).map(([name, amount]) => [name, canonicalQuantity(amount)]),
      ),
    },
    nodeInfo: {
      operatingSystem: type().toLowerCase(),
      architecture,
      kernelVersion: release(),
      osImage: osImage(),
      machineID: readFirstLines('/etc/machine-id'),
      systemUUID: '',
      bootID: readFirstLines('/proc/sys/kernel/random/boot_id'),
      kubeletVersion,
      kubeProxyVersion: '',
    },
  };
}

/** Returns the memory of the machine, or the limit of the host's cgroup if that is lower. */
export function hostMemoryBytes(): number {
  return Math.min(totalmem(), readHostMemory()?.max ?? Infinity);
}

/** Adds the host's huge pages to the reserved memory, because the kernel never uses them for ordinary pages. */
export function withHugePages(
  reserved: Reserved,
  meminfo = readFirstLines('/proc/meminfo', Number.POSITIVE_INFINITY),
): Reserved {
  const pages = mustParseQuantity(`${/^Hugetlb:\s+(\d+) kB/m.exec(meminfo)?.[1] ?? 0}Ki`);
  if (pages.nanos === 0n) return reserved;
  const nanos = pages.nanos + mustParseQuantity(reserved.memory ?? '0').nanos;
  return { ...reserved, memory: formatQuantity({ nanos, format: pages.format }) };
}

function osImage(): string {
  const pretty = /^PRETTY_NAME="?([^"\n]*)"?$/m.exec(
    readFirstLines('/etc/os-release', Number.POSITIVE_INFINITY),
  );
  return pretty?.[1] ?? type();
}

/**
 * Returns the first `lines` lines of a file, or '' if it cannot be read. Not every system has these files.
 */
function readFirstLines(path: string, lines = 1): string {
  try {
    return readFileSync(path, 'utf8').split('\n').slice(0, lines).join('\n');
  } catch {
    return '';
  }
}
