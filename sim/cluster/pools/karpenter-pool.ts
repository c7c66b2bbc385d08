/**
 * Reads a NodePool of Karpenter as the settings of one pool.
 *
 * Invariant: a field of its spec is simulated, or irrelevant, or returned as unread. So is a value that is not simulated.
 */

import { isMap, listOf, mapOf } from '../../../src/api/formats/json.ts';
import type { ApiObject, NewObject } from '../../../src/api/types/meta.ts';
import type { Node } from '../../../src/api/types/node.ts';
import { parseQuantity, quantityMilliValue } from '../../../src/api/formats/quantity.ts';
import { parseDurationMillis } from '../../../src/base/duration.ts';
import { validationMillis, type AutoscalerSettings, type Decision, type Unread } from './settings.ts';
import { createGap } from '../../manifests/gap.ts';

export const karpenterPools = { group: 'karpenter.sh', kind: 'NodePool' };

export function isKarpenterPool({ apiVersion = '', kind }: NewObject<ApiObject>): boolean {
  return kind === karpenterPools.kind && apiVersion.startsWith(`${karpenterPools.group}/`);
}

interface Pool {
  /** One of its nodes. */
  readonly node: Node;
  readonly size: number;
}

type Changes = Partial<AutoscalerSettings>;

interface Field {
  /** Returns undefined for a value that is not simulated. */
  readonly read: (value: unknown, pool: Pool) => Changes | undefined;
  /** The decisions for which such a value is a gap. By default, it always is. */
  readonly decisions?: readonly Decision[];
  readonly remedy?: string;
}

/** No run is this long. */
const expiryMillisMin = 86_400_000;
const defaultBudgets = [{ nodes: '10%' }];

const irrelevant: Field = { read: () => ({}) };
const millisOf = (value: unknown): number | undefined =>
  value === 'Never' ? Infinity : parseDurationMillis(String(value));
const expiry: Field = {
  read: (value) => ((millisOf(value) ?? 0) >= expiryMillisMin ? {} : undefined),
  remedy: 'replace the nodes with an `upgrade-nodes` step',
};
const ofDuration = (changes: (millis: number) => Changes): Field => ({
  read(value) {
    const millis = millisOf(value);
    return millis === undefined ? undefined : changes(millis);
  },
  decisions: ['removal'],
});

/** By the path below `spec`. */
const fields: Readonly<Record<string, Field>> = {
  'disruption.consolidateAfter': ofDuration((millis) => ({ statedIdleMillis: millis + validationMillis })),
  'disruption.consolidationPolicy': {
    read: (value) =>
      /^When(?:Empty|Underutilized|EmptyOrUnderutilized)$/.test(String(value))
        ? { removesOnlyEmptyNodes: value === 'WhenEmpty' }
        : undefined,
    decisions: ['removal'],
  },
  'disruption.budgets': { read: readBudgets, decisions: ['removal'] },
  'disruption.expireAfter': expiry,
  limits: { read: readLimits, decisions: ['growth'] },
  weight: { read: () => undefined, decisions: ['choice'] },
  'template.metadata.labels': {
    read: (value, { node }) =>
      Object.entries(mapOf(value)).every(([key, one]) => node.metadata.labels?.[key] === one)
        ? {}
        : undefined,
    remedy: 'give the pool the same `labels`',
  },
  'template.metadata.annotations': {
    read: (value) => (mapOf(value)['karpenter.sh/do-not-disrupt'] === 'true' ? { removesNodes: false } : {}),
  },
  'template.spec.taints': {
    read(value, { node: { spec } }) {
      const has = ({ key, effect }: Readonly<Record<string, unknown>>): boolean =>
        spec.taints?.some((one) => one.key === key && one.effect === effect) === true;
      return listOf(value).map(mapOf).every(has) ? {} : undefined;
    },
    remedy: 'give the pool the same `taints`',
  },
  'template.spec.expireAfter': expiry,
  'template.spec.terminationGracePeriod': ofDuration((millis) => ({
    graceMillisMax: millis,
    drainMillisMax: millis,
  })),
  // The pool's own keys describe its machines and their boot.
  'template.spec.requirements': irrelevant,
  'template.spec.nodeClassRef': irrelevant,
  'template.spec.startupTaints': irrelevant,
};

/** `object` is undefined for a pool without a NodePool, which has the defaults. */
export function readKarpenterPool(
  object: NewObject<ApiObject> | undefined,
  pool: Pool,
): { readonly settings: Changes; readonly unread: readonly Unread[] } {
  const settings = { ...readBudgets(defaultBudgets, pool) };
  const unread: Unread[] = [];
  const visit = (path: string, value: unknown): void => {
    if (isMap(value) && Object.keys(fields).some((one) => one.startsWith(`${path}.`)))
      return Object.entries(value).forEach(([key, child]) => visit(`${path}.${key}`, child));
    const field = Object.hasOwn(fields, path) ? fields[path] : undefined;
    const changes = value === null ? {} : field?.read(value, pool);
    if (changes !== undefined) return void Object.assign(settings, changes);
    const {
      decisions,
      remedy = 'remove it with a patch, and state its effect in `cluster.pools` or in `pool` steps',
    } = field ?? {};
    const subject = `spec.${path} of NodePool ${object!.metadata.name} is not simulated`;
    unread.push({ gap: createGap({ subject, remedy }), ...(decisions && { decisions }) });
  };
  for (const [key, value] of Object.entries(mapOf(mapOf(object)['spec']))) visit(key, value);
  return { settings, unread };
}

/** The strictest budget for each reason applies. One with a schedule depends on the time of day. */
function readBudgets(value: unknown, { size }: Pool): Changes | undefined {
  const budgets = listOf(value).map(mapOf);
  const nodesFor = (reason: string): number =>
    Math.min(
      ...budgets
        .filter(({ reasons = [reason] }) => listOf(reasons).includes(reason))
        .map(({ nodes = '10%', schedule }) => {
          const [, count, percent] = schedule === undefined ? (/^(\d+)(%?)$/.exec(String(nodes)) ?? []) : [];
          return percent === '%' ? Math.ceil((size * Number(count)) / 100) : Number(count);
        }),
    );
  const [emptyRemovalsMax, drainsMax] = [nodesFor('Empty'), nodesFor('Underutilized')];
  return Number.isNaN(emptyRemovalsMax + drainsMax) ? undefined : { emptyRemovalsMax, drainsMax };
}

function readLimits(value: unknown, { node }: Pool): Changes | undefined {
  const milliOf = (amount: unknown): number => {
    const quantity = parseQuantity(String(amount));
    return quantity.ok ? quantityMilliValue(quantity.value) : NaN;
  };
  const sizes = Object.entries(mapOf(value)).map(([name, limit]) => {
    const perNode = name === 'nodes' ? 1 : node.status?.capacity?.[name];
    return perNode === undefined ? Infinity : Math.floor(milliOf(limit) / milliOf(perNode));
  });
  const sizeMax = Math.min(...sizes);
  return Number.isNaN(sizeMax) ? undefined : { sizeMax };
}
