/** bench/scheduling/plan computes what a change to a cluster saves and what it risks, for `drydock bench plan`. */

import type { Node } from '../../../src/api/types/node.ts';
import { usageError } from '../../../src/host/options.ts';
import type { Profile } from '../../../src/scheduler/framework.ts';
import { expecting } from '../../../src/scheduler/policies/policy.ts';
import { typicalPodsOf } from '../../../src/scheduler/policies/typical-pods.ts';
import { createAlternatives } from './alternatives.ts';
import { listUntested, nodeWarnings } from './caveats.ts';
import type { Alternative } from './changes.ts';
import type { PlanPod } from './inventory.ts';
import { missingKindWarnings } from './missing-kinds.ts';
import { findNewRisks } from './new-risks.ts';
import type { PlanOptions, PlanResult } from './plan-types.ts';
import { readCluster } from './read-cluster.ts';
import { domainsOf } from './risk.ts';
import { measure, rangesOf, worstOutcome, type Outcome, type RiskOptions } from './row.ts';

export const seedsMax = 100;
export const nodeLossesDefault = 100;
/** A cluster with more pods gets one seed by default, because its ranges are narrow and each seed is slow. */
export const smallClusterPodsMax = 2000;

export interface Plan {
  readonly result: PlanResult;
  /** What each row was computed from. It holds whole objects, so it must not be printed. */
  readonly sources: readonly (Alternative & {
    readonly nodes: readonly Node[];
    nodeOf(pod: PlanPod): string | undefined;
  })[];
}

/** Checks the options of a caller that may have no type checker. @throws UserError */
export function checkPlanOptions(options: PlanOptions): void {
  const lists = ['policies', 'shapes', 'drains', 'additions', 'addedNodes', 'failureDomains', 'seeds'];
  const names = [
    ...lists,
    'dump',
    'kubeconfig',
    'context',
    'scheduler',
    'replace',
    'prices',
    'nodeLosses',
    'like',
    'combine',
  ];
  for (const [name, value] of Object.entries(options).filter(([, given]) => given !== undefined)) {
    if (!names.includes(name)) throw usageError(`unknown option "${name}": expected ${names.join(', ')}`);
    if (lists.includes(name) && !Array.isArray(value)) throw usageError(`invalid ${name}: expected an array`);
    if (name === 'prices' && typeof value !== 'object')
      throw usageError('invalid prices: expected an object such as {"*": 0.38}');
  }
}

/** @throws UserError, with exit code 2 for an invalid input */
export async function computePlan(options: PlanOptions): Promise<Plan> {
  const { nodeLosses = nodeLossesDefault } = options;
  if (!(nodeLosses >= 1)) throw usageError(`invalid nodeLosses ${nodeLosses}: expected a positive number`);
  const dump = await readCluster(options);
  const { seeds = dump.pods.length > smallClusterPodsMax ? [1] : [1, 2, 3, 4, 5] } = options;
  if (seeds.length === 0 || seeds.length > seedsMax || !seeds.every(Number.isSafeInteger))
    throw usageError(`invalid seeds: expected 1 to ${seedsMax} integers`);
  const warnings = new Set([...dump.notices, ...missingKindWarnings(dump)]);
  const alternatives = await createAlternatives(dump, options, (line) => warnings.add(line));
  // The losses of nodes and zones are in every row.
  const failureDomains = (options.failureDomains ?? []).filter((level) => !['node', 'zone'].includes(level));
  const outcomes = alternatives.map((each) =>
    seeds.map((seed) => runSeed(each, seed, { nodeLosses, failureDomains })),
  );
  const present = outcomes[0]!.map(({ details }) => details);
  const computed = alternatives.map((alternative, i) => {
    const { name, kind, inherited = [] } = alternative;
    const { details, nodes, moves } = worstOutcome(outcomes[i]!);
    const nodeOf = (pod: PlanPod): string | undefined =>
      moves.has(pod) ? moves.get(pod) : pod.view.nodeName;
    return {
      row: {
        name,
        kind,
        metrics: rangesOf(outcomes[i]!),
        ...details,
        inherited,
        newRisks: findNewRisks(details, present),
      },
      source: { ...alternative, nodes, nodeOf },
    };
  });
  const rows = computed.map(({ row }) => row);
  const sources = computed.map(({ source }) => source);
  // Only the new nodes of a row may have the label.
  const unknown = failureDomains.find((level) =>
    sources.every(({ nodes }) => domainsOf(nodes, level).size === 0),
  );
  if (unknown !== undefined)
    throw usageError(
      `invalid --failure-domain ${JSON.stringify(unknown)}: no node matches; expected LABEL or LABEL=VALUE`,
    );
  for (const line of nodeWarnings(sources.map(({ nodes }) => nodes))) warnings.add(line);
  return { result: { seeds, rows, warnings: [...warnings], notTested: listUntested(rows, seeds) }, sources };
}

function runSeed(alternative: Alternative, seed: number, riskOptions: RiskOptions): Outcome {
  const { inventory, policy } = alternative;
  const typicalPods = typicalPodsOf(inventory.pods.map(({ view }) => view.shape));
  const profiles: Profile[] = [];
  const createProfile = (): Profile => {
    const profile = policy.create();
    profiles.push(profile);
    return expecting(profile, typicalPods);
  };
  try {
    const run = { inventory, seed, createProfile };
    return measure(run, alternative.arrange(run), riskOptions);
  } finally {
    for (const profile of profiles) profile.dispose?.();
  }
}
