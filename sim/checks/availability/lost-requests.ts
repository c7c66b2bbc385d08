/**
 * Decides which failed requests are lost. A request is lost unless an injected fault, or the `exit` or `fail` of a
 * behaviour, has harmed a pod or a link that it needed.
 *
 * Invariants:
 * - It reads what the run has injected and what has happened to the pods, and never a diagnosis.
 * - Without such a fault or behaviour, every failed request is lost.
 */

import { isNodeReady } from '../../../src/api/nodes/node-state.ts';
import { claimsOf } from '../../../src/api/storage/binding.ts';
import type { Service } from '../../../src/api/types/service.ts';
import { nodes, persistentVolumeClaims, services } from '../../../src/client/resources.ts';
import { findBehaviour } from '../../cluster/containers/behaviour.ts';
import { dnsService } from '../../cluster/traffic/dns-pods.ts';
import { isServing } from '../operations/settled.ts';
import type { PodEvidence } from './evidence.ts';
import type { FailedRequest } from './outage-tracker.ts';
import type { Entrance } from './pod-explanations.ts';
import type { PodRecord } from './pod-history.ts';

/** The time in which a fault stops a pod, and in which a pod that has recovered is in every proxy's endpoints again. */
const slackMillis = 2000;

type Failure = Pick<
  FailedRequest,
  'sentMillis' | 'tried' | 'isSilent' | 'isDenied' | 'isOfServer' | 'quorum'
>;

/** What a request needs besides the pods of its Service and their dependencies. */
interface Hops {
  /** The Service of the ingress controller. */
  readonly controller?: Service | undefined;
  /** Whether it may have come from or through a node that has a fault. */
  readonly hasFaultyNode?: boolean;
}

export class LostRequests {
  readonly #evidence: PodEvidence;
  readonly #entrance: Entrance;
  /** A real run does not know which Services an application calls, or which endpoint a proxy has chosen. */
  readonly #isReal: boolean;
  /** Set while the outage lasts that a fault began, because its pods may be gone long before it ends. */
  #isInOutage = false;

  constructor(evidence: PodEvidence, entrance: Entrance, isReal = false) {
    this.#evidence = evidence;
    this.#entrance = entrance;
    this.#isReal = isReal;
  }

  succeeded(): void {
    this.#isInOutage = false;
  }

  isLost(service: Service, failure: Failure, { controller, hasFaultyNode = false }: Hops = {}): boolean {
    const { history, faults } = this.#evidence;
    const { sentMillis, tried } = failure;
    if (failure.isDenied === true) return true;
    const own = history.selectedBy(service);
    const reached = tried.flatMap((address) => own.findLast(({ ip }) => ip === address) ?? []);
    if (reached.some((record) => this.#isHarmed(record, sentMillis, false))) return false;
    const planned = reached.find((record) => this.#isStoppingOrNew(record));
    if (planned !== undefined) return !this.#isStale(service, planned, own, sentMillis);
    const mayBeOfLink = failure.isSilent === true || this.#isReal;
    const hasFaultyLink =
      hasFaultyNode ||
      faults.allImpairedMillis >= sentMillis ||
      reached.some((record) => this.#isHarmed(record, sentMillis, true));
    if (mayBeOfLink && hasFaultyLink) return false;
    // A working pod fails because of another one only if it has to take over its load, or needs it for a quorum.
    const needsOthers = (failure.isOfServer ?? failure.quorum) !== undefined || this.#isReal;
    const callees = own.some((record) => !this.#isStoppingOrNew(record)) ? this.#dependenciesOf(service) : [];
    const isExplained =
      this.#isInOutage ||
      ((needsOthers || reached.length === 0) && this.#lacksPods(service, sentMillis, needsOthers)) ||
      [controller ?? [], callees].flat().some((one) => this.#lacksPods(one, sentMillis, true));
    if (tried.length === 0) this.#isInOutage = isExplained;
    return !isExplained;
  }

  /** A pod that waits for a dependency is not new, because it would serve by now. */
  #isStoppingOrNew({ pod, deletedMillis, upMillis }: PodRecord): boolean {
    const waits = this.#evidence.state
      .containers(pod.metadata.uid)
      .some(({ failedDependency }) => failedDependency !== undefined);
    return deletedMillis !== undefined || (upMillis === undefined && !waits);
  }

  /** Reports whether a fault has kept a deleted pod in the endpoints, which a healthy control plane would not do. */
  #isStale(service: Service, record: PodRecord, own: readonly PodRecord[], sentMillis: number): boolean {
    const { state } = this.#evidence;
    return (
      state.injected.hasAny &&
      service.spec.publishNotReadyAddresses !== true &&
      sentMillis > (record.deletedMillis ?? Infinity) + this.#entrance.delayMillis + slackMillis &&
      own.some(({ pod }) => isServing(pod, state))
    );
  }

  /** Reports whether more of a Service's pods are harmed than have been replaced. */
  #lacksPods(service: Service, sentMillis: number, withLinks: boolean): boolean {
    const records = this.#evidence.history.selectedBy(service);
    const harmed = records.filter(
      (one) => one.upMillis !== undefined && this.#isHarmed(one, sentMillis, withLinks),
    );
    const sinceMillis = Math.min(...harmed.map(stoppedMillisOf));
    const replacements = records.filter(
      (one) =>
        one.createdMillis >= sinceMillis &&
        (one.upMillis ?? Infinity) + this.#lagMillis < sentMillis &&
        !harmed.includes(one),
    );
    return harmed.length > replacements.length;
  }

  get #lagMillis(): number {
    return slackMillis + (this.#entrance.registrationMillis ?? 0);
  }

  /** A pod is harmed during a fault. If it has stopped because of the fault, it is harmed until it serves again. */
  #isHarmed(record: PodRecord, sentMillis: number, withLinks: boolean): boolean {
    const faultMillis = this.#faultMillisOf(record, withLinks);
    if (faultMillis === -Infinity) return false;
    const hasStopped = stoppedMillisOf(record) <= faultMillis + slackMillis || record.upMillis === undefined;
    const upMillis = isServing(record.pod, this.#evidence.state) ? (record.upMillis ?? 0) : Infinity;
    return Math.max(faultMillis, hasStopped ? upMillis : 0) + this.#lagMillis >= sentMillis;
  }

  /** Returns the last time at which a pod had a fault. One of its node's links or agent leaves it running, and needs `withLinks`. */
  #faultMillisOf(record: PodRecord, withLinks: boolean): number {
    const { state, faults, network } = this.#evidence;
    const {
      pod,
      createdMillis,
      exitedMillis = Infinity,
      deletedMillis = Infinity,
      removedMillis = Infinity,
    } = record;
    const [{ now }, { uid, namespace }, { nodeName = '' }] = [network.world, pod.metadata, pod.spec];
    const node = state.get(nodes, undefined, nodeName);
    const claims = claimsOf(pod).map((name) => state.get(persistentVolumeClaims, namespace, name));
    const hasFaultNow =
      (node !== undefined && !isNodeReady(node)) ||
      claims.some((claim) => state.fullClaims.has(claim?.metadata.uid ?? '')) ||
      ((claims.length > 0 || pod.status?.reason === 'Evicted') && network.hasFaultyDisk?.(nodeName) === true);
    const [ofNode, ofHost] = [faults.since(nodeName, createdMillis), state.injected.untilMillis(nodeName)];
    const stopsPods = ofNode?.kind === 'power' || ofNode?.kind === 'pause';
    const hasStoppedWithHost = Math.abs(exitedMillis - ofHost) <= slackMillis && exitedMillis < deletedMillis;
    const times = [
      hasFaultNow && removedMillis === Infinity ? now : undefined,
      ofNode && (withLinks || stopsPods) && ofNode.firstMillis <= removedMillis
        ? ofNode.lastMillis
        : undefined,
      (withLinks || hasStoppedWithHost) && ofHost >= createdMillis && ofHost <= removedMillis
        ? ofHost
        : undefined,
      this.#statedFailureMillisOf(record),
      Math.min(state.injected.untilMillis(uid), now),
    ];
    return Math.max(...times.map((millis) => millis ?? -Infinity));
  }

  /** Returns the last time at which a behaviour's `exit` or `fail` acted on a pod. */
  #statedFailureMillisOf({
    pod,
    ip = '',
    lastExit,
    exitedMillis,
    downMillis = Infinity,
    deletedMillis = Infinity,
  }: PodRecord): number | undefined {
    const { network, behaviours } = this.#evidence;
    const running = network.containersAt(ip).filter(({ facts }) => facts.podUid === pod.metadata.uid);
    if (running.some(({ model }) => model?.isFailing)) return network.world.now;
    if (!this.#isReal)
      return lastExit?.hasExited || lastExit?.kill?.type === 'behaviour' ? exitedMillis : undefined;
    // A real container does not report why it has stopped.
    const isStated = pod.spec.containers.some((container) => {
      const { exit = 'never', fail } = findBehaviour(behaviours, pod, container) ?? {};
      return exit !== 'never' || fail !== undefined;
    });
    return isStated && downMillis < deletedMillis ? downMillis : undefined;
  }

  #dependenciesOf(service: Service): readonly Service[] {
    const { state, history, network } = this.#evidence;
    if (this.#isReal) return state.list(services);
    const found = new Set([service]);
    for (const caller of found)
      for (const { pod, ip = '' } of history.selectedBy(caller))
        for (const call of network.containersAt(ip).flatMap(({ calls }) => calls))
          for (const callee of [
            state.get(services, call.namespace ?? pod.metadata.namespace, call.service),
            state.get(services, dnsService.namespace, dnsService.name),
          ])
            if (callee !== undefined) found.add(callee);
    return [...found].slice(1);
  }
}

/** Returns when a pod last stopped serving, or Infinity. */
function stoppedMillisOf({
  downMillis = Infinity,
  deletedMillis = Infinity,
  upMillis = 0,
}: PodRecord): number {
  return downMillis < upMillis && deletedMillis < Infinity
    ? deletedMillis
    : Math.min(downMillis, deletedMillis);
}
