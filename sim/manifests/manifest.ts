/** sim/manifests turns a user's manifests into a validated list of objects, in the order of installation. */

import type { Resource } from '../../src/api/meta/resource.ts';
import type { ApiObject, NewObject } from '../../src/api/types/meta.ts';
import type { YamlPath } from '../../src/api/yaml/node.ts';

/** An object that the operator applies. */
export interface Manifest {
  readonly object: NewObject<ApiObject>;
  /** The user's object, if `object` has been adapted to the simulated cluster. */
  readonly original?: NewObject<ApiObject>;
  readonly resource: Resource;
  /** The file and line of the object, such as `web.yaml:12`. */
  readonly location: string;
  /** Returns the file and line of a field, or of the nearest enclosing field that the file has. */
  readonly locate?: (path: YamlPath) => string;
  /** Set if the object's file is a chart's template or a kustomization's resource. */
  readonly renderedBy?: 'helm' | 'kustomize';
  /** Set if the user did not write the object. `location` is then that of the object which needs it. */
  readonly isStandIn?: true;
  /** The objects of the catalog's `sources` from which this one results. A placeholder has none. */
  readonly sources?: readonly NewObject<ApiObject>[];
  /** The custom resource that the user wrote instead of this object, such as a Rollout (translations.ts). */
  readonly translatedFrom?: NewObject<ApiObject>;
  /** Set if an object of Flux or Argo CD deploys this one. */
  readonly release?: Release;
  /** The keys of a Secret or ConfigMap whose values differ each time that its chart is rendered. */
  readonly randomKeys?: readonly string[];
  /** Set if the object is a hook of Helm or Argo CD. */
  readonly hook?: Hook;
  /** Set if Argo CD applies the object, which it does in ascending waves. A hook has a weight instead. */
  readonly wave?: number;
  /** How long its release waits for a workload that makes no progress. Without it, nothing is awaited. */
  readonly healthTimeoutMillis?: number | undefined;
  /** The owners that the object names without a UID (owners.ts). */
  readonly owners?: readonly Owner[];
}

/** A Flux Kustomization, a HelmRelease, an Argo CD Application, or one of the charts in a directory. */
export interface Release {
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
  /** The file and line of its values or patches, or else of the object. */
  readonly location: string;
}

/** Keeps an object in its release when it is copied into a scenario. The value is that of `releaseKeyOf`. */
export const releaseAnnotation = 'drydock.dev/release';

/** Lists the releases and workloads that must be healthy before an object is applied, as `releaseKeyOf` names them. */
export const awaitsAnnotation = 'drydock.dev/awaits';

/** Marks a workload whose replicas Argo CD sets only when it creates it. */
export const keptReplicasAnnotation = 'drydock.dev/keeps-replicas';

/** Marks the objects of a release that creates them again if it cannot update them. */
export const forcedAnnotation = 'drydock.dev/forced';

export function releaseKeyOf({ kind, namespace, name }: Omit<Release, 'location'>): string {
  return `${kind} ${namespace}/${name}`;
}

export function annotatedRelease({ metadata }: NewObject<ApiObject>, location: string): Release | undefined {
  const [, kind, namespace = '', name = ''] =
    /^(\w+) ([^/]*)\/(.*)/.exec(metadata.annotations?.[releaseAnnotation] ?? '') ?? [];
  return kind === undefined ? undefined : { kind, namespace, name, location };
}

/** A part of the input that no run tests, because it cannot be rendered, is invalid, or needs an operator. */
export interface Unsimulated {
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
  readonly location: string;
  /** The cause, and the remedy if there is one. It continues "is not simulated, because". */
  readonly reason: string;
  /** False for an invalid object that is not a workload. */
  readonly deploysPods: boolean;
  /** Set for a detail of a release whose workloads are still tested. It fails only the strictest gate. */
  readonly isMinor?: true;
  /** Set if the real deployer cannot build it either. */
  readonly isRejected?: boolean;
  /** The path of its source, if that is not known to be in this repository. */
  readonly absentPath?: string;
}

export interface Owner {
  /** The position in `metadata.ownerReferences`. */
  readonly index: number;
  readonly resource: Resource;
  readonly name: string;
}

export interface Hook {
  /** Whether the hook runs before or after the other objects of its chart, or only in Helm's other command. */
  readonly phase: 'pre' | 'sync' | 'post' | 'skipped';
  /** Set if Argo CD runs the hook. Only it has the phase `sync`, among the other objects. `weight` is the wave. */
  readonly isArgo?: true;
  readonly command: 'install' | 'upgrade';
  readonly weight: number;
  readonly deletePolicies: readonly string[];
  /** Helm's `--timeout`. Without it, the next objects are applied even if the hook does not complete. */
  readonly timeoutMillis: number | undefined;
}

/** Returns the name by which errors and notices refer to an object, such as `Deployment web`. */
export function titleOf({ kind, metadata }: NewObject<ApiObject>): string {
  return `${kind} ${metadata.name ?? metadata.generateName}`;
}

/** Returns the namespace of an object, or undefined if its kind is cluster-scoped. */
export function namespaceOf({ object, resource }: Pick<Manifest, 'object' | 'resource'>): string | undefined {
  return resource.namespaced ? (object.metadata.namespace ?? 'default') : undefined;
}

/** Returns a key that is equal for two versions of one object. */
export function identityOf(manifest: Pick<Manifest, 'object' | 'resource'>): string {
  const { object, resource } = manifest;
  return `${resource.group}/${titleOf(object)} ${namespaceOf(manifest) ?? ''}`;
}
