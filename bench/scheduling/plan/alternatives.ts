/** Turns the options of a plan into its rows, so that every input is checked before the first one is computed. */

import type { ClusterDump } from '../../../sim/cluster/dumps/cluster-dump.ts';
import type { Node } from '../../../src/api/types/node.ts';
import { listOf } from '../../../src/base/text.ts';
import { usageError } from '../../../src/host/options.ts';
import { loadPolicy } from '../../../src/host/policies/load-policy.ts';
import type { PolicySource } from '../../../src/scheduler/framework.ts';
import { matchesNodeAffinity } from '../../../src/scheduler/plugins/node-affinity.ts';
import { kubeDefault } from '../../../src/scheduler/policies/kube-default.ts';
import { arrangeAddition, readAddition } from './addition.ts';
import { arrange, repack, type Arrangement, type Run } from './arrange.ts';
import { Inventory } from './inventory.ts';
import { nameOf, selectNodes } from './nodes.ts';
import type { PlanOptions, PlanRow } from './plan-types.ts';
import { withPrices } from './prices.ts';
import { reshape } from './reshape.ts';
import { isGeneralWorker, parseShape } from './shape-nodes.ts';

type Warn = (line: string) => void;

export interface Alternative extends Pick<PlanRow, 'name' | 'kind'> {
  readonly inventory: Inventory;
  /** Its name is the text that selects it. */
  readonly policy: PolicySource;
  arrange(run: Run): Arrangement;
}

/** @throws UserError (exit code 2) */
export async function createAlternatives(
  dump: ClusterDump,
  options: PlanOptions,
  warn: Warn,
): Promise<readonly Alternative[]> {
  const { scheduler = kubeDefault.name, policies = [], drains = [], additions = [], prices = {} } = options;
  const priced = withPrices(dump.nodes, new Map(Object.entries(prices)), warn);
  const inventory = new Inventory(dump, priced, warn);
  const { nodes } = inventory;
  const pending = inventory.pods
    .filter(({ view }) => view.nodeName === undefined)
    .map(({ view }) => view.key);
  if (pending.length > 0) warn(`every row tries to schedule the pending pods: ${listOf(pending)}`);
  const present: Alternative = {
    name: 'present',
    kind: 'present',
    inventory,
    policy: await loadPlacementPolicy(scheduler, warn),
    arrange: (run) => arrange(run, nodes),
  };
  const alternatives = [present];
  for (const text of policies) {
    const policy = await loadPlacementPolicy(text, warn);
    alternatives.push({ name: `policy ${text}`, kind: 'policy', inventory, policy, arrange: repack });
  }
  alternatives.push(...createShapeAlternatives(present, options, warn));
  for (const text of drains) {
    const kept = without(nodes, selectNodes('--drain', text, nodes));
    alternatives.push({
      ...present,
      name: `drain ${text}`,
      kind: 'drain',
      arrange: (run) => arrange(run, kept),
    });
  }
  for (const path of additions) {
    const addition = readAddition(path, dump, warn);
    alternatives.push({
      ...present,
      name: `add ${path}`,
      kind: 'add',
      inventory: new Inventory(addition.dump, priced, warn),
      arrange: (run) => arrangeAddition(run, addition),
    });
  }
  return alternatives;
}

function createShapeAlternatives(
  present: Alternative,
  { shapes = [], replace }: PlanOptions,
  warn: Warn,
): readonly Alternative[] {
  const { nodes } = present.inventory;
  if (replace !== undefined && shapes.length === 0) throw usageError('--replace requires --shape');
  const replaced =
    replace === undefined ? nodes.filter(isGeneralWorker) : selectNodes('--replace', replace, nodes);
  const kept = without(nodes, replaced);
  const names = new Set<string | undefined>(replaced.map(nameOf));
  const displaced = present.inventory.pods.filter(({ view }) => names.has(view.nodeName));
  const sizes = shapes.map((text) => text.split(',')[0]);
  return shapes.map((text, i) => {
    if (replaced.length === 0)
      throw usageError(
        '--shape replaces no node, because all are control-plane or tainted nodes: select some with --replace',
      );
    const shape = parseShape(text, replaced, warn, new Set(nodes.map(nameOf)));
    const samples = Array.from({ length: shape.zones }, (_, zone) => shape.nodeAt(zone).metadata);
    const selective = displaced.find(
      ({ view }) =>
        !samples.some(({ name, labels = {} }) => matchesNodeAffinity(view.shape, { name, labels })),
    );
    if (selective !== undefined)
      warn(
        `new nodes have only the labels that all replaced nodes share, but pod ${selective.view.key} selects others: replace one node pool, with --replace LABEL=VALUE`,
      );
    const isSizeUnique = sizes.indexOf(sizes[i]) === sizes.lastIndexOf(sizes[i]);
    const name = `shape ${isSizeUnique ? sizes[i] : text}`;
    return { ...present, name, kind: 'shape', arrange: (run) => reshape(run, kept, shape) };
  });
}

async function loadPlacementPolicy(text: string, warn: Warn): Promise<PolicySource> {
  // The built-in policy leaves out kube-scheduler's random ties and its sampling, which a real cluster has.
  if (text === kubeDefault.name)
    return { name: text, create: () => ({ ...kubeDefault, tieBreak: 'random', sampling: 'adaptive' }) };
  const source = await loadPolicy(text, { warn });
  const profile = source.create();
  profile.dispose?.();
  if (profile.queue === undefined) return { name: text, create: () => source.create() };
  throw usageError(
    `policy ${text} decides when jobs run, but a plan has no time: use a placement policy, or drydock bench replay`,
  );
}

function without(nodes: readonly Node[], removed: readonly Node[]): readonly Node[] {
  const gone = new Set(removed);
  return nodes.filter((node) => !gone.has(node));
}
