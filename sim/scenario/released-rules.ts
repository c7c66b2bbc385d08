/** The names that release 0.3.0 gave to rules of components. JSON keeps them, but text omits them. */

import { checkerTable } from '../checks/rules/checker-table.ts';
import type { SimulationReport } from './report.ts';

/** By component, the rule that now includes each of them. `kubelet` stands for all of its components. */
const successors: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  replicaset: {
    'adopts-orphans': 'claims-by-selector',
    'releases-unselected-pods': 'claims-by-selector',
    'creates-missing-pods': 'replica-counts',
    'deletes-own-pods': 'replica-counts',
    'waits-min-ready': 'rollout-bounds',
  },
  deployment: {
    'creates-within-strategy': 'rollout-bounds',
    'resizes-within-strategy': 'rollout-bounds',
    'prunes-empty-replicasets': 'justified-deletions',
  },
  statefulset: { 'creates-claims-first': 'statefulset-rules', 'creates-in-order': 'statefulset-rules' },
  daemonset: { 'creates-on-eligible-nodes': 'daemonset-rules', 'keeps-max-unavailable': 'daemonset-rules' },
  job: {
    'counts-pods-once': 'job-rules',
    'ignores-foreign-jobs': 'job-rules',
    'keeps-parallelism': 'job-rules',
    'records-before-release': 'job-rules',
  },
  cronjob: { 'keeps-concurrency-policy': 'cronjob-rules' },
  disruption: { 'keeps-pending-evictions': 'disruption-budgets' },
  'resource-claim': { 'deletes-claims-of-ended-pods': 'keeps-used-devices' },
  autoscaler: {
    'scales-what-it-read': 'scales-by-metrics',
    'scales-down-with-all-metrics': 'scales-by-metrics',
    'scales-within-policy': 'autoscaler-rules',
  },
  'claim-protection': { 'protects-claims': 'protects-storage', 'protects-classes': 'protects-storage' },
  expiry: { 'deletes-when-expired': 'justified-deletions' },
  'node-ipam': { 'allocates-once': 'allocates-free-cidrs' },
  'pod-eviction': { 'evicts-with-cause': 'justified-deletions' },
  'volume-binder': { 'keeps-claimed-data': 'claims-stay-bound' },
  endpoints: { 'deletes-own-endpoints': 'keeps-endpoints', 'deletes-slices-last': 'keeps-endpoints' },
  'garbage-collector': {
    'keeps-owned-objects': 'justified-deletions',
    'finalizes-dependents-first': 'ownership-rules',
  },
  namespace: {
    'deletes-content-in-order': 'justified-deletions',
    'finalizes-empty-namespaces': 'ownership-rules',
  },
  kubelet: {
    'admits-once': 'pod-status-advances',
    'final-phase': 'pod-status-advances',
    'justified-ends': 'pod-status-advances',
    'restart-count': 'pod-status-advances',
    'deletes-stopped-pods': 'no-orphan-containers',
    'ended-pods-stay-stopped': 'justified-starts',
    'unique-addresses': 'justified-starts',
    'init-order': 'pod-lifecycle',
    'runs-once': 'pod-lifecycle',
    'sidecars-stop-last': 'container-rules',
    'authorizes-requests': 'serves-requests',
    'volumes-in-use': 'volume-order',
    'exclusive-devices': 'has-devices',
    'keeps-devices': 'has-devices',
  },
  'api-allocation': { 'allocations-match': 'unique-addresses' },
};

const releasedNames = new Set(Object.values(successors).flatMap(Object.keys));

/** Repeats the outcome of each rule under its released names. */
export function withReleasedRules(
  component: string,
  outcomes: SimulationReport['checkers'],
  violations: SimulationReport['violations'],
) {
  const checkers = { ...outcomes };
  for (const [name, rule] of Object.entries(successors[component.replace(/^kubelet-.*/, 'kubelet')] ?? {}))
    if (rule in outcomes) checkers[name] = outcomes[rule]!;
  // In a component, `no-hot-loop` also covers repeated calls.
  const calls = outcomes['no-repeated-calls']!;
  if (calls === 'violated' || (outcomes['no-hot-loop'] ?? 'not-exercised') === 'not-exercised')
    checkers['no-hot-loop'] = calls;
  const renamed = violations.map((one) =>
    one.checker === 'no-repeated-calls' ? { ...one, checker: 'no-hot-loop' } : one,
  );
  return { violations: renamed, checkers };
}

export function isReplacedRule(name: string): boolean {
  return releasedNames.has(name) && !(name in checkerTable);
}
