/** Compares the file of a local cluster with what the cluster already is. All functions throw UserError. */

import type { UserError } from '../../base/user-error.ts';
import { networkFlags } from '../../cluster/cluster-network.ts';
import { parseIpPrefix, prefixContains } from '../../linux/command-values.ts';
import { usageError } from '../options.ts';
import type { ClusterDefinition, FixedDefinition } from './cluster-definition.ts';
import { rangeDefaults, type SavedPlan } from './cluster-plan.ts';

/** Returns each address range of a cluster in namespaces, with its key in the file. */
export function rangesOf(fixed: FixedDefinition = {}): readonly (readonly [key: string, cidr: string])[] {
  return [
    ['host-cidr', fixed.hostCidr ?? rangeDefaults.hostCidr],
    ['server.service-cidr', fixed.serviceCidr ?? rangeDefaults.serviceCidr],
    ['server.cluster-cidr', fixed.clusterCidr ?? rangeDefaults.clusterCidr],
  ];
}

function fixedValuesOf(fixed: FixedDefinition = {}): readonly (readonly [key: string, value: unknown])[] {
  return [
    ...rangesOf(fixed),
    ...networkFlags.map(
      ({ key, flag, fallback }) => [`server.${flag.slice(2)}`, fixed.network?.[key] ?? fallback] as const,
    ),
  ];
}

/** `saved` is absent for a new cluster. */
export function checkDefinition(
  definition: ClusterDefinition,
  saved: SavedPlan | undefined,
  hasNamespaces: boolean,
): void {
  if (!hasNamespaces) rejectNamespaceKeys(definition);
  const ranges = rangesOf(definition);
  for (const [i, [key, cidr]] of ranges.entries()) {
    const other = ranges.slice(0, i).find(([, earlier]) => overlap(cidr, earlier));
    if (other !== undefined)
      throw usageError(`${definition.path}: ${key} ${cidr} overlaps ${other.join(' ')}: change one of them`);
  }
  if (saved === undefined) return;
  const wanted = new Map(fixedValuesOf(definition));
  for (const [key, value] of fixedValuesOf(saved.definition))
    if (wanted.get(key) !== value) throw cannotChange(definition, key, value);
}

export function overlap(...cidrs: readonly [string, string]): boolean {
  const [a, b] = cidrs.map(parseIpPrefix);
  return a !== undefined && b !== undefined && (prefixContains(a, b) || prefixContains(b, a));
}

export function cannotChange({ path }: ClusterDefinition, key: string, value: unknown): UserError {
  return usageError(
    `${path}: cannot change ${key}, which is ${String(value)} in the existing cluster: restore it, or create another cluster`,
  );
}

/** On the loopback, the hosts have the machine's own network and files. */
function rejectNamespaceKeys({
  path,
  hostCidr,
  serviceCidr,
  clusterCidr,
  mounts,
  machinePorts,
}: ClusterDefinition): void {
  const keys = {
    'host-cidr': hostCidr,
    'server.service-cidr': serviceCidr,
    'server.cluster-cidr': clusterCidr,
    mounts: mounts[0],
    'machine-ports': machinePorts[0],
  };
  const [key] = Object.entries(keys).find(([, value]) => value !== undefined) ?? [];
  if (key !== undefined)
    throw usageError(
      `${path}: ${key} needs user namespaces, but this cluster is in the loopback mode: remove it`,
    );
}
