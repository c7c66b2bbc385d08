import { accessSync, constants, readFileSync, statfsSync } from 'node:fs';
import { arch, cpus, release, totalmem, type } from 'node:os';

import { canonicalQuantity } from '../api/formats/quantity.ts';
import { fnv1a64 } from '../base/hash.ts';
import type { KubeletOptions } from '../kubelet/kubelet-options.ts';

/** The kubelet version that nodes report: the Kubernetes release whose behavior the kubelet implements. */
const kubeletVersion = 'v1.36.0+drydock';

/** The host's CPU architecture, as named in images and node status. */
export const architecture = arch() === 'x64' ? 'amd64' : arch();

/**
 * Returns the capacity and system information that the kubelet reports. `directory` is its data directory.
 */
export function describeMachine(
  directory: string,
  maxPods = 110,
): Pick<KubeletOptions, 'capacity' | 'nodeInfo'> {
  const { blocks, bsize } = statfsSync(directory);
  const inKi = (bytes: number): string => canonicalQuantity(`${Math.floor(bytes / 1024)}Ki`);
  return {
    capacity: {
      cpu: String(cpus().length),
      memory: inKi(totalmem()),
      'ephemeral-storage': inKi(blocks * bsize),
      pods: String(maxPods),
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

/** The world-writable tmpfs on Linux. */
const memoryRoot = '/dev/shm';

/**
 * Returns a tmpfs directory for the agent with the given data directory, so that its pods' Secrets never
 * reach a disk. Returns an empty object if the host has no writable tmpfs.
 */
export function memoryDirectoryFor(directory: string): { readonly memoryDirectory?: string } {
  try {
    accessSync(memoryRoot, constants.W_OK);
  } catch {
    return {};
  }
  return { memoryDirectory: `${memoryRoot}/drydock-${fnv1a64(directory).toString(16)}` };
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
