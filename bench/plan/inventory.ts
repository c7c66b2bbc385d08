import { dumpedKinds, type ClusterDump } from '../../sim/manifests/dumps/cluster-dump.ts';
import { isNodePod, nodePodsOf, podsOnNode, type NodePods } from '../../sim/manifests/dumps/node-pods.ts';
import { admitPod } from '../../sim/manifests/dumps/pods.ts';
import { schedulerInputsOf } from '../../sim/manifests/dumps/scheduler-inputs.ts';
import { SharedParts } from '../../sim/manifests/dumps/shared-parts.ts';
import { isPodTerminal, isPodTerminating } from '../../src/api/pods/state.ts';
import type { Node } from '../../src/api/types/node.ts';
import type { Pod, PodSpec } from '../../src/api/types/pod.ts';
import type { PodDisruptionBudget } from '../../src/api/types/policy.ts';
import { appended } from '../../src/base/lists.ts';
import { controllerOf } from '../../src/controllers/ownership.ts';
import type { ObjectInput } from '../../src/scheduler/core.ts';
import { PodViews, type PodView } from '../../src/scheduler/state/pod-view.ts';
import { findApplication, type Application } from '../../sim/manifests/dumps/applications.ts';
import { Disruptions } from '../../sim/manifests/dumps/disruptions.ts';
import { readDumpedUsage } from '../scheduling/usage/inputs.ts';
import type { PodUsage } from '../scheduling/usage/model.ts';
import { isUnready, NodeTraits, type TraitNeed } from './node-traits.ts';
import { isNotReady, nameOf, withAddressLimit, withTaint } from './nodes.ts';
import { findIdleTemplates, replacementOf } from './templates.ts';
import { isSettled, unknownFieldsOf } from './vouches.ts';

const schedulerName = 'default-scheduler';
/** By default, the cluster autoscaler keeps no node for a pod of a lower priority. */
const expendablePriorityCutoff = -10;
const notReadyTaint = { key: 'node.kubernetes.io/not-ready', effect: 'NoSchedule' } as const;

export interface PlanView extends PodView {
  readonly needs: readonly TraitNeed[];
}

export interface PlanPod {
  readonly object: Pod;
  /** Its `nodeName` is the pod's present node. */
  readonly view: PlanView;
  /** The pod that its controller creates in its place. Undefined if it has no node or no known template. */
  readonly next: (Pick<PodView, 'shape' | 'claims'> & { readonly object: Pod }) | undefined;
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
  /** The pods that workloads will run again, but have none for now. Each list is for one workload and platform. */
  readonly templates: readonly (readonly PlanPod[])[];
  readonly traits: NodeTraits;
  /** The names of the applications that come from `--add`. */
  readonly added: ReadonlySet<string>;
  /** The values of `--vouch`. */
  readonly vouches: readonly string[];
  readonly disruptions: Disruptions;
  readonly objects: readonly ObjectInput[];
  readonly hasUsage: boolean;
  readonly warn: (line: string) => void;
  readonly #views = new PodViews();
  readonly #replacements = new SharedParts();
  readonly #applications = new Map<string, Application>();
  readonly #nodePods: NodePods;
  readonly #byNode: ReadonlyMap<string | undefined, readonly PlanPod[]>;
  /** The usage of one pod of each application, which stands for its pods that have no metrics yet. */
  readonly #usages = new Map<string, PodUsage>();
  /** The nodes on which each application has a pod. */
  readonly #nodesByApplication: ReadonlyMap<string, readonly Node[]>;
  readonly #podsOfNode = new WeakMap<Node, readonly PlanPod[]>();
  /** The names of the pods to which each remark applies. */
  readonly #remarks = new Map<string, string[]>();

  /** `nodes` are those of the dump, with their prices. */
  constructor(
    dump: ClusterDump,
    nodes: readonly Node[],
    warn: (line: string) => void,
    {
      added = new Set(),
      isMultiArch,
      vouches,
    }: {
      readonly added?: ReadonlySet<string>;
      readonly isMultiArch: boolean;
      readonly vouches: readonly string[];
    },
  ) {
    this.dump = dump;
    this.warn = warn;
    this.nodes = nodes
      .map(withAddressLimit)
      .map((node) => (isNotReady(node) ? withTaint(node, notReadyTaint) : node));
    this.added = added;
    this.vouches = vouches;
    this.disruptions = new Disruptions(dump);
    this.#nodePods = nodePodsOf(dump, warn);
    const active = dump.pods.filter((pod) => !isPodTerminal(pod));
    for (const pod of active) {
      const usage = readDumpedUsage(pod, dump, warn);
      if (usage !== undefined) this.#usages.set(findApplication(pod, dump).name, usage);
    }
    this.traits = new NodeTraits(dump, isMultiArch);
    this.#nodesByApplication = findProvenNodes(dump, active);
    this.hasUsage = this.#usages.size > 0;
    this.pods = active.filter((pod) => !isNodePod(pod)).flatMap((pod) => this.#admit(pod) ?? []);
    this.#byNode = Map.groupBy(this.pods, ({ view }) => view.nodeName);
    this.replicas = groupByApplication(this.pods);
    this.templates = [...findIdleTemplates(dump, active)].flatMap(([name, pods]) =>
      this.#describeIdle(name, pods),
    );
    this.objects = schedulerInputsOf(dump, active, warn);
    for (const [remark, [first, ...others]] of this.#remarks)
      warn(`pod ${first}${others.length > 0 ? ` (and ${others.length} more)` : ''}: ${remark}`);
  }

  /** Returns the DaemonSet and static pods of a node of the dump, or of a new one. Some may be pending. */
  podsOfNode(node: Node): readonly PlanPod[] {
    return this.#podsOfNode.getOrInsertComputed(node, () => {
      const pending: Pod[] = [];
      const bound = podsOnNode(this.#nodePods, node, (pod) => pending.push(pod));
      const dumped = this.#nodePods.byNode.get(nameOf(node));
      const isRunning = ({ metadata: { uid } }: Pod): boolean =>
        dumped?.some(({ metadata, spec }) => metadata.uid === uid && spec.nodeName !== undefined) ?? true;
      return [...bound, ...pending].map((object) => {
        const pod = this.#describe(object);
        // On a node that has other pods, the scheduler must decide whether a new daemon fits.
        return isRunning(object) ? pod : { ...pod, view: { ...pod.view, nodeName: undefined } };
      });
    });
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
    const isInDoubt = (vouch: string): boolean =>
      !isSettled(this.vouches, { vouch, application: findApplication(given, this.dump) });
    for (const field of new Set(
      unknownFieldsOf('Pod', given)
        .filter(({ vouch }) => isInDoubt(vouch))
        .map((each) => each.field),
    ))
      if (field !== 'spec.schedulerName') remark(`its ${field} is not modelled, and may restrict its nodes`);
    const { pod: object, changes } = admitPod(given, this.dump);
    for (const change of changes) remark(change);
    const pod = this.#describe(object);
    const { kind = 'Pod' } = controllerOf(given) ?? {};
    if (!(kind in dumpedKinds) && isInDoubt(kind))
      remark(
        `its controller, of kind ${kind}, may restrict its nodes, so only --drain and --shape move it: use --vouch ${kind} if it can run on any node`,
      );
    else if (!(pod.application.kind in dumpedKinds) && kind in dumpedKinds)
      remark(`its controller, of kind ${pod.application.kind}, is assumed to replace it on any node`);
    const { milliCpu, memoryBytes } = pod.view.shape.requests;
    if (milliCpu + memoryBytes === 0)
      remark(
        'it requests neither CPU nor memory, so the plan reserves none for it and may use too few nodes',
      );
    return pod;
  }

  /** No pod shows which platform such a template needs, so it counts once for each that the cluster has. */
  #describeIdle(name: string, pods: readonly Pod[]): readonly (readonly PlanPod[])[] {
    const application = { name, kind: name.split(' ')[0]!, spec: undefined };
    const proven = this.#nodesByApplication.get(name);
    const platformOf = (node: Node): string => JSON.stringify(this.traits.platformNeeds(pods[0]!, [node]));
    const platforms = proven === undefined ? [...Map.groupBy(this.nodes, platformOf).values()] : [proven];
    return platforms.map((nodes) =>
      pods.map(({ spec: { nodeName, ...spec }, ...given }) => {
        const { pod } = admitPod({ ...given, spec: nodeName ? pinnedTo(nodeName, spec) : spec }, this.dump);
        return { ...this.#describe(pod, nodes), application };
      }),
    );
  }

  #describe(object: Pod, proven?: readonly Node[]): PlanPod {
    const found = findApplication(object, this.dump);
    const application = this.#applications.get(found.name) ?? found;
    this.#applications.set(application.name, application);
    const template = application.spec?.template;
    const viewOf = (pod: Pod): PodView => {
      // A template that names a node sends every replacement there.
      const spec =
        template?.spec.nodeName === undefined ? pod.spec : pinnedTo(template.spec.nodeName, pod.spec);
      return this.#views.of({ ...pod, spec: { ...spec, schedulerName } });
    };
    const { spec } = object;
    const replacement =
      template === undefined || spec.nodeName === undefined
        ? undefined
        : this.#replacements.of(application.name, admitPod(replacementOf(object, template), this.dump).pod);
    const { shape, claims } = viewOf(replacement ?? object);
    const platforms = proven ?? this.#nodesByApplication.get(application.name) ?? this.nodes;
    const needs = [
      ...this.traits.platformNeeds(replacement ?? object, platforms),
      ...this.traits.softwareNeeds(replacement ?? object),
    ];
    const node = this.dump.find<Node>('Node', spec.nodeName);
    const isOnWorkingNode = node !== undefined && !isNotReady(node);
    return {
      object,
      view: { ...viewOf(object), terminating: false, needs },
      next: replacement && { object: replacement, shape, claims },
      usage: readDumpedUsage(object, this.dump, this.warn) ?? this.#usages.get(application.name),
      application,
      budgets: this.disruptions.budgetsOf(object),
      belongsToNode: isNodePod(object),
      isFailing: isOnWorkingNode && isUnready(object),
      isHealthy: isOnWorkingNode && !isUnready(object),
      isPlaceholder: isPlaceholder(spec),
    };
  }
}

/** A pod that fails may do so because of its node, so it counts only if its application has no other. */
function findProvenNodes(dump: ClusterDump, pods: readonly Pod[]): ReadonlyMap<string, readonly Node[]> {
  const bound = pods.filter(({ spec }) => dump.find('Node', spec.nodeName) !== undefined);
  const entries = Array.from(
    Map.groupBy(bound, (pod) => findApplication(pod, dump).name),
    ([name, replicas]) => {
      const ready = replicas.filter((pod) => !isUnready(pod));
      const nodes = (ready.length > 0 ? ready : replicas).map(({ spec }) =>
        dump.find<Node>('Node', spec.nodeName)!,
      );
      return [name, [...new Set(nodes)]] as const;
    },
  );
  return new Map(entries);
}

/** Returns the view with which the pod is scheduled. */
export function nextViewOf({ view, next }: PlanPod): PlanView {
  return next === undefined ? view : { ...view, shape: next.shape, claims: next.claims };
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
  return Map.groupBy(pods, ({ application }) => application);
}
