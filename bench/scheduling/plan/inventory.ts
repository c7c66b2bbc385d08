import { dumpedKinds, type ClusterDump } from '../../../sim/manifests/dumps/cluster-dump.ts';
import { isNodePod, nodePodsOf, podsOnNode, type NodePods } from '../../../sim/manifests/dumps/node-pods.ts';
import { admitPod } from '../../../sim/manifests/dumps/pods.ts';
import { schedulerInputsOf } from '../../../sim/manifests/dumps/scheduler-inputs.ts';
import { isPodTerminal, isPodTerminating, readyCondition } from '../../../src/api/pods/state.ts';
import type { Node } from '../../../src/api/types/node.ts';
import type { Pod, PodSpec } from '../../../src/api/types/pod.ts';
import type { PodDisruptionBudget } from '../../../src/api/types/policy.ts';
import { appended, groupedBy } from '../../../src/base/lists.ts';
import type { ObjectInput } from '../../../src/scheduler/core.ts';
import { PodViews, type PodView } from '../../../src/scheduler/state/pod-view.ts';
import { findApplication, type Application } from '../../../sim/manifests/dumps/applications.ts';
import { Disruptions } from '../../../sim/manifests/dumps/disruptions.ts';
import { readDumpedUsage } from '../usage/inputs.ts';
import type { PodUsage } from '../usage/model.ts';
import { isNotReady, nameOf, withTaint } from './nodes.ts';

const schedulerName = 'default-scheduler';
/** By default, the cluster autoscaler keeps no node for a pod of a lower priority. */
const expendablePriorityCutoff = -10;
const notReadyTaint = { key: 'node.kubernetes.io/not-ready', effect: 'NoSchedule' } as const;

export interface PlanPod {
  readonly object: Pod;
  /** Its `nodeName` is the pod's present node. */
  readonly view: PodView;
  readonly usage: PodUsage | undefined;
  readonly application: Application;
  readonly budgets: readonly PodDisruptionBudget[];
  /** Whether it is a DaemonSet or static pod, which never moves and is not replaced if its node goes. */
  readonly belongsToNode: boolean;
  /** Whether it is unready on a working node, so that it would be on any other. */
  readonly isFailing: boolean;
  /** Whether it is ready in the dump. */
  readonly isHealthy: boolean;
  /** Whether it only uses or reserves spare room, so that it is meant to stay pending if there is none. */
  readonly isPlaceholder: boolean;
}

/** The nodes and pods of a dump, prepared once for all seeds. */
export class Inventory {
  readonly dump: ClusterDump;
  readonly nodes: readonly Node[];
  /** The running and pending pods that do not belong to a node. */
  readonly pods: readonly PlanPod[];
  readonly replicas: ReadonlyMap<Application, readonly PlanPod[]>;
  /** The names of the applications that come from `--add`. */
  readonly added: ReadonlySet<string>;
  readonly disruptions: Disruptions;
  readonly objects: readonly ObjectInput[];
  readonly hasUsage: boolean;
  readonly warn: (line: string) => void;
  readonly #views = new PodViews();
  readonly #applications = new Map<string, Application>();
  readonly #nodePods: NodePods;
  readonly #byNode: ReadonlyMap<string | undefined, readonly PlanPod[]>;
  /** The usage of one pod of each application, which stands for its pods that have no metrics yet. */
  readonly #usages = new Map<string, PodUsage>();
  readonly #podsOfNode = new WeakMap<Node, readonly PlanPod[]>();
  /** The names of the pods to which each remark applies. */
  readonly #remarks = new Map<string, string[]>();

  /** `nodes` are those of the dump, with their prices. */
  constructor(
    dump: ClusterDump,
    nodes: readonly Node[],
    warn: (line: string) => void,
    added: ReadonlySet<string> = new Set(),
  ) {
    this.dump = dump;
    this.warn = warn;
    this.nodes = nodes.map((node) => (isNotReady(node) ? withTaint(node, notReadyTaint) : node));
    this.added = added;
    this.disruptions = new Disruptions(dump);
    this.#nodePods = nodePodsOf(dump, warn);
    const active = dump.pods.filter((pod) => !isPodTerminal(pod));
    for (const pod of active) {
      const usage = readDumpedUsage(pod, dump, warn);
      if (usage !== undefined) this.#usages.set(findApplication(pod, dump).name, usage);
    }
    this.hasUsage = this.#usages.size > 0;
    this.pods = active.filter((pod) => !isNodePod(pod)).flatMap((pod) => this.#admit(pod) ?? []);
    this.#byNode = groupedBy(this.pods, ({ view }) => view.nodeName);
    this.replicas = groupByApplication(this.pods);
    this.objects = schedulerInputsOf(dump, active, warn);
    for (const [remark, [first, ...others]] of this.#remarks)
      warn(`pod ${first}${others.length > 0 ? ` (and ${others.length} more)` : ''}: ${remark}`);
  }

  /** Returns the DaemonSet and static pods of a node of the dump, or of a new one. Some may be pending. */
  podsOfNode(node: Node): readonly PlanPod[] {
    let pods = this.#podsOfNode.get(node);
    if (pods === undefined) {
      const pending: Pod[] = [];
      const bound = podsOnNode(this.#nodePods, node, (pod) => pending.push(pod));
      const dumped = this.#nodePods.byNode.get(nameOf(node));
      const isRunning = ({ metadata: { uid } }: Pod): boolean =>
        dumped?.some(({ metadata, spec }) => metadata.uid === uid && spec.nodeName !== undefined) ?? true;
      pods = [...bound, ...pending].map((object) => {
        const pod = this.#describe(object);
        // On a node that has other pods, the scheduler must decide whether a new daemon fits.
        return isRunning(object) ? pod : { ...pod, view: { ...pod.view, nodeName: undefined } };
      });
      this.#podsOfNode.set(node, pods);
    }
    return pods;
  }

  /** Returns the pods of a node before any change. */
  presentPodsOn(node: Node): readonly PlanPod[] {
    return [...this.podsOfNode(node), ...(this.#byNode.get(nameOf(node)) ?? [])];
  }

  /** Returns undefined for a pod that is left out. */
  #admit(given: Pod): PlanPod | undefined {
    const { metadata, spec } = given;
    const remark = (text: string): undefined =>
      void this.#remarks.set(
        text,
        appended(this.#remarks.get(text), `${metadata.namespace}/${metadata.name}`),
      );
    // A StatefulSet creates the replacement only when the pod is gone. Other controllers already have.
    if (isPodTerminating(given) && findApplication(given, this.dump).kind !== 'StatefulSet')
      return remark('it is left out, because it is being deleted');
    if (spec.nodeName !== undefined && this.dump.find('Node', spec.nodeName) === undefined)
      return remark('it is left out, because the dump lacks its node; add the output of kubectl get nodes');
    if (spec.schedulerName !== schedulerName)
      remark(`the row's policy places it, instead of its scheduler ${spec.schedulerName}`);
    const { pod: object, changes } = admitPod(given, this.dump);
    for (const change of changes) remark(change);
    if ('schedulingGroup' in spec) remark('its spec.schedulingGroup is left out');
    const pod = this.#describe(object);
    const { kind } = pod.application;
    if (!(kind in dumpedKinds))
      remark(`its controller, of kind ${kind}, is assumed to replace it on any node`);
    const { milliCpu, memoryBytes } = pod.view.shape.requests;
    if (milliCpu + memoryBytes === 0)
      remark(
        'it requests neither CPU nor memory, so the plan reserves none for it and may use too few nodes',
      );
    return pod;
  }

  #describe(object: Pod): PlanPod {
    const found = findApplication(object, this.dump);
    const application = this.#applications.get(found.name) ?? found;
    this.#applications.set(application.name, application);
    // A template that names a node sends every replacement there.
    const fixedNode = application.spec?.template?.spec.nodeName;
    const spec = fixedNode === undefined ? object.spec : pinnedTo(fixedNode, object.spec);
    const node = this.dump.find<Node>('Node', spec.nodeName);
    const isOnWorkingNode = node !== undefined && !isNotReady(node);
    const isUnready =
      (readyCondition(object)?.status ?? 'True') !== 'True' || object.status?.phase === 'Pending';
    return {
      object,
      view: { ...this.#views.of({ ...object, spec: { ...spec, schedulerName } }), terminating: false },
      usage: readDumpedUsage(object, this.dump, this.warn) ?? this.#usages.get(application.name),
      application,
      budgets: this.disruptions.budgetsOf(object),
      belongsToNode: isNodePod(object),
      isFailing: isOnWorkingNode && isUnready,
      isHealthy: isOnWorkingNode && !isUnready,
      isPlaceholder: isPlaceholder(spec),
    };
  }
}

function isPlaceholder({ priority = 0, containers }: PodSpec): boolean {
  if (priority < expendablePriorityCutoff) return true;
  return priority < 0 && containers.every(({ image = '' }) => /(^|\/)pause\b/.test(image));
}

function pinnedTo(nodeName: string, spec: PodSpec): PodSpec {
  const nodeSelectorTerms = [
    { matchFields: [{ key: 'metadata.name', operator: 'In' as const, values: [nodeName] }] },
  ];
  const nodeAffinity = { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms } };
  return { ...spec, affinity: { ...spec.affinity, nodeAffinity }, tolerations: [{ operator: 'Exists' }] };
}

/** Returns a value that is the same for replicas that can take each other's place. */
export function identityOf({ view, application }: PlanPod): object {
  return view.claims.length > 0 || application.kind === 'Pod' ? view : view.shape;
}

export function groupByApplication(pods: readonly PlanPod[]): ReadonlyMap<Application, readonly PlanPod[]> {
  return groupedBy(pods, ({ application }) => application);
}
