/** Writes the steps of a row as calls of the functions in functions.sh. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import type { ClusterDump } from '../../../sim/manifests/dumps/cluster-dump.ts';
import { isNodePod } from '../../../sim/manifests/dumps/node-pods.ts';
import { isPodTerminal, isPodTerminating } from '../../../src/api/pods/state.ts';
import type { Node } from '../../../src/api/types/node.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import { keyOf } from '../../../src/client/informer.ts';
import { usageError } from '../../../src/host/options.ts';
import { packageDirectory } from '../../../src/host/program.ts';
import { quoteAll } from '../../../src/base/shell.ts';
import { listedAmounts } from '../../../src/scheduler/state/amounts.ts';
import type { PlanPod } from '../inventory.ts';
import { nameOf } from '../nodes.ts';
import type { PlanRow, PlanStep } from '../plan-types.ts';
import type { Plan } from '../plan.ts';

/** @throws UserError (exit code 2) if the row cannot be carried out */
export function renderScript(row: PlanRow, { inventory, nodes }: Plan['sources'][number]): string {
  const pods = new Map(inventory.pods.map((pod) => [pod.view.key, pod]));
  const refusal = findRefusal(row, pods);
  if (refusal !== undefined)
    throw usageError(`cannot write a script for the row ${JSON.stringify(row.name)}: ${refusal}`);
  const writer = new StepWriter(row, pods);
  return [
    readFileSync(join(packageDirectory, 'bench/plan/script/functions.sh'), 'utf8'),
    ...describeDump(inventory.dump),
    '\n# The steps.',
    ...requireNodes(row, nodes),
    'check_cluster',
    ...row.steps.flatMap((step) => writer.write(step)),
    'finish\n',
  ].join('\n');
}

function findRefusal(row: PlanRow, pods: ReadonlyMap<string, PlanPod>): string | undefined {
  if (row.kind === 'present') return 'it changes nothing; add a flag such as --cheapest or --drain';
  if (row.added.length > 0) return 'it adds applications; apply them, and plan again with a new dump';
  const [problem] = [...row.blocked, ...row.unfit.filter(({ node }) => node !== null)];
  if (problem !== undefined) return `${problem.pod} cannot move: ${problem.reason}`;
  const [stored] = row.dataAtRisk;
  if (stored !== undefined)
    return `it removes ${stored.node}, although ${stored.reason}; move that data first, and plan again with ${stored.vouch ? `--vouch ${stored.vouch}` : 'a new dump'}`;
  const swapped = row.steps.flatMap(({ order = [] }) => order).map(({ pod }) => pods.get(pod)!);
  const unbindable = swapped.find(
    ({ object: { spec } }) => spec.resourceClaims?.length || spec.volumes?.some(({ ephemeral }) => ephemeral),
  );
  if (unbindable === undefined) return undefined;
  return `it swaps ${unbindable.view.key}, whose claims only the scheduler can allocate; choose another row with --row`;
}

/** Returns the lines that `list_nodes` and `check_cluster` would print for the dump. */
function describeDump(dump: ClusterDump): readonly string[] {
  const pods = dump.pods
    .filter((pod) => !isPodTerminal(pod) && !isPodTerminating(pod) && !isOfJob(pod))
    .filter((pod) => !isNodePod(pod) || pod.spec.nodeName !== undefined);
  return [
    shellArray('dumped_nodes', dump.nodes.map(describeNode)),
    shellArray('dumped_pods', pods.map(describePod)),
    shellArray('pending_pods', pods.filter(({ spec }) => spec.nodeName === undefined).map(keyOf)),
  ];
}

function describeNode(node: Node): string {
  const { spec, status } = node;
  const taints = (spec.taints ?? []).filter(({ effect }) => effect !== 'PreferNoSchedule');
  return [
    nameOf(node),
    `zone=${zoneLabelOf(node)}`,
    `cpu=${status?.allocatable?.['cpu'] ?? ''}`,
    `memory=${status?.allocatable?.['memory'] ?? ''}`,
    `ready=${status?.conditions?.find(({ type }) => type === 'Ready')?.status ?? ''}`,
    `cordoned=${spec.unschedulable || ''}`,
    `taints=${taints.map(({ key }) => key).join(' ')}`,
  ].join(' ');
}

function describePod(pod: Pod): string {
  const requests = pod.spec.containers.map(
    ({ resources }) => `${resources?.requests?.['cpu'] ?? ''}/${resources?.requests?.['memory'] ?? ''};`,
  );
  return `${keyOf(pod)} node=${pod.spec.nodeName ?? ''} ${ownerOf(pod)} requests=${requests.join('')}`;
}

/** The largest nodes choose first, so that a small one does not take the only machine that fits a large one. */
function requireNodes({ addedNodes }: PlanRow, nodes: readonly Node[]): readonly string[] {
  return nodes
    .filter((node) => addedNodes.includes(nameOf(node)))
    .map((node) => ({
      name: nameOf(node),
      zone: zoneLabelOf(node),
      ...listedAmounts(node.status?.allocatable ?? {}),
    }))
    .toSorted((a, b) => b.milliCpu - a.milliCpu || b.memoryBytes - a.memoryBytes)
    .map(({ name, zone, milliCpu, memoryBytes }) => {
      const cores = milliCpu / 1000;
      const room = `${cores} cores and ${Math.ceil(memoryBytes / 2 ** 20)} MiB allocatable`;
      const description = `${name}: a ready node${zone && ` in zone ${zone}`} with at least ${room}`;
      return words('need_node', addedNodes.indexOf(name), zone, cores, memoryBytes, description);
    });
}

class StepWriter {
  readonly #addedNodes: readonly string[];
  readonly #pods: ReadonlyMap<string, PlanPod>;
  readonly #replicas: ReadonlyMap<string, readonly PlanPod[]>;
  /** The pods that are without a node after some step. The script cannot wait for them. */
  readonly #waiting: ReadonlySet<string>;

  constructor({ addedNodes, steps }: PlanRow, pods: ReadonlyMap<string, PlanPod>) {
    this.#addedNodes = addedNodes;
    this.#pods = pods;
    this.#replicas = Map.groupBy([...pods.values()], controllerOf);
    this.#waiting = new Set(steps.flatMap((step) => step.pods.flatMap(({ pod, to }) => (to ? [] : pod))));
  }

  write({ action, nodes, pods, order = [] }: PlanStep): readonly string[] {
    switch (action) {
      case 'add':
      case 'delete':
        return [];
      case 'cordon':
        return [words('cordon', ...nodes)];
      case 'schedule':
        return this.#awaitReady(pods);
      case 'drain':
        return [words('drain', ...nodes), ...this.#awaitReady(pods)];
      case 'move':
        return [
          ...pods.flatMap((each) => [this.#direct('move', each.pod, each.to!), ...this.#awaitReady([each])]),
          'open_remaining',
        ];
      case 'swap':
        return [
          'open_only',
          ...order.map(({ pod, to }) => (to === null ? words('evict', pod) : this.#direct('place', pod, to))),
          'open_remaining',
          ...this.#awaitReady(pods),
        ];
    }
  }

  #direct(command: string, pod: string, node: string): string {
    const index = this.#addedNodes.indexOf(node);
    const target = index === -1 ? words(node) : `"\${new[${index}]}"`;
    return `${words(command, pod, ownerOf(this.#pods.get(pod)!.object))} ${target}`;
  }

  /** Waits until the pods' controllers have as many ready pods as before. A Job may finish instead. */
  #awaitReady(affected: PlanStep['pods']): readonly string[] {
    const pods = affected.flatMap(({ pod }) => this.#pods.get(pod) ?? []);
    return [...new Set(pods.filter(({ object }) => !isOfJob(object)).map(controllerOf))].map((controller) => {
      const replicas = this.#replicas.get(controller)!;
      const ready = replicas.filter(({ isHealthy, view }) => isHealthy && !this.#waiting.has(view.key));
      return `await_ready ${controller} ${ready.length}`;
    });
  }
}

/** Returns the namespace and the owner, quoted for the shell. */
function controllerOf({ object }: PlanPod): string {
  return words(object.metadata.namespace!, ownerOf(object));
}

function ownerOf({ metadata }: Pod): string {
  const { kind = '', name = '' } = metadata.ownerReferences?.find(({ controller }) => controller) ?? {};
  return `${kind}/${name}`;
}

function isOfJob(pod: Pod): boolean {
  return ownerOf(pod).startsWith('Job/');
}

function zoneLabelOf({ metadata }: Node): string {
  return metadata.labels?.['topology.kubernetes.io/zone'] ?? '';
}

function shellArray(name: string, items: readonly string[]): string {
  return [`${name}=(`, ...items.map((item) => `  ${words(item)}`), ')'].join('\n');
}

/** No cluster has a name with a control character, so the script's check fails on its replacement. */
function words(...values: readonly (string | number)[]): string {
  return quoteAll(values.map((value) => String(value).replaceAll(/\p{Cc}/gu, '?')));
}
