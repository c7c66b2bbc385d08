/** Records what happens to the pods of a real run, and what ties them to each other. */

import { mapOf } from '../../../src/api/formats/json.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import { endpointSlices, persistentVolumeClaims, pods } from '../../../src/client/resources.ts';
import type { Observations, ProcessEvent } from '../../checks/evidence/observations.ts';
import { isKind, type ClusterState, type ContainerProcess } from '../../cluster/cluster-state.ts';
import type { Checker, FactType, Observation } from '../../cluster/observations.ts';
import { workloadOf } from '../../cluster/pod-owner.ts';
import type { LiveAccess } from '../live-access.ts';

const eventsMax = 100_000;

export class PodObserver implements Checker {
  readonly name = 'pod-observer';
  readonly factTypes: readonly FactType[] = ['object-changed', 'container-changed'];
  readonly #live: LiveAccess;
  readonly #state: ClusterState;
  readonly #events: ProcessEvent[] = [];
  readonly #uptimes = new Map<string, { readonly fromMillis: number; untilMillis: number }[]>();
  readonly #ties = new Map<string, readonly [string, string]>();
  readonly #backends = new Set<string>();
  /** The latest pod that has had each address. One in the network of its host has that of the host. */
  readonly #byAddress = new Map<string, Pod>();
  /** The faults that impaired a pod without ending its containers at the last scan, with those pods. */
  #impaired = new Map<unknown, ReadonlySet<string>>();

  constructor(live: LiveAccess) {
    this.#live = live;
    this.#state = live.bus.state;
  }

  get observations(): Pick<Observations, 'events' | 'uptimes' | 'ties' | 'backends'> {
    return {
      events: this.#events,
      uptimes: this.#uptimes,
      ties: [...this.#ties.values()],
      backends: [...this.#backends],
    };
  }

  podAt(address: string): Pod | undefined {
    return this.#byAddress.get(address);
  }

  tie(a: string, b: string): void {
    this.#ties.set(`${a} ${b}`, [a, b]);
  }

  observe(observation: Observation): undefined {
    if (observation.type === 'container-changed' && observation.change === 'ended') {
      this.#add(eventOf(observation.process));
      this.#setUp(observation.process.podUid, false);
    }
    if (observation.type !== 'object-changed' || !isKind(observation.object, pods)) return;
    const { metadata, spec, status } = observation.object;
    if (status?.podIP !== undefined && observation.change !== 'DELETED')
      this.#byAddress.set(status.podIP, observation.object);
    if (observation.change === 'ADDED') this.#add({ pod: metadata.uid, node: '', isCreation: true });
    this.tie(metadata.uid, workloadOf(observation.object, this.#state).metadata.uid);
    for (const claim of claimsOf(observation.object))
      this.tie(metadata.uid, `${metadata.namespace}/${claim}`);
    for (const path of spec.volumes?.map((volume) => mapOf(volume['hostPath'])['path']) ?? [])
      if (typeof path === 'string' && spec.nodeName !== undefined)
        this.tie(metadata.uid, `${spec.nodeName}:${path}`);
  }

  /** Records the faults that no status reports, and which pods are up. */
  scan(): void {
    const state = this.#state;
    const impaired = new Map<unknown, ReadonlySet<string>>();
    const all = state.list(pods);
    const impair = (
      fault: unknown,
      affects: (pod: Pod) => boolean,
      more?: Pick<ProcessEvent, 'peers' | 'claim'>,
    ): void => {
      const victims = all.filter(affects).map(({ metadata }) => metadata.uid);
      for (const process of victims.flatMap((uid) => state.containers(uid)))
        if (this.#impaired.get(fault)?.has(process.podUid) !== true)
          this.#add({ ...eventOf(process), ...more });
      impaired.set(fault, new Set(victims));
    };
    const paused = this.#live.cluster.agents.filter(({ pausedUntilMillis }) => pausedUntilMillis > 0);
    for (const { name } of paused) impair(`paused ${name}`, ({ spec }) => spec.nodeName === name);
    for (const { name, isDiskFull } of this.#live.cluster.agents)
      if (isDiskFull) impair(`full ${name}`, ({ spec }) => spec.nodeName === name);
    for (const uid of state.fullClaims.keys())
      impair(
        uid,
        (pod) =>
          claimsOf(pod).some(
            (name) => state.get(persistentVolumeClaims, pod.metadata.namespace, name)?.metadata.uid === uid,
          ),
        { claim: uid },
      );
    for (const fault of state.podNetwork.active)
      impair(
        fault,
        ({ metadata }) => (fault.from ?? fault.to)?.has(metadata.uid) === true,
        fault.from && fault.to && { peers: [...fault.to] },
      );
    this.#impaired = impaired;
    for (const { metadata, spec } of all) {
      const isPaused = paused.some(({ name }) => name === spec.nodeName);
      this.#setUp(metadata.uid, !isPaused && state.containers(metadata.uid).length >= spec.containers.length);
    }
    this.#findBackends();
  }

  #findBackends(): void {
    for (const { name, namespace = 'default' } of this.#live.scenario.workload.service ?? []) {
      const addresses = this.#state
        .list(endpointSlices)
        .filter(
          ({ metadata }) =>
            metadata.namespace === namespace && metadata.labels?.['kubernetes.io/service-name'] === name,
        )
        .flatMap(({ endpoints }) => endpoints ?? [])
        .flatMap((endpoint) => endpoint.addresses);
      for (const pod of addresses.flatMap((address) => this.podAt(address) ?? []))
        this.#backends.add(pod.metadata.uid);
    }
  }

  #setUp(pod: string, isUp: boolean): void {
    const intervals = this.#uptimes.get(pod) ?? [];
    const open = intervals.find(({ untilMillis }) => untilMillis === Infinity);
    const { now } = this.#live.cluster;
    if (isUp && open === undefined)
      this.#uptimes.set(pod, [...intervals, { fromMillis: now, untilMillis: Infinity }]);
    else if (!isUp && open !== undefined) open.untilMillis = now;
  }

  #add(event: Omit<ProcessEvent, 'atMillis'>): void {
    const { now } = this.#live.cluster;
    if (now > 0 && this.#events.length < eventsMax) this.#events.push({ ...event, atMillis: now });
  }
}

function eventOf({ podUid, node, pod, container }: ContainerProcess): Omit<ProcessEvent, 'atMillis'> {
  return { pod: podUid, node, container: `${pod}/${container}` };
}

function claimsOf({ metadata, spec }: Pod): readonly string[] {
  return (spec.volumes ?? [])
    .map((volume) =>
      volume['ephemeral']
        ? `${metadata.name}-${volume.name}`
        : mapOf(volume['persistentVolumeClaim'])['claimName'],
    )
    .filter((name) => typeof name === 'string');
}
