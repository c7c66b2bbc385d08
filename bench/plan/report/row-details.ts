/** Explains one row of a plan in sentences. */

import { risksByLevel } from '../new-risks.ts';
import type {
  AddedApplication,
  Interruption,
  Loss,
  LossRisk,
  NewRisk,
  PlanRow,
  PlanStep,
  PodProblem,
} from '../plan-types.ts';
import { harmCounts } from '../risk.ts';
import type { Detail } from '../../scheduling/report/page.ts';
import { counted } from '../../scheduling/report/tables.ts';
import { cheapestDetails } from './cheapest-text.ts';

const reasonsMax = 3;

const interruptionLabels: Readonly<Record<Interruption['kind'], string>> = {
  daemon: 'Left with no pod, or with fewer than its budget requires',
  static: 'Static pods that no other node runs',
  job: 'Jobs and other pods that run once, and lose their progress',
  'no-retry': 'Pods whose Job then fails, because it has backoffLimit 0',
  'no-owner': 'Pods that no controller creates again',
  'local-data': 'Leaving emptyDir, hostPath or ephemeral data behind',
  protected: 'Annotated so that autoscalers leave them alone',
  finalizer: 'Pods for whose finalizers the drain waits',
  delayed: 'Without a lasting replacement until the nodes are deleted',
  placeholder: 'Placeholders and other expendable pods that stay pending',
};

const stepLabels: Readonly<Record<PlanStep['action'], string>> = {
  add: 'Add',
  cordon: 'Cordon',
  schedule: 'Let the scheduler place',
  move: 'Move, one at a time,',
  swap: 'Evict together, and then place',
  drain: 'Drain',
  delete: 'Delete',
};

const harmLabels = { down: 'Down', budgets: 'Budget broken', unfit: 'No room' };

export function detailsOf(row: PlanRow): readonly Detail[] {
  const exposed = row.nodeLoss.losses.flatMap(({ down }) => down);
  const concentrated = exposed.filter(({ replicas }) => replicas > 1);
  const single = row.kind === 'present' ? exposed.filter(({ replicas }) => replicas === 1) : [];
  return [
    ...cheapestDetails(row),
    ...row.added.map((each) => ({ text: describeAdded(each) })),
    ...(row.inherited.length > 0 ? [{ text: `New nodes inherit: ${row.inherited.join('; ')}.` }] : []),
    ...nested(
      row.blocked.length > 0 ? 'Steps, until an eviction fails' : 'Steps',
      row.kind === 'present' ? [] : row.steps.map((step, i) => describeStep(row, step, i)),
    ),
    ...describeProblems('Cannot evict', row.blocked),
    ...describeProblems('No room for', row.unfit),
    ...Array.from(
      Map.groupBy(row.dataAtRisk, ({ reason }) => reason),
      ([reason, group]) => ({
        text: 'Data at risk on',
        items: group.map(({ node }) => node),
        reason: group[0]!.vouch
          ? `${reason}; move them first, and then pass --vouch ${group[0]!.vouch}`
          : reason,
      }),
    ),
    ...nested(
      'New shortfalls',
      row.newShortfalls.map(({ kind, name, reason }) => ({ text: `${name} (${kind}): ${reason}` })),
    ),
    ...listed('Preempted', row.preempted),
    ...row.interruptions.flatMap(({ kind, names }) => listed(interruptionLabels[kind], names)),
    ...listed(
      'Several replicas, all on one node',
      concentrated.map(({ application }) => application),
    ),
    ...listed(
      'Only one healthy replica',
      single.map(({ application }) => application),
    ),
    ...Array.from(
      Map.groupBy(row.kind === 'present' ? row.unreplaced : [], ({ reason }) => reason),
      ([reason, group]) => ({
        text: 'A loss leaves no replacement for',
        items: group.map(({ application }) => application),
        reason,
      }),
    ),
    ...risksByLevel(row).flatMap(([level, risk]) => [
      ...nested(
        `New risks in a ${level} loss`,
        describeNewRisks(row.newRisks.filter((each) => each.level === level)),
      ),
      ...describeRisk(level.split('=')[0]!, risk),
    ]),
  ];
}

function describeStep(row: PlanRow, { action, nodes, pods }: PlanStep, index: number): Detail {
  const text = `${index + 1}) ${stepLabels[action]}`;
  if (action === 'add') {
    const added = row.nodes.filter(({ name }) => nodes.includes(name));
    return { text, items: added.map(({ name, zone }) => (zone === null ? name : `${name} (zone ${zone})`)) };
  }
  const moves = pods.map(({ pod, to }) => `${pod} (${to === null ? 'pending' : `to ${to}`})`);
  if (action === 'drain' && pods.length > 0) return { text: `${text} ${nodes[0]}:`, items: moves };
  return { text, items: nodes.length > 0 ? nodes : moves };
}

function describeNewRisks(risks: readonly NewRisk[]): readonly Detail[] {
  return [...Map.groupBy(risks, ({ harm }) => harm)].flatMap(([harm, group]) =>
    listed(
      harmLabels[harm],
      group.map(({ name, domain, count, before, losses, lossesBefore }) => {
        if (count <= before) return `${name} (in ${losses} losses, now ${lossesBefore})`;
        const extent = `: ${counted(count, 'pod')} short, now ${before}`;
        return `${name} (if ${domain} is lost${harm === 'down' ? '' : extent})`;
      }),
    ),
  );
}

function describeAdded({ application, replicas, fitting, more }: AddedApplication): string {
  const count = `${application}: room for ${fitting} of ${counted(replicas, 'replica')}`;
  return more === null || fitting < replicas
    ? `${count}.`
    : `${count}, and for ${more.replicas} more. Then ${more.reason}`;
}

/** Describes the worst loss for each kind of harm that a placement can prevent. Often they are the same. */
function describeRisk(noun: string, { losses, domains }: LossRisk): readonly Detail[] {
  if (losses.length === 0)
    return domains === 0 ? [] : [{ text: `No harm found in the loss of one ${noun}.` }];
  const worst = [harmCounts.Replicated, harmCounts.Budgets, harmCounts.Unfit].map((count) =>
    losses.reduce((a, b) => (count(b) > count(a) ? b : a)),
  );
  return [...new Set(worst)].flatMap((loss) =>
    nested(
      `If ${noun} ${loss.domain}${domains === 1 && ['node', 'zone'].includes(noun) ? ', the only one,' : ''} is lost`,
      describeLoss(loss),
    ),
  );
}

function describeLoss({ down, budgets, unfit }: Loss): readonly Detail[] {
  return [
    ...listed(
      'Down',
      down
        .filter(({ isSingle }) => !isSingle)
        .map(({ application, replicas }) => `${application} (${counted(replicas, 'replica')})`),
    ),
    ...listed(
      'Single replicas',
      down.filter(({ isSingle }) => isSingle).map(({ application }) => application),
    ),
    ...listed(
      'Budget broken',
      budgets.map(({ budget, healthy, required }) => `${budget} (${healthy} left, ${required} required)`),
    ),
    ...describeProblems('No room for', unfit),
  ];
}

function describeProblems(label: string, problems: readonly PodProblem[]): readonly Detail[] {
  // Reasons that differ only in their numbers of nodes are shown once.
  const groups = [
    ...Map.groupBy(problems, ({ reason }) => reason.replaceAll(/(?<=[:,]) \d+ /g, ' ')).values(),
  ];
  const others = groups.slice(reasonsMax).flat();
  const describe = (group: readonly PodProblem[], reason: string): Detail => ({
    text: label,
    items: group.map(({ pod, node }) => (node === null ? `${pod} (pending)` : pod)),
    reason: reason.replace(/\.$/, ''),
  });
  return [
    ...groups.slice(0, reasonsMax).map((group) => describe(group, group[0]!.reason)),
    ...(others.length > 0 ? [describe(others, 'the JSON output has the reasons')] : []),
  ];
}

function listed(label: string, items: readonly string[]): readonly Detail[] {
  return items.length === 0 ? [] : [{ text: `${label}:`, items }];
}

function nested(label: string, children: readonly Detail[]): readonly Detail[] {
  return children.length === 0 ? [] : [{ text: `${label}:`, children }];
}
