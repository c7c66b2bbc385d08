import { equalJson } from '../../../../src/api/formats/json.ts';
import { isPodTerminal, isPodTerminating } from '../../../../src/api/pods/state.ts';
import { claimsOf } from '../../../../src/api/storage/binding.ts';
import type { Node } from '../../../../src/api/types/node.ts';
import type { Pod } from '../../../../src/api/types/pod.ts';
import { namespaces, nodes, persistentVolumeClaims, pods } from '../../../../src/client/resources.ts';
import { actorOf, cacheNameOf, type ApiRequest } from '../../../cluster/api-request.ts';
import { isKind, objectLabel, tracksOfKind, type ClusterState } from '../../../cluster/cluster-state.ts';
import type { Track } from '../../../cluster/object-history.ts';
import type {
  Checker,
  FactType,
  InvolvedOperation,
  Observation,
  Violation,
} from '../../../cluster/observations.ts';
import { isFromUser } from '../control-plane-users.ts';
import { LeaderCaches } from './leader-caches.ts';
import { namesakesSince, versionsSince } from './past-versions.ts';
import { nameOf, type Neighbours, type Placed } from './scheduling-rules.ts';

/** A scheduler's choice of a node, with everything that it may have been based on. */
export interface Decision {
  readonly pod: Pod;
  readonly node: string;
  /** The versions of the chosen node that the scheduler may have seen, oldest first. */
  readonly nodeVersions: readonly Node[];
  readonly neighbours: Neighbours;
  /** Whether it certainly saw the current labels of the pod, and the current labels and taints of all nodes. */
  readonly knewTopology: boolean;
  /** False if it may have seen a deleted namesake of one of the pod's claims. */
  readonly knewClaims: boolean;
}

/** Why a decision was wrong. `detail` continues the sentence "POD was bound to NODE, ". */
export interface Misplacement {
  readonly detail: string;
  readonly others: readonly Pod[];
}

/** The revisions up to which a scheduler must know each resource, and the number of bindings sent by then. */
interface Knowledge {
  readonly pods: number;
  readonly nodes: number;
  readonly namespaces: number;
  readonly claims: number;
  readonly bindings: number;
  /** Whether it may count pods whose bindings it has not sent yet, as Kubernetes' scheduler does. */
  readonly bindsConcurrently?: boolean;
}

interface Attempt {
  readonly host: string;
  readonly guestRequest: ApiRequest | undefined;
  readonly node: string;
  readonly sequence: number;
  readonly atMillis: number;
  /** The revision up to which the scheduler must have known the pods when it decided. */
  readonly podsRevision: number;
  /** False once the scheduler may no longer count the pod: the request failed, or its cache was rebuilt. */
  isAssumed: boolean;
}

/** The number of objects that a violation names besides the pod and the node. */
const shownOthersMax = 10;

/**
 * The base of checkers of the scheduler's decisions. A decision is checked when its binding is sent, against every
 * state that the scheduler's caches may have shown, and is reported if the binding takes effect. The scheduler
 * must also count its own bindings that have not failed. Without `binding-sent` facts, as in real runs, a binding
 * is checked against the state in which it takes effect.
 */
export abstract class BindingChecker implements Checker {
  abstract readonly name: string;
  readonly factTypes: readonly FactType[] = [
    'object-changed',
    'cache-moved',
    'binding-sent',
    'binding-failed',
  ];
  exercised = false;
  readonly #caches = new LeaderCaches('kube-scheduler');
  /** The revisions of the last changes to node labels, node taints and namespaces, and of the last claim deletion. */
  readonly #changedAt = { labels: 0, taints: 0, namespaces: 0, claims: 0 };
  /** By pod UID. */
  readonly #attempts = new Map<string, Attempt[]>();
  /**
   * For unbound pods with claims, what the scheduler knew when they were created. Their binding waits for their
   * volumes, so it can be sent long after the decision.
   */
  readonly #knownAtCreation = new Map<string, Knowledge>();
  /** The violations of bindings that have not taken effect, by pod UID and node. */
  readonly #suspects = new Map<string, Map<string, Omit<Violation, 'atMillis'>>>();
  readonly #hasOwnSchedulingRules: boolean;
  #sequence = 0;

  constructor(hasOwnSchedulingRules = false) {
    this.#hasOwnSchedulingRules = hasOwnSchedulingRules;
  }

  /** Returns why the decision was wrong, whichever state the scheduler saw. */
  protected abstract check(decision: Decision, state: ClusterState): Misplacement | undefined;

  observe(observation: Observation, state: ClusterState): Violation | undefined {
    this.#caches.observe(observation);
    switch (observation.type) {
      case 'binding-sent':
        this.#sent(observation, state);
        return undefined;
      case 'binding-failed':
        for (const attempt of this.#attempts.get(observation.podUid) ?? []) attempt.isAssumed = false;
        return undefined;
      case 'cache-moved':
        if (observation.relisted) this.#relisted(observation);
        return undefined;
      case 'object-changed':
        return this.#changed(observation, state);
      default:
        return undefined;
    }
  }

  #relisted({ cache, informer }: Observation & { type: 'cache-moved' }): void {
    if (informer !== undefined && informer.resource !== 'pods') return;
    for (const attempt of [...this.#attempts.values()].flat()) {
      const { guestRequest } = attempt;
      if (
        guestRequest ? cache === cacheNameOf(guestRequest, 'pods') : informer?.component === 'kube-scheduler'
      )
        attempt.isAssumed = false;
    }
  }

  #changed(fact: Observation & { type: 'object-changed' }, state: ClusterState): Violation | undefined {
    const { object, previous, change, revision } = fact;
    if (isKind(object, pods)) return this.#podChanged(object, fact, state);
    const isRelabelled = (): boolean =>
      change !== 'MODIFIED' || !equalJson(object.metadata.labels, previous?.metadata.labels);
    if (isKind(object, nodes)) {
      const before = previous as Node | undefined;
      if (isRelabelled()) this.#changedAt.labels = revision;
      else if (!equalJson(object.spec, before?.spec)) this.#changedAt.taints = revision;
    } else if (isKind(object, namespaces) && isRelabelled()) this.#changedAt.namespaces = revision;
    else if (isKind(object, persistentVolumeClaims) && change === 'DELETED')
      this.#changedAt.claims = revision;
    return undefined;
  }

  #podChanged(
    pod: Pod,
    fact: Observation & { type: 'object-changed' },
    state: ClusterState,
  ): Violation | undefined {
    const { change, revision, atMillis } = fact;
    const { uid } = pod.metadata;
    const before = fact.previous as Pod | undefined;
    const node = pod.spec.nodeName;
    if (change === 'DELETED') {
      for (const byUid of [this.#attempts, this.#knownAtCreation, this.#suspects]) byUid.delete(uid);
      return undefined;
    }
    if (before === undefined && node === undefined && claimsOf(pod).length > 0)
      this.#knownAtCreation.set(uid, this.#knowledgeOf(this.#caches.leader, atMillis, state));
    // A pod that is created with a node name bypasses the scheduler.
    if (node === undefined || change === 'ADDED' || before?.spec.nodeName !== undefined) return undefined;
    if (this.#sequence === 0) {
      const exact = { pods: revision, nodes: revision, namespaces: revision, claims: revision, bindings: 0 };
      this.#decide(pod, node, undefined, exact, state);
    }
    // A program that binds pods is a scheduler, and the rules hold for it too.
    const isByHand =
      fact.request !== undefined && fact.request.guest === undefined && isFromUser(fact.request);
    const suspect = isByHand ? undefined : this.#suspects.get(uid)?.get(node);
    this.#suspects.delete(uid);
    this.#knownAtCreation.delete(uid);
    return suspect && { ...suspect, atMillis };
  }

  #sent(
    { host, podUid, node, guestRequest, atMillis }: Observation & { type: 'binding-sent' },
    state: ClusterState,
  ): void {
    const pod = state.byUid(podUid) as Pod | undefined;
    const known =
      guestRequest === undefined
        ? (this.#knownAtCreation.get(podUid) ?? this.#knowledgeOf(host, atMillis, state))
        : this.#guestKnowledgeOf(guestRequest, podUid, state);
    const attempt = {
      host,
      guestRequest,
      node,
      sequence: ++this.#sequence,
      atMillis,
      podsRevision: known.pods,
      isAssumed: true,
    };
    if (pod === undefined) return;
    const earlier = (this.#attempts.get(podUid) ?? []).filter((one) => one.node !== node);
    this.#attempts.set(podUid, [...earlier, attempt]);
    // A deposed leader's binding is fenced, and its caches may be older than `known`.
    const isDeposed =
      guestRequest === undefined && this.#caches.leader !== '' && this.#caches.leader !== host;
    if (pod.spec.nodeName === undefined && !isDeposed) this.#decide(pod, node, host, known, state);
  }

  #knowledgeOf(host: string, nowMillis: number, { history }: ClusterState): Knowledge {
    const seen = (resource: string): number => this.#caches.seen(history, host, resource, nowMillis);
    return knowledgeFrom(seen, this.#sequence);
  }

  #guestKnowledgeOf(request: ApiRequest, podUid: string, { history }: ClusterState): Knowledge {
    const waitsSinceMillis = this.#knownAtCreation.has(podUid)
      ? history.track(podUid)![0]!.atMillis
      : Infinity;
    const fromMillis = Math.min(request.decidedAfterMillis, waitsSinceMillis);
    // A guest that has no cache of a resource is checked against the current state.
    const seen = (resource: string): number =>
      history.oldestPosition(cacheNameOf(request, resource), fromMillis, request.sentAtMillis) ?? Infinity;
    const bindings = [...this.#attempts.values()]
      .flat()
      .reduce((last, { atMillis, sequence }) => (atMillis < fromMillis ? Math.max(last, sequence) : last), 0);
    return { ...knowledgeFrom(seen, bindings), bindsConcurrently: true };
  }

  #decide(pod: Pod, node: string, host: string | undefined, known: Knowledge, state: ClusterState): void {
    const { uid } = pod.metadata;
    const { history } = state;
    const nodeVersions = namesakesSince<Node>(history, { kind: 'Node', name: node }, known.nodes);
    if (
      nodeVersions.length === 0 ||
      !history.isRetained('Node', known.nodes) ||
      !history.isRetained('Pod', known.pods)
    )
      return;
    const honoursTaints = pod.spec.topologySpreadConstraints?.some((one) => one.nodeTaintsPolicy === 'Honor');
    const knewTopology =
      Math.max(this.#changedAt.labels, honoursTaints === true ? this.#changedAt.taints : 0) <= known.nodes &&
      versionsSince(history.track(uid), known.pods).every(({ metadata }) =>
        equalJson(metadata.labels, pod.metadata.labels),
      );
    const neighbours = this.#neighbours(uid, host, known, state);
    const knewClaims = this.#changedAt.claims <= known.claims;
    const wrong = this.check({ pod, node, nodeVersions, neighbours, knewTopology, knewClaims }, state);
    if (wrong === undefined) return;
    const involved = [...wrong.others.slice(-shownOthersMax), pod];
    const suspect = {
      checker: this.name,
      message: `${nameOf(pod)} was bound to ${node}, ${wrong.detail}`,
      objects: [...involved.toReversed(), nodeVersions[0]!].map(objectLabel),
      operations: involved.flatMap((one) => this.#bindingOf(one)).toSorted((a, b) => a.atMillis - b.atMillis),
    };
    this.#suspects.set(
      uid,
      (this.#suspects.get(uid) ?? new Map<string, typeof suspect>()).set(node, suspect),
    );
  }

  #bindingOf(pod: Pod): readonly InvolvedOperation[] {
    return (this.#attempts.get(pod.metadata.uid) ?? [])
      .slice(-1)
      .map(({ atMillis, host, node, guestRequest }) => ({
        atMillis,
        actor: guestRequest ? actorOf(guestRequest) : `kube-scheduler on ${host}`,
        description: `bind ${objectLabel(pod)} to ${node}`,
      }));
  }

  #neighbours(own: string, host: string | undefined, known: Knowledge, state: ClusterState): Neighbours {
    const certain: Placed[] = [];
    const earlier: Placed[] = [];
    for (const pod of state.list(pods)) {
      const { uid } = pod.metadata;
      if (uid === own || isPodTerminal(pod)) continue;
      const { nodeName } = pod.spec;
      const track = state.history.track<Pod>(uid)!;
      const isInCache = nodeName !== undefined && track.at(-1)!.revision <= known.pods;
      const attempt = isInCache ? undefined : this.#attempts.get(uid)?.at(-1);
      const node = nodeName ?? attempt?.node;
      if (node === undefined) continue;
      if (!isInCache && !this.#countedVersions(track, known).every((one) => hasSameFootprint(one, pod)))
        continue;
      const wasSeen =
        isInCache ||
        (versionsSince(track, known.pods)[0]?.spec.nodeName === node && track[0]!.revision <= known.pods);
      const isAssumed =
        attempt?.isAssumed === true &&
        attempt.host === host &&
        attempt.node === node &&
        (nodeName !== undefined || !isPodTerminating(pod));
      if (wasSeen || isAssumed) certain.push({ pod, node });
      if (wasSeen || (isAssumed && attempt.sequence <= known.bindings)) earlier.push({ pod, node });
    }
    let possible: readonly Placed[] | undefined;
    const knewNamespaces = this.#changedAt.namespaces <= known.namespaces;
    return {
      nodes: new Map(state.list(nodes).map((node) => [node.metadata.name, node])),
      certain,
      earlier,
      possible: () => (possible ??= this.#possible(own, known, state)),
      ignoresSkew: this.#hasOwnSchedulingRules,
      namespaceLabels: (name) =>
        knewNamespaces ? state.get(namespaces, undefined, name)?.metadata.labels : undefined,
    };
  }

  /** Returns the versions that the scheduler may count. An assumed pod keeps its version until the binding is seen. */
  #countedVersions(track: Track<Pod>, known: Knowledge): readonly Pod[] {
    const versions = versionsSince(track, known.pods);
    const [oldest] = versions;
    if (oldest === undefined || oldest.spec.nodeName !== undefined) return versions;
    const { uid } = oldest.metadata;
    const decidedAt = (this.#attempts.get(uid) ?? []).map(({ podsRevision }) => podsRevision);
    const waitingSince = this.#knownAtCreation.get(uid)?.pods ?? known.pods;
    return versionsSince(track, Math.min(known.pods, waitingSince, ...decidedAt));
  }

  #possible(own: string, known: Knowledge, state: ClusterState): readonly Placed[] {
    const everywhere = state.list(nodes).map(({ metadata }) => metadata.name);
    const nodesOf = (pod: Pod): readonly string[] => {
      if (pod.spec.nodeName !== undefined) return [pod.spec.nodeName];
      if (known.bindsConcurrently === true) return everywhere;
      // A pod may be assumed on any node while it waits for its volumes, or after its attempts were dropped.
      if (claimsOf(pod).length > 0 || state.byUid(pod.metadata.uid) === undefined) return everywhere;
      return (this.#attempts.get(pod.metadata.uid) ?? []).map(({ node }) => node);
    };
    return tracksOfKind(state.history.ofKind('Pod'), pods)
      .flatMap((track) => this.#countedVersions(track, known))
      .filter(({ metadata }) => metadata.uid !== own)
      .flatMap((pod) => (isPodTerminal(pod) ? [] : nodesOf(pod).map((node) => ({ pod, node }))));
  }
}

function knowledgeFrom(seen: (resource: string) => number, bindings: number): Knowledge {
  return {
    pods: seen('pods'),
    nodes: seen('nodes'),
    namespaces: seen('namespaces'),
    claims: seen('persistentvolumeclaims'),
    bindings,
  };
}

/** Reports whether two versions of a pod have the same labels and requests. A resize changes the requests. */
function hasSameFootprint(a: Pod, b: Pod): boolean {
  const requests = ({ spec }: Pod): unknown =>
    [spec, ...spec.containers, ...(spec.initContainers ?? [])].map(
      ({ resources }) => resources?.requests ?? {},
    );
  return equalJson(a.metadata.labels, b.metadata.labels) && equalJson(requests(a), requests(b));
}
