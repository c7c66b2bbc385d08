/** Parses the flags of `drydock sim test`. Each function throws a UserError with exit code 2. */

import { faultKinds, type FaultKind, type TestSettings } from '../../../../../sim/application/application.ts';
import { zonesMax, type ClusterOverrides } from '../../../../../sim/application/fit-cluster.ts';
import type { ReplaceFlags } from '../../../../../sim/runner/replace-flags.ts';
import type { FailLevel, GapLevel } from '../../../../../sim/search/fail-on.ts';
import { percentSchema } from '../../../../../sim/checks/metrics/bounds.ts';
import { durationMillis, durationSchema } from '../../../../../sim/cluster/input/schema.ts';
import { parseQuantity } from '../../../../api/formats/quantity.ts';
import { suggestion } from '../../../../base/nearest.ts';
import { quoteArgument } from '../../../../host/command-line.ts';
import { integerOption, usageError } from '../../../../host/options.ts';
import { flagOf, type ControllerFlags } from '../controller-options.ts';
import type { RenderOptions } from '../../../../../sim/manifests/read-files.ts';
import type { SecretsFlag } from '../../../../../sim/runner/exported-scenario.ts';
import { nodesMax } from '../../../../../sim/application/plan-application.ts';

/** The flags on which the scenario of a seed depends. */
export interface ScenarioFlags extends RenderOptions {
  readonly complete?: boolean;
  readonly from?: string;
  readonly since?: string;
  readonly behaviours?: string;
  readonly service?: readonly string[];
  readonly faults?: string;
  readonly failover?: TestSettings['failover'];
  readonly controlPlane?: TestSettings['controlPlane'];
  readonly maxOutage?: string;
  readonly minAvailability?: string;
  readonly maxLostRequests?: string;
  readonly maxDowntime?: string;
  readonly loadBalancerDelay?: string;
  readonly quorum?: readonly string[];
  readonly wait?: string;
  readonly zones?: string;
  readonly nodes?: string;
  readonly nodeCapacity?: string;
}

export interface TestOptions extends SecretsFlag, ScenarioFlags, ControllerFlags, ReplaceFlags {
  readonly policy?: string;
  readonly seed?: string;
  readonly seeds?: string;
  readonly pullCharts?: boolean;
  readonly group?: string;
  readonly cache?: string;
  readonly jobs?: string;
  readonly failFast?: boolean;
  readonly json?: boolean;
  readonly junit?: string;
  readonly markdown?: string;
  readonly sarif?: string;
  readonly sarifSource?: string;
  readonly details?: boolean;
  readonly failOn?: FailLevel;
  readonly failOnGaps?: GapLevel;
  readonly baseline?: string;
  readonly accept?: readonly string[];
  readonly writeBehaviours?: string;
  readonly writeBaseline?: string;
  readonly patch?: string;
  readonly skipRemedies?: boolean;
  readonly print?: boolean;
  readonly save?: string;
}

const scenarioFlags = [
  'namespace',
  'values',
  'set',
  'release',
  'charts',
  'kubeVersion',
  'from',
  'since',
  'behaviours',
  'service',
  'faults',
  'failover',
  'controlPlane',
  'maxOutage',
  'minAvailability',
  'maxLostRequests',
  'maxDowntime',
  'loadBalancerDelay',
  'quorum',
  'wait',
  'zones',
  'nodes',
  'nodeCapacity',
] as const satisfies readonly (keyof ScenarioFlags)[];

export const outageMaxDefault = '1s';
export const waitDefault = '5m';
const waitMillisMax = 60 * 60_000;
const duration = [durationSchema['pattern'] as string, 'a duration such as 500ms, 10s or 2m'] as const;

export function parseSettings(flags: ScenarioFlags): Omit<TestSettings, 'behaviours'> {
  const {
    faults,
    failover = 'default',
    controlPlane = 'lean',
    maxOutage = outageMaxDefault,
    minAvailability,
    maxLostRequests,
    maxDowntime,
    loadBalancerDelay,
    quorum = [],
    wait = waitDefault,
  } = flags;
  requireMatch('--max-outage', maxOutage, ...duration);
  if (maxDowntime !== undefined) requireMatch('--max-downtime', maxDowntime, ...duration);
  if (loadBalancerDelay !== undefined) requireMatch('--load-balancer-delay', loadBalancerDelay, ...duration);
  requireDuration('--wait', wait);
  const availabilityMin = minAvailability?.replace(/(?<=\d)$/, '%');
  // Without a percent sign, 0.99 could mean 99% or 0.99%.
  if (minAvailability !== undefined)
    requireMatch(
      '--min-availability',
      Number(minAvailability) > 1 ? availabilityMin! : minAvailability,
      percentSchema.pattern,
      'a percentage such as 99.5%',
    );
  if (flags.namespace !== undefined)
    requireMatch(
      '--namespace',
      flags.namespace,
      '^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$',
      'a DNS label such as shop',
    );
  const kinds = faults === undefined ? faultKinds.filter((kind) => kind !== 'chaos') : parseFaults(faults);
  for (const flag of ['from', 'since'] as const)
    if (flags[flag] !== undefined && !kinds.includes('rollout'))
      throw usageError(`--${flag} has no effect without a rollout; add rollout to --faults`);
  return {
    faults: kinds,
    areFaultsExplicit: faults !== undefined,
    failover,
    controlPlane,
    outageMax: maxOutage,
    isOutageMaxExplicit: flags.maxOutage !== undefined,
    lostRequestsMax:
      maxLostRequests === undefined
        ? undefined
        : integerOption('--max-lost-requests', maxLostRequests, 0, 1e9),
    downtimeMax: maxDowntime,
    loadBalancerDelay,
    quorums: quorum.map(parseQuorum),
    availabilityMin,
    wait,
  };
}

export function parseCluster(flags: ScenarioFlags): ClusterOverrides {
  const zones = flags.zones === undefined ? undefined : integerOption('--zones', flags.zones, 1, zonesMax);
  return {
    zones,
    nodes:
      flags.nodes === undefined ? undefined : integerOption('--nodes', flags.nodes, zones ?? 1, nodesMax),
    capacity: Object.fromEntries(flags.nodeCapacity?.split(',').map(parseCapacity) ?? []),
  };
}

/** Returns the shell words that select the same scenarios again. */
export function argumentsText(paths: readonly string[], flags: ScenarioFlags): string {
  const given = scenarioFlags.flatMap((name) =>
    [flags[name] ?? []].flat().flatMap((value) => [flagOf(name), value]),
  );
  if (flags.complete === true) given.push('--complete');
  return [...paths.map((path) => (path.startsWith('-') ? `./${path}` : path)), ...given]
    .map(quoteArgument)
    .join(' ');
}

function parseFaults(text: string): readonly FaultKind[] {
  return [...new Set(text.split(','))].map((word) => {
    const kind = faultKinds.find((one) => one === word);
    if (kind !== undefined) return kind;
    throw usageError(
      `invalid --faults ${JSON.stringify(text)}: expected a comma-separated list of ${faultKinds.join(', ')}${suggestion(word, faultKinds)}`,
    );
  });
}

function parseQuorum(text: string): TestSettings['quorums'][number] {
  requireMatch('--quorum', text, '^[^=]+=[1-9][0-9]{0,3}$', 'a Service and a number of pods, such as etcd=2');
  const [service = '', pods] = text.split('=');
  return { service, pods: Number(pods) };
}

function parseCapacity(pair: string): readonly [string, string] {
  const [, resource, quantity = ''] =
    /^(cpu|memory|pods|ephemeral-storage|hugepages-\w+|[\w.-]+\/[\w.-]+)=(\d.*)$/.exec(pair) ?? [];
  if (resource !== undefined && parseQuantity(quantity).ok) return [resource, quantity];
  throw usageError(
    `invalid --node-capacity ${JSON.stringify(pair)}: expected resources and quantities, such as cpu=2,memory=4Gi`,
  );
}

function requireMatch(flag: string, text: string, pattern: string, expected: string): void {
  if (!new RegExp(pattern).test(text))
    throw usageError(`invalid ${flag} ${JSON.stringify(text)}: expected ${expected}`);
}

export function requireDuration(flag: string, text: string): void {
  requireMatch(flag, text, ...duration);
  if (durationMillis(text) === 0 || durationMillis(text) > waitMillisMax)
    throw usageError(
      `invalid ${flag} "${text}": expected a positive duration of at most ${waitMillisMax / 60_000}m`,
    );
}
