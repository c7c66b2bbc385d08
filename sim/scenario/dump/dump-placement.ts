import { isPodReady } from '../../../src/api/pods/state.ts';
import { claimsOf, selectedNodeAnnotation } from '../../../src/api/storage/binding.ts';
import type { NewObject } from '../../../src/api/types/meta.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import type { ApiClient } from '../../../src/client/api-client.ts';
import { persistentVolumeClaims, pods } from '../../../src/client/resources.ts';
import { applyManifests } from '../../cluster/admin/apply-manifests.ts';
import {
  find,
  patchObject,
  retryConflicts,
  withVersion,
  type Operator,
} from '../../cluster/admin/requests.ts';
import type { ClusterState } from '../../cluster/cluster-state.ts';
import { overrideResource } from '../../cluster/containers/override-resource.ts';
import type { Manifest } from '../../manifests/manifest.ts';
import { placeKeyOf, type PodPlace } from './dumped-pods.ts';
import type { DumpedCluster } from './read-dumped-cluster.ts';

const gate = 'drydock.dev/dump';
const pollMillis = 500;
/** The time for the last pods to reach the endpoints of their Services. */
const endpointsMillis = 2000;
/** How long the start waits for one more pod, in addition to the longest initial delay of a probe. */
const stallMillis = 120_000;

/**
 * Starts the pods of one run on their nodes in the dump. They bypass the scheduler, because a real placement can
 * violate a cordon, a taint or a spread constraint that came later. A scheduling gate holds all other pods
 * meanwhile, so that they cannot take the room.
 */
export class DumpPlacement {
  readonly #cluster: DumpedCluster;
  readonly #state: ClusterState;
  readonly #free: ReadonlyMap<string, PodPlace[]>;
  /** The places whose pod has not started, each with that pod once it has been created. */
  readonly #awaited: Map<PodPlace, NewObject<Pod> | undefined>;
  #createsInFlight = 0;
  #isOver = false;

  constructor(cluster: DumpedCluster, state: ClusterState) {
    this.#cluster = cluster;
    this.#state = state;
    this.#free = new Map(Array.from(cluster.places, ([key, places]) => [key, [...places]]));
    this.#awaited = new Map([...cluster.places.values()].flat().map((place) => [place, undefined]));
  }

  /** Returns a client whose new pods are placed until the dump has started. */
  wrap(client: ApiClient): ApiClient {
    return overrideResource(client, pods, (resource) => ({
      create: async (given, namespace) => {
        if (this.#isOver) return resource.create(given, namespace);
        const free = this.#freePlacesFor(given, namespace);
        const place = free.pop();
        this.#createsInFlight++;
        try {
          const created = await resource.create(withPlace(given, place), namespace);
          if (place !== undefined) this.#awaited.set(place, created);
          return created;
        } catch (error) {
          if (place !== undefined) free.push(place);
          throw error;
        } finally {
          this.#createsInFlight--;
        }
      },
    }));
  }

  /** Applies the dump's objects, and waits until its pods are ready. `operator` starts a new task at each call. */
  async start(manifests: readonly Manifest[], operator: () => Operator): Promise<void> {
    const placed = manifests.map((manifest) => {
      if (manifest.object.kind !== 'Pod') return manifest;
      const pod = manifest.object as Pod;
      const place = this.#freePlacesFor(pod).pop();
      if (place !== undefined) this.#awaited.set(place, pod);
      return { ...manifest, object: withPlace(pod, place) };
    });
    await applyManifests(placed, operator(), { isInstall: true });
    const idleMillisMax = stallMillis + 1000 * longestProbeDelaySeconds(this.#cluster.dump.pods);
    for (let idleMillis = 0; this.#awaited.size > 0 && idleMillis < idleMillisMax;) {
      const { size } = this.#awaited;
      await operator().sleep(pollMillis);
      for (const [place, pod] of this.#awaited) if (pod !== undefined) await this.#poll(place, pod, operator);
      idleMillis = this.#awaited.size < size ? 0 : idleMillis + pollMillis;
    }
    this.#isOver = true;
    for (const [place, pod] of this.#awaited)
      this.#addGap(place, pod === undefined ? 'was not created' : 'did not become ready');
    while (this.#createsInFlight > 0) await operator().sleep(pollMillis);
    for (const pod of this.#state.list(pods))
      if (pod.spec.schedulingGates?.some(({ name }) => name === gate) === true) await ungate(pod, operator());
    await operator().sleep(endpointsMillis);
  }

  #freePlacesFor(pod: NewObject<Pod>, namespace = pod.metadata.namespace): PodPlace[] {
    const located = { ...pod, metadata: { ...pod.metadata, namespace } } as Pod;
    return this.#free.get(placeKeyOf(located, this.#cluster.dump)) ?? [];
  }

  async #poll(place: PodPlace, { metadata }: NewObject<Pod>, operator: () => Operator): Promise<void> {
    const pod = this.#state.get(pods, metadata.namespace, metadata.name!);
    const { phase, reason = 'its containers exited' } = pod?.status ?? {};
    if (pod === undefined) this.#addGap(place, 'was deleted');
    else if (phase === 'Failed') this.#addGap(place, `failed: ${reason}`);
    else {
      await this.#requestVolumes(pod, operator);
      if (place.wasReady && phase !== 'Succeeded' && !isPodReady(pod)) return;
    }
    this.#awaited.delete(place);
  }

  /** Selects the node of each claim that has no volume, as the scheduler would have. */
  async #requestVolumes(pod: Pod, operator: () => Operator): Promise<void> {
    const { namespace } = pod.metadata;
    const patch = { metadata: { annotations: { [selectedNodeAnnotation]: pod.spec.nodeName } } };
    for (const name of claimsOf(pod)) {
      const claim = this.#state.get(persistentVolumeClaims, namespace, name);
      if (claim === undefined) continue;
      if ((claim.spec.volumeName ?? claim.metadata.annotations?.[selectedNodeAnnotation]) !== undefined)
        continue;
      const ref = { resource: persistentVolumeClaims, name, namespace };
      await patchObject(ref, { type: 'merge' }, () => patch, operator());
    }
  }

  #addGap({ application }: PodPlace, cause: string): void {
    this.#state.gaps.add({
      location: this.#cluster.file,
      subject: `${application} did not start as in the dump: a pod ${cause}`,
    });
  }
}

function withPlace(pod: NewObject<Pod>, place: PodPlace | undefined): NewObject<Pod> {
  const { schedulingGates = [], ...spec } = pod.spec;
  if (place !== undefined) return { ...pod, spec: { ...spec, nodeName: place.node } };
  if (spec.nodeName !== undefined) return pod;
  return { ...pod, spec: { ...spec, schedulingGates: [...schedulingGates, { name: gate }] } };
}

async function ungate({ metadata: { name, namespace = 'default' } }: Pod, operator: Operator): Promise<void> {
  await retryConflicts(`removing the scheduling gate of Pod ${name}`, operator, async () => {
    const current = await find({ resource: pods, name, namespace }, operator);
    if (current === undefined) return;
    const schedulingGates = current.spec.schedulingGates?.filter((one) => one.name !== gate);
    const patch = withVersion({ spec: { schedulingGates } }, current);
    await operator.api.resource(pods).patch(name, patch, { namespace, type: 'merge' });
  });
}

function longestProbeDelaySeconds(all: readonly Pod[]): number {
  return all
    .flatMap(({ spec }) => spec.containers)
    .flatMap(({ startupProbe, readinessProbe }) => [startupProbe, readinessProbe])
    .reduce((longest, probe) => Math.max(longest, probe?.initialDelaySeconds ?? 0), 0);
}
