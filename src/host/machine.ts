import { accessSync, constants, readFileSync, statfsSync } from 'node:fs';
import { arch, cpus, release, totalmem, type } from 'node:os';

import { canonicalQuantity } from '../api/formats/quantity.ts';
import { fnv1a64 } from '../base/hash.ts';
import type { KubeletOptions } from '../kubelet/kubelet-options.ts';

/** The Kubernetes version whose kubelet behaviour this is, as a node tells it. */
const kubeletVersion = 'v1.36.0+drydock';

/** The machine's, as images and nodes name it. */
export const architecture = arch() === 'x64' ? 'amd64' : arch();

/** What a kubelet with its data in `directory` tells of the machine it runs on. */
export function describeMachine(directory: string): Pick<KubeletOptions, 'capacity' | 'nodeInfo'> {
  const { blocks, bsize } = statfsSync(directory);
  const inKi = (bytes: number): string => canonicalQuantity(`${Math.floor(bytes / 1024)}Ki`);
  return {
    capacity: {
      cpu: String(cpus().length),
      memory: inKi(totalmem()),
      'ephemeral-storage': inKi(blocks * bsize),
      pods: '110',
    },
    nodeInfo: {
      operatingSystem: type().toLowerCase(),
      architecture,
      kernelVersion: release(),
      osImage: osImage(),
      machineID: firstLine('/etc/machine-id'),
      systemUUID: '',
      bootID: firstLine('/proc/sys/kernel/random/boot_id'),
      kubeletVersion,
      kubeProxyVersion: '',
    },
  };
}

/** Where Linux keeps files in memory, for everybody. */
const memoryRoot = '/dev/shm';

/** A folder in memory for the agent whose data is in `directory`: secrets of its pods never reach a disk. Nothing where there is none. */
export function memoryDirectoryFor(directory: string): { readonly memoryDirectory?: string } {
  try {
    accessSync(memoryRoot, constants.W_OK);
  } catch {
    return {};
  }
  return { memoryDirectory: `${memoryRoot}/drydock-${fnv1a64(directory).toString(16)}` };
}

function osImage(): string {
  const pretty = /^PRETTY_NAME="?([^"\n]*)"?$/m.exec(firstLine('/etc/os-release', Number.POSITIVE_INFINITY));
  return pretty?.[1] ?? type();
}

/** The beginning of a file, or '' where there is none (not every system has it). */
function firstLine(path: string, lines = 1): string {
  try {
    return readFileSync(path, 'utf8').split('\n').slice(0, lines).join('\n');
  } catch {
    return '';
  }
}
