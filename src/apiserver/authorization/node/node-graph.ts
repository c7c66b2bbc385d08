import { listOf, mapOf, textOf } from '../../../api/formats/json.ts';
import type { JsonMap } from '../../../api/formats/json.ts';
import type { ApiObject } from '../../../api/types/meta.ts';
import type { Pod } from '../../../api/types/pod.ts';
import { mirrorCache } from '../../watch/cache-mirror.ts';
import type { RegistryLookup } from '../../registry/registry-lookup.ts';
import type { Registry } from '../../registry/registry.ts';
import { referencesOf, volumeSecrets } from './pod-references.ts';

/**
 * Tracks which objects are related to which nodes: the pods on a node, the objects that they reference, the
 * volumes bound to their claims, and those volumes' secrets. Objects are keyed by `RESOURCE NAMESPACE/NAME`.
 */
export class NodeGraph {
  /** Edges from pods and the objects that they reference to nodes. */
  readonly #pods = new Edges();
  /** Edges from volumes and their secrets to claims. */
  readonly #volumes = new Edges();
  /** Edges from objects that name their node directly. */
  readonly #attachments = new Edges();
  readonly #slices = new Edges();
  readonly #sources: Registry[] = [];

  get isLoaded(): boolean {
    return this.#sources.every(({ cache }) => cache.ready);
  }

  start(registries: RegistryLookup): void {
    const follow = (
      [group, version, name]: readonly [group: string, version: string, name: string],
      edges: Edges,
      edgesOf: (object: ApiObject) => readonly (readonly [from: string, to: string])[],
    ): void => {
      const resource = registries.find(group, version, name);
      if (resource === undefined) return;
      this.#sources.push(registries.of(resource));
      mirrorCache(registries.of(resource), {
        reset: () => edges.clear(),
        changed(current, previous) {
          if (name === 'pods' && hasSameEdges(current, previous)) return;
          for (const [from, to] of previous === undefined ? [] : edgesOf(previous)) edges.remove(from, to);
          for (const [from, to] of current === undefined ? [] : edgesOf(current)) edges.add(from, to);
        },
      });
    };
    follow(['', 'v1', 'pods'], this.#pods, podEdges);
    follow(['', 'v1', 'persistentvolumes'], this.#volumes, volumeEdges);
    follow(['storage.k8s.io', 'v1', 'volumeattachments'], this.#attachments, namedNode('volumeattachments'));
    follow(['resource.k8s.io', 'v1', 'resourceslices'], this.#slices, namedNode('resourceslices'));
  }

  isRelated(node: string, resource: string, namespace: string, name: string): boolean {
    const object = `${resource} ${namespace}/${name}`;
    return (
      [this.#pods, this.#attachments, this.#slices].some((edges) => edges.has(object, node)) ||
      this.#volumes.from(object).some((claim) => this.#pods.has(claim, node))
    );
  }
}

/** A set of reference-counted directed edges. */
class Edges {
  readonly #counts = new Map<string, Map<string, number>>();

  add(from: string, to: string): void {
    const targets = this.#counts.getOrInsertComputed(from, () => new Map<string, number>());
    targets.set(to, (targets.get(to) ?? 0) + 1);
  }

  remove(from: string, to: string): void {
    const targets = this.#counts.get(from);
    const left = (targets?.get(to) ?? 0) - 1;
    if (left > 0) targets?.set(to, left);
    else targets?.delete(to);
    if (targets?.size === 0) this.#counts.delete(from);
  }

  has(from: string, to: string): boolean {
    return this.#counts.get(from)?.has(to) === true;
  }

  from(from: string): readonly string[] {
    return [...(this.#counts.get(from)?.keys() ?? [])];
  }

  clear(): void {
    this.#counts.clear();
  }
}

/**
 * Reports whether a pod update leaves its edges unchanged. A bound pod's references change only through
 * generated resource claims and ephemeral containers.
 */
function hasSameEdges(current: ApiObject | undefined, previous: ApiObject | undefined): boolean {
  const [after, before] = [current, previous].map((pod) => {
    const { spec, status } = mapOf(pod);
    const { resourceClaimStatuses, extendedResourceClaimStatus } = mapOf(status);
    return `${textOf(mapOf(spec)['nodeName'])} ${listOf(mapOf(spec)['ephemeralContainers']).length} ${JSON.stringify([resourceClaimStatuses, extendedResourceClaimStatus])}`;
  });
  return current?.metadata.uid === previous?.metadata.uid && after === before;
}

function podEdges(pod: ApiObject): (readonly [string, string])[] {
  const { spec, metadata } = pod as Pod;
  const { nodeName = '' } = spec;
  if (nodeName === '') return [];
  const place = `${metadata.namespace ?? ''}/`;
  return [
    [`pods ${place}${metadata.name}`, nodeName],
    ...referencesOf(pod as Pod).map(
      ({ resource, name }) => [`${resource} ${place}${name}`, nodeName] as const,
    ),
  ];
}

function volumeEdges(volume: ApiObject): (readonly [string, string])[] {
  const spec = mapOf((volume as unknown as JsonMap)['spec']);
  const { namespace, name } = mapOf(spec['claimRef']);
  if (textOf(name) === '') return [];
  const claim = `persistentvolumeclaims ${textOf(namespace)}/${textOf(name)}`;
  const secrets = volumeSecrets(spec).map(
    ({ name: secret, namespace: its }) => [`secrets ${its ?? textOf(namespace)}/${secret}`, claim] as const,
  );
  return [[`persistentvolumes /${volume.metadata.name}`, claim], ...secrets];
}

function namedNode(resource: string): (object: ApiObject) => (readonly [string, string])[] {
  return (object) => {
    const node = textOf(mapOf((object as unknown as JsonMap)['spec'])['nodeName']);
    return node === '' ? [] : [[`${resource} /${object.metadata.name}`, node]];
  };
}
