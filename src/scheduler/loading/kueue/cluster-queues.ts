/** Translates Kueue's ClusterQueues, Cohorts and Configuration into the parameters of the policy `quota`. */

import { isMap, listOf, type JsonMap } from '../../../api/formats/json.ts';
import { cohortPrefix } from '../../jobs/policies/quota-rules.ts';
import { listedAmounts } from '../../state/amounts.ts';
import { nvidiaGpu } from '../../state/gpus.ts';

/** In the order in which `quota` expects the parts of an amount. */
const units = { cpu: 'c', memory: 'g', [nvidiaGpu]: 'gpu' };
const preemptionPolicies: Readonly<Record<string, string>> = {
  Never: 'never',
  LowerPriority: 'lower-priority',
  LowerOrNewerEqualPriority: 'lower-or-newer',
  Any: 'any',
};

type Warn = (line: string) => void;

const mapOf = (value: unknown): JsonMap => (isMap(value) ? value : {});
const textOf = (value: unknown): string => (typeof value === 'string' ? value : JSON.stringify(value));

/** Returns undefined if the documents have no ClusterQueue. @throws Error with a message for the user */
export function readClusterQueues(
  documents: readonly unknown[],
): { values: Record<string, string>; warnings: string[] } | undefined {
  const objects = documents.flatMap((each) => mapOf(each)['items'] ?? each).map(mapOf);
  if (!objects.some(({ kind }) => kind === 'ClusterQueue')) return undefined;
  const warnings = new Set<string>();
  const entries = new Map<string, string[]>();
  const keys = new Set<string>();
  // Nearly all jobs request these, so a site without any quota for them has excluded them from Kueue's checks.
  const unchecked = ['cpu', 'memory'].filter(
    (resource) => !objects.some(({ spec }) => covers(spec, resource)),
  );
  if (unchecked.length > 0)
    warnings.add(`no queue covers ${unchecked.join(' or ')}, so Kueue is assumed to ignore such requests`);
  const checked = Object.keys(units).filter((resource) => !unchecked.includes(resource));
  for (const { apiVersion, kind, metadata, spec, ...rest } of objects) {
    if (kind === 'Configuration') {
      const { fairSharing, ...unused } = rest;
      entries.set('fair-sharing', [fairSharingOf(apiVersion, fairSharing)]);
      warnOfUnused(unused, (line) => warnings.add(`${kind}: ${line}`));
      continue;
    }
    if (kind !== 'ClusterQueue' && kind !== 'Cohort') {
      warnings.add(`objects of kind ${textOf(kind)} have no effect in a policy`);
      continue;
    }
    const { name } = mapOf(metadata);
    const key = (kind === 'Cohort' ? cohortPrefix : '') + textOf(name);
    if (typeof name !== 'string' || !/^[\w.-]+$/.test(name) || keys.has(key))
      throw new Error(`invalid ${kind} name ${JSON.stringify(name)}: expected a unique object name`);
    keys.add(key);
    try {
      const warn: Warn = (line) => warnings.add(`${kind} ${name}: ${line}`);
      const { resourceGroups, fairSharing, ...own } = mapOf(spec);
      const values = {
        ...quotasOf(listOf(resourceGroups).map(mapOf), warn),
        ...(kind === 'Cohort' ? cohortParametersOf(own, warn) : queueParametersOf(name, own, warn)),
        uncovered:
          kind === 'Cohort'
            ? ''
            : checked
                .filter((resource) => !covers(spec, resource))
                .join('/')
                .replace(nvidiaGpu, 'gpu'),
        // A weight is a quantity, such as 500m.
        weights: isMap(fairSharing) ? `${countOf('cpu', fairSharing['weight'] ?? 1)}` : '',
      };
      for (const [parameter, value] of Object.entries(values))
        if (value !== '') entries.getOrInsert(parameter, []).push(`${key}=${value}`);
    } catch (error) {
      throw new Error(`${kind} ${name}: ${(error as Error).message}`, { cause: error });
    }
  }
  const values = Object.fromEntries(Array.from(entries, ([parameter, list]) => [parameter, list.join(':')]));
  return { values, warnings: [...warnings] };
}

function fairSharingOf(apiVersion: unknown, section: unknown): string {
  // After v1beta1, the presence of the section enables fair sharing.
  const { enable = apiVersion !== 'config.kueue.x-k8s.io/v1beta1', preemptionStrategies } = mapOf(section);
  if (!isMap(section) || enable !== true) return 'false';
  const both = 'LessThanOrEqualToFinalShare and LessThanInitialShare';
  return translate('preemptionStrategies', listOf(preemptionStrategies).map(textOf).join(' and ') || both, {
    LessThanOrEqualToFinalShare: 'final-share',
    LessThanInitialShare: 'initial-share',
    [both]: 'true',
  });
}

function warnOfUnused(fields: JsonMap, warn: Warn): void {
  for (const [field, value] of Object.entries(fields))
    if (!['{}', 'None'].includes(textOf(value))) warn(`${field} has no effect`);
}

function cohortParametersOf(spec: JsonMap, warn: Warn): Record<string, string> {
  const { parent, parentName = parent, ...rest } = spec;
  warnOfUnused(rest, warn);
  return { cohorts: textOf(parentName ?? '') };
}

function queueParametersOf(name: string, spec: JsonMap, warn: Warn): Record<string, string> {
  const { cohort, cohortName = cohort, queueingStrategy, preemption, ...rest } = spec;
  const { reclaimWithinCohort, withinClusterQueue, borrowWithinCohort, ...otherPreemption } =
    mapOf(preemption);
  const { policy, maxPriorityThreshold, ...otherBorrowing } = mapOf(borrowWithinCohort);
  warnOfUnused({ ...rest, ...otherPreemption, ...otherBorrowing }, warn);
  return {
    // A queue without a cohort neither lends nor borrows. No cohort's name has a slash.
    cohorts: cohortName ? textOf(cohortName) : `queue/${name}`,
    reclaim: translate('reclaimWithinCohort', reclaimWithinCohort ?? 'Never', preemptionPolicies),
    within: translate('withinClusterQueue', withinClusterQueue ?? 'Never', preemptionPolicies),
    'reclaim-to-borrow': translate('borrowWithinCohort.policy', policy ?? 'Never', {
      Never: '',
      LowerPriority: textOf(maxPriorityThreshold ?? 'lower-priority'),
    }),
    blocking: translate('queueingStrategy', queueingStrategy ?? 'BestEffortFIFO', {
      BestEffortFIFO: 'false',
      StrictFIFO: 'true',
    }),
  };
}

function translate(field: string, value: unknown, table: Readonly<Record<string, string>>): string {
  if (Object.hasOwn(table, textOf(value))) return table[textOf(value)]!;
  throw new Error(`invalid ${field} ${textOf(value)}: expected one of ${Object.keys(table).join(', ')}`);
}

function listQuotas(groups: unknown): readonly JsonMap[] {
  return listOf(groups)
    .flatMap((group) => listOf(mapOf(group)['flavors']))
    .flatMap((flavor) => listOf(mapOf(flavor)['resources']).map(mapOf));
}

function covers(spec: unknown, resource: string): boolean {
  return listQuotas(mapOf(spec)['resourceGroups']).some(({ name }) => name === resource);
}

function quotasOf(groups: readonly JsonMap[], warn: Warn): Record<string, string> {
  if (groups.some(({ flavors }) => listOf(flavors).length > 1))
    warn('the quotas of its flavors are added up');
  const quotas = listQuotas(groups);
  for (const { name, nominalQuota, borrowingLimit: _borrow, lendingLimit: _lend, ...rest } of quotas) {
    if (nominalQuota === undefined) throw new Error(`${textOf(name)} has no nominalQuota`);
    if (!Object.hasOwn(units, textOf(name))) warn(`the quota of ${textOf(name)} has no effect`);
    for (const field of Object.keys(rest)) warn(`${field} has no effect`);
  }
  const amountOf = (quantityOf: (quota: JsonMap) => unknown): string =>
    Object.entries(units)
      .map(([resource, unit]) => {
        const parts = quotas.filter(({ name }) => name === resource).map(quantityOf);
        const total = parts.reduce<number>((sum, quantity) => sum + countOf(resource, quantity), 0);
        return parts.length === 0 || total === Infinity ? '' : `${total.toFixed(12)}${unit}`;
      })
      .join('');
  return {
    nominal: amountOf(({ nominalQuota }) => nominalQuota) || '0',
    borrow: amountOf(({ borrowingLimit }) => borrowingLimit),
    // A flavor without a limit lends its nominal quota. A cohort without any also lends that of its members.
    lend: amountOf(({ name, lendingLimit, nominalQuota }) =>
      quotas.some((each) => each['name'] === name && each['lendingLimit'] !== undefined)
        ? (lendingLimit ?? nominalQuota)
        : undefined,
    ),
  };
}

/** Returns cores, GiB or GPUs. A missing limit is infinite. */
function countOf(resource: string, quantity: unknown): number {
  if (quantity === undefined || quantity === null) return Infinity;
  const { milliCpu, memoryBytes, others } = listedAmounts({ [resource]: textOf(quantity) });
  return milliCpu / 1000 + memoryBytes / 2 ** 30 + (others[resource] ?? 0);
}
