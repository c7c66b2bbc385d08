import { parseQuantity } from '../../../src/api/formats/quantity.ts';
import { nodes } from '../../../src/api/kinds/nodes.ts';
import { validateObject } from '../../../src/api/manifests/manifest-check.ts';
import type { Node, Taint } from '../../../src/api/types/node.ts';
import { hostname } from '../../../src/scheduler/plugins/spread-counts.ts';
import { listedAmounts } from '../../../src/scheduler/state/amounts.ts';
import { actualKey } from '../usage/node-loads.ts';
import { usageError, type Options } from './options.ts';

export const nodeSettings = ['labels', 'taints', 'reserved', 'resources', 'overcommit'];

/** Returns a function that gives a generated node the labels of a kubelet, and the settings in `options`. */
export function parseNodeSettings(options: Options, instanceType: string): (node: Node) => Node {
  const labels = parsePairs(options, 'labels', 'disk=ssd:team=web', () => true);
  const resources = parsePairs(options, 'resources', 'pods=110:ephemeral-storage=100Gi', (_, value) =>
    isAmount(value),
  );
  const reserved = listedAmounts(
    parsePairs(
      options,
      'reserved',
      'cpu=500m:memory=1Gi',
      (key, value) => /^(cpu|memory)$/.test(key) && isAmount(value),
    ),
  );
  const { cpu = 1, memory = 1 } = parsePairs(
    options,
    'overcommit',
    'cpu=2:memory=1.2, from 1 to 100',
    (key, value) => /^(cpu|memory)$/.test(key) && Number(value) >= 1 && Number(value) <= 100,
  );
  const taints = options.list('taints').flatMap((text, i, all) => {
    const [key, value] = text.split(/=(.*)/);
    return i % 2 === 0 ? ({ key, ...(value && { value }), effect: all[i + 1] } as Taint) : [];
  });
  if (options.has('labels') || options.has('taints')) {
    const sample = {
      apiVersion: 'v1',
      kind: 'Node',
      metadata: { name: instanceType, labels },
      spec: { taints },
    };
    const error = validateObject(sample, nodes);
    if (error !== undefined) throw usageError(`invalid --cluster: ${error.message}`);
  }
  return ({ metadata, status, ...node }) => {
    const allocatable = { ...status?.allocatable, ...resources };
    if (options.has('reserved')) {
      const { milliCpu, memoryBytes } = listedAmounts(allocatable);
      if (reserved.milliCpu > milliCpu || reserved.memoryBytes > memoryBytes)
        throw options.invalid('reserved', `at most the resources of ${instanceType}`);
      allocatable['cpu'] = `${milliCpu - reserved.milliCpu}m`;
      allocatable['memory'] = `${memoryBytes - reserved.memoryBytes}`;
    }
    const annotations = options.has('overcommit') && {
      [actualKey]: `${allocatable['cpu']} ${allocatable['memory']}`,
    };
    if (annotations) {
      const { milliCpu, memoryBytes } = listedAmounts(allocatable);
      allocatable['cpu'] = `${Math.round(milliCpu * Number(cpu))}m`;
      allocatable['memory'] = `${Math.round(memoryBytes * Number(memory))}`;
    }
    const wellKnown = {
      [hostname]: metadata.name,
      'kubernetes.io/os': 'linux',
      'kubernetes.io/arch': 'amd64',
      'node.kubernetes.io/instance-type': instanceType,
    };
    return {
      ...node,
      metadata: {
        ...metadata,
        ...(annotations && { annotations }),
        labels: { ...wellKnown, ...metadata.labels, ...labels },
      },
      spec: taints.length === 0 ? {} : { taints },
      status: { allocatable },
    };
  };
}

function isAmount(text: string): boolean {
  return parseQuantity(text).ok && !text.startsWith('-');
}

function parsePairs(
  options: Options,
  name: string,
  example: string,
  isValid: (key: string, value: string) => boolean,
): Record<string, string> {
  const pairs = options.list(name).map((text) => {
    const [key, value] = text.split(/=(.*)/);
    if (key && value !== undefined && isValid(key, value)) return [key, value] as const;
    throw options.invalid(name, `pairs separated by colons, such as ${example}`);
  });
  return Object.fromEntries(pairs);
}

export function renamed(node: Node, name: string): Node {
  const labels = { ...node.metadata.labels, [hostname]: name };
  return { ...node, metadata: { ...node.metadata, name, uid: name, labels } };
}
