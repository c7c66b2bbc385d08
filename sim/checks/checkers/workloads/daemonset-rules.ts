import { isPodActive, isPodTerminal } from '../../../../src/api/pods/state.ts';
import type { DaemonSet } from '../../../../src/api/types/apps.ts';
import type { Node, Taint, Toleration } from '../../../../src/api/types/node.ts';
import type { Pod, PodSpec } from '../../../../src/api/types/pod.ts';
import { daemonSets, nodes, pods } from '../../../../src/client/resources.ts';
import { isKind, objectLabel } from '../../../cluster/cluster-state.ts';
import { nodeAffinityProblem, taintProblem } from '../cluster/scheduling-rules.ts';
import { isSameObject, isTerminating, isUpdated, resolveCount, revisionLabel } from './objects.ts';
import { checkPodWrite, type PodDecision } from './pod-decision.ts';
import { isFrom, WorkloadChecker, type Problem, type Write } from './workload-checker.ts';

const evictingProblems = ['not-ready', 'unreachable'];
const blockingProblems = ['disk-pressure', 'memory-pressure', 'pid-pressure', 'unschedulable'];

/** The names of the nodes that can have appeared to be in each state. */
interface Eligibility {
  /** Nodes that should get a pod. */
  readonly mayStart: ReadonlySet<string>;
  /** Nodes that were eligible in every state. */
  readonly mustRun: ReadonlySet<string>;
  /** Nodes that in every state existed and let a running pod stay. */
  readonly mustKeep: ReadonlySet<string>;
}

export class DaemonSetRules extends WorkloadChecker {
  readonly name = 'daemonset-rules';

  protected check(write: Write): Problem {
    if (write.previous !== undefined && !write.isDeletion) return undefined;
    if (!isKind(write.object, pods) || !isFrom(write.request, 'daemon-set-controller')) return undefined;
    this.exercised = true;
    return checkPodWrite(write as Write<Pod>, daemonSets, checkCreation, checkDeletion);
  }
}

function checkCreation(decision: PodDecision<DaemonSet>): Problem {
  const { owner: set, pod, siblings, view, state } = decision;
  const node = nodeOf(pod);
  const eligibility = eligibilityOf(decision);
  const present = siblings.filter((one) => nodeOf(one) === node && !isPodTerminal(one));
  if (isUpdated(state.history, set, pod) === false) return 'has another template';
  const { maxSurge } = daemonBounds(set, eligibility.mayStart.size);
  const active = present.filter(isPodActive);
  if (!eligibility.mayStart.has(node)) return `should not run on ${node}`;
  // With maxSurge, a replacement need not wait for a terminating pod.
  if ((maxSurge > 0 ? active : present).length === 0) return undefined;
  const hash = pod.metadata.labels?.[revisionLabel];
  const isNew = (one: Pod): boolean => one.metadata.labels?.[revisionLabel] === hash;
  if (maxSurge === 0 || active.some(isNew))
    return `already has ${objectLabel(active.find(isNew) ?? present[0]!)} on ${node}`;
  // A node whose old pod is unavailable does not count towards maxSurge.
  const hasAvailableOld = (onNode: readonly Pod[]): boolean =>
    onNode.some((one) => !isNew(one)) &&
    onNode.every((one) => isNew(one) || !view.mayBeUnavailable(one, set.spec.minReadySeconds));
  if (!hasAvailableOld(active)) return undefined;
  const surging = [...eligibility.mustRun].filter((name) => {
    const onNode = siblings.filter((one) => nodeOf(one) === name && isPodActive(one));
    const starting = onNode.filter(isNew);
    const isStarting =
      starting.length > 0 && !starting.some((one) => view.mayBeAvailable(one, set.spec.minReadySeconds));
    return isStarting && hasAvailableOld(onNode);
  });
  if (surging.length < maxSurge) return undefined;
  return `already has a second pod on ${surging.length} nodes (${surging.join(', ')}), and maxSurge is ${maxSurge}`;
}

function checkDeletion(decision: PodDecision<DaemonSet>): Problem {
  const { owner: set, pod, siblings, view, state } = decision;
  const { minReadySeconds, updateStrategy } = set.spec;
  const node = nodeOf(pod);
  const eligibility = eligibilityOf(decision);
  if (isPodTerminal(pod) || !eligibility.mustKeep.has(node)) return undefined;
  const isCurrent = isUpdated(state.history, set, pod);
  const others = siblings.filter(
    (one) => nodeOf(one) === node && isPodActive(one) && !isSameObject(one, pod),
  );
  const isReplacement = (other: Pod): boolean =>
    isCurrent !== true && view.mayBeAvailable(other, minReadySeconds);
  const { maxSurge, maxUnavailable } = daemonBounds(set, eligibility.mayStart.size);
  // Without maxSurge, a second pod on a node is a duplicate whatever its template.
  const isDuplicate = (other: Pod): boolean =>
    maxSurge === 0 || (isUpdated(state.history, set, other) === true) === (isCurrent === true);
  if (others.some((other) => isDuplicate(other) || isReplacement(other))) return undefined;
  if (isCurrent === true) return `should run it on ${node}, and it has the current template`;
  if (updateStrategy?.type === 'OnDelete') return 'has the OnDelete update strategy';
  if (view.mayBeUnavailable(pod, minReadySeconds)) return undefined;
  if (maxSurge > 0 && !eligibility.mustRun.has(node)) {
    // The node accepts no replacement, so its pod may go once enough others are available. The controller may
    // have counted a node's second pod and deleted it in the same batch.
    const available = siblings
      .filter(
        (one) => !isTerminating(one) || siblings.some((two) => two !== one && nodeOf(two) === nodeOf(one)),
      )
      .filter((one) => view.mayBeAvailable(one, minReadySeconds));
    const isSurplus = available.length > eligibility.mustRun.size;
    if (state.exemptions.grant('exempt-surplus-daemon-pod', pod.metadata.uid, isSurplus)) return undefined;
  }
  if (maxSurge > 0) return `has maxSurge ${maxSurge}, and no available replacement on ${node}`;
  const unavailable = [...eligibility.mustRun].filter((name) => {
    const onNode = siblings.filter((one) => nodeOf(one) === name);
    // With several pods, the controller may have counted one that it deleted as a duplicate.
    return (
      onNode.length < 2 &&
      !onNode.some((one) => !isTerminating(one) && view.mayBeAvailable(one, minReadySeconds))
    );
  });
  if (unavailable.length < maxUnavailable) return undefined;
  return `already has no available pod on ${unavailable.length} nodes (${unavailable.join(', ')}), and maxUnavailable is ${maxUnavailable}`;
}

export function daemonBounds({ spec: { updateStrategy } }: DaemonSet, nodeCount: number) {
  const { maxSurge = 0, maxUnavailable = 1 } = updateStrategy?.rollingUpdate ?? {};
  return {
    maxSurge: updateStrategy?.type === 'OnDelete' ? 0 : resolveCount(maxSurge, nodeCount, 'up'),
    maxUnavailable: Math.max(1, resolveCount(maxUnavailable, nodeCount, 'up')),
  };
}

function eligibilityOf({ owner: set, view }: PodDecision<DaemonSet>): Eligibility {
  const [mayStart, mustRun, mustKeep] = [new Set<string>(), new Set<string>(), new Set<string>()];
  for (const track of view.tracks(nodes)) {
    const { name } = track[0]!.object.metadata;
    const versions = view.versionsOf(nodes, track);
    const mayRun = new Set(versions.map((node) => allows(set, node, ['NoExecute', 'NoSchedule'])));
    if (mayRun.has(true)) mayStart.add(name);
    if (!mayRun.has(false)) mustRun.add(name);
    if (versions.every((node) => allows(set, node, ['NoExecute']))) mustKeep.add(name);
  }
  return { mayStart, mustRun, mustKeep };
}

/** Reports whether the DaemonSet selects the node and tolerates its taints with these effects. */
export function allows(set: DaemonSet, node: Node | undefined, effects: readonly Taint['effect'][]): boolean {
  const { spec } = set.spec.template;
  if (node === undefined || (spec.nodeName ?? node.metadata.name) !== node.metadata.name) return false;
  const taints = (node.spec.taints ?? []).filter(({ effect }) => effects.includes(effect));
  const tolerations = daemonTolerations(spec) as Toleration[];
  return (nodeAffinityProblem(spec, node) ?? taintProblem({ ...spec, tolerations }, taints)) === undefined;
}

/** Every daemon pod tolerates the problems of nodes, without a time limit. */
export function daemonTolerations({ hostNetwork, tolerations = [] }: PodSpec): readonly object[] {
  const added = [
    ...evictingProblems,
    ...blockingProblems,
    ...(hostNetwork ? ['network-unavailable'] : []),
  ].map((name) => ({
    key: `node.kubernetes.io/${name}`,
    operator: 'Exists',
    effect: evictingProblems.includes(name) ? 'NoExecute' : 'NoSchedule',
    tolerationSeconds: null,
  }));
  return [...added, ...tolerations.map((one) => ({ ...one, tolerationSeconds: undefined }))];
}

/** Returns the node that a pod is bound or pinned to. */
export function nodeOf({ spec }: Pod): string {
  const [term] =
    spec.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms ?? [];
  return spec.nodeName ?? term?.matchFields?.[0]?.values?.[0] ?? '';
}
