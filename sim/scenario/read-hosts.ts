/** Reads `cluster.servers` and `cluster.agents`, each of which is a number or a list of groups. */

import { parseQuantity } from '../../src/api/formats/quantity.ts';
import { labelValueProblems, qualifiedNameProblems } from '../../src/api/validation/names.ts';
import {
  either,
  labelsSchema,
  objectSchema,
  type Schema,
  type Report,
  type ValuesOf,
} from '../cluster/input/schema.ts';
import { zoneLabel, type NodeTemplate } from '../cluster/node-groups.ts';

export interface RawServerGroup {
  /** Defaults to 1. */
  readonly count?: number;
  readonly zone?: string;
}

export interface RawNodeGroup extends RawServerGroup, ValuesOf<typeof nodeGroupKeys> {
  readonly joined?: boolean;
}

const serversMax = 9;
export const agentsMax = 1000;

/** `total` describes the short form, which is the number of hosts. */
function groupsSchema(minimum: number, maximum: number, properties: Schema, total?: Schema): Schema {
  const count = { type: 'integer', minimum, maximum };
  const group = objectSchema({ count, zone: { type: 'string', minLength: 1 }, ...properties });
  return either({ type: 'array' }, { type: 'array', items: group, minItems: minimum }, total ?? count);
}

export const serversSchema = groupsSchema(1, serversMax, {});

/** The keys that describe the nodes of a group or a pool. */
export const nodeGroupKeys = {
  labels: labelsSchema,
  taints: {
    type: 'array',
    items: objectSchema(
      {
        key: { type: 'string' },
        value: { type: 'string' },
        effect: { enum: ['NoSchedule', 'PreferNoSchedule', 'NoExecute'] },
      },
      ['key', 'effect'],
    ),
  },
  capacity: {
    type: 'object',
    additionalProperties: { type: ['string', 'number'], description: 'a quantity such as 2, 500m or 4Gi' },
  },
} as const;

const agentGroupKeys = { joined: { type: 'boolean' }, ...nodeGroupKeys };
export const agentsSchema = groupsSchema(0, agentsMax, agentGroupKeys);

/** Returns the schemas of `servers` and `agents` for a kind of cluster that allows fewer hosts. */
export function hostSchemasOf(
  serverCounts: readonly number[],
  agentCountMax: number,
): Readonly<Record<string, Schema>> {
  return {
    servers: groupsSchema(1, Math.max(...serverCounts), {}, { enum: serverCounts }),
    agents: groupsSchema(0, agentCountMax, agentGroupKeys, {
      type: 'integer',
      minimum: 1,
      maximum: agentCountMax,
    }),
  };
}

/** Returns the zone of each server, in order. */
export function readServerZones(
  servers: number | readonly RawServerGroup[],
  report: Report,
  key = 'servers',
): readonly (string | undefined)[] {
  return expand(servers, key, serversMax, report).map(({ zone }) => zone);
}

/** Returns the template of each agent, in order. */
export function readNodeGroups(
  agents: number | readonly RawNodeGroup[],
  report: Report,
): readonly NodeTemplate[] {
  for (const [i, group] of (typeof agents === 'number' ? [] : agents).entries()) {
    for (const problem of problemsOf(group)) report(['cluster', 'agents', i], ` ${problem}`);
  }
  return expand(agents, 'agents', agentsMax, report).map(templateOf);
}

export function templateOf({
  zone,
  labels = {},
  taints = [],
  capacity = {},
  joined,
}: RawNodeGroup): NodeTemplate {
  return {
    ...(joined === false && { joined }),
    labels: zone === undefined ? labels : { ...labels, [zoneLabel]: zone },
    taints,
    capacity: Object.fromEntries(Object.entries(capacity).map(([name, amount]) => [name, String(amount)])),
  };
}

/** Returns the group of each host. */
function expand(
  hosts: number | readonly RawNodeGroup[],
  key: string,
  max: number,
  report: Report,
): readonly RawNodeGroup[] {
  const groups = typeof hosts === 'number' ? [{ count: hosts }] : hosts;
  const total = groups.reduce((sum, { count = 1 }) => sum + count, 0);
  if (total <= max) return groups.flatMap((group) => Array.from({ length: group.count ?? 1 }, () => group));
  report(['cluster', key], ` has ${total} hosts; use at most ${max}`);
  return Array.from({ length: max }, () => ({}));
}

export function* problemsOf({
  zone,
  labels = {},
  taints = [],
  capacity = {},
}: RawNodeGroup): Iterable<string> {
  if (zone !== undefined && zone !== (labels[zoneLabel] ?? zone)) {
    yield `has zone ${zone}, but the label ${zoneLabel} is ${labels[zoneLabel]}; remove one`;
  }
  const pairs = [
    ...(zone === undefined ? [] : [['label', zoneLabel, zone] as const]),
    ...Object.entries(labels).map(([key, value]) => ['label', key, value] as const),
    ...taints.map(({ key, value = '' }) => ['taint', key, value] as const),
  ];
  for (const [what, key, value] of pairs) {
    if (qualifiedNameProblems(key).length + labelValueProblems(value).length === 0) continue;
    yield `has the invalid ${what} ${key}=${value}; use at most 63 letters, digits, dashes, dots and underscores, and an optional DNS prefix in the key`;
  }
  if (new Set(taints.map(({ key, effect }) => `${key}:${effect}`)).size < taints.length) {
    yield 'has two taints with the same key and effect; remove one';
  }
  for (const [name, amount] of Object.entries(capacity)) {
    if (!/^(cpu|memory|pods|ephemeral-storage|hugepages-.+|.+\/.+)$/.test(name)) {
      yield `has the unknown resource ${name}; use cpu, memory, pods, ephemeral-storage or a name such as example.com/gpu`;
    }
    const quantity = parseQuantity(String(amount));
    if (!quantity.ok || quantity.value.nanos < 0n) {
      yield `has the invalid capacity ${name}: ${amount}; use a quantity such as 2, 500m or 4Gi`;
    }
  }
}
