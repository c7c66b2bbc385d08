import type { RandomStream } from '../../core/random-streams.ts';
import { sometimes, type Features } from './features.ts';

export type Fields = Readonly<Record<string, unknown>>;

export interface Manifest extends Fields {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: { readonly name: string; readonly namespace?: string } & Fields;
}

/** Timeline actions, each with its time in milliseconds after the start of the operation or fault. */
export type Actions = readonly (readonly [afterMillis: number, action: Fields])[];

/** A component and the resource that it writes, as perturbation steps name them. */
export type Writer = readonly [component: string, resource: string];

/** The generated nodes and settings that applications can refer to. */
export interface ClusterShape {
  readonly servers: readonly string[];
  readonly agents: readonly string[];
  /** An additional agent that joins during the run, in some seeds. */
  readonly joiningAgent: string | undefined;
  readonly zones: readonly string[];
  /** The resource that pods request. Nodes may have barely enough of it. */
  readonly scarceResource: 'cpu' | 'memory' | 'pods';
}

export interface ApplicationContext {
  readonly random: RandomStream;
  readonly features: Features;
  readonly shape: ClusterShape;
  /** The name of the application's objects, and the value of its pods' `app` label. */
  readonly name: string;
  /** Undefined for `default`. */
  readonly namespace: string | undefined;
  /** The names of the applications with pods that were generated earlier in the same namespace. */
  readonly neighbours: readonly string[];
}

/** A group of objects, and what an operator can do with them. */
export interface Application {
  readonly objects: readonly Manifest[];
  /** The scenario's `behaviours` for its containers. */
  readonly behaviours?: readonly Fields[];
  /** How much of the scarce resource its pods request initially, in units. */
  readonly demand?: number;
  /** Generators of operations, by name. Each seed enables a subset of the names. */
  readonly operations: Readonly<Record<string, () => Actions>>;
  /** What the operator does when the faults end, so that the application can settle. */
  readonly finalActions?: readonly Fields[];
  /** The writes that its operations cause. Perturbations are aimed at them, and at those resources' informers. */
  readonly writers: readonly Writer[];
}

/** The writes that any change to a set of pods causes. */
export const podWriters: readonly Writer[] = [
  ['scheduler', 'pods/binding'],
  ['kubelet', 'pods'],
  ['garbage-collector', 'pods'],
];

export function manifest(
  type: `${string} ${string}`,
  { name, namespace }: { readonly name: string; readonly namespace?: string | undefined },
  fields: Fields = {},
  metadata: Fields = {},
): Manifest {
  const [apiVersion, kind] = type.split(' ') as [string, string];
  return { apiVersion, kind, metadata: { name, ...inNamespace(namespace), ...metadata }, ...fields };
}

export function inNamespace(namespace: string | undefined): { readonly namespace?: string } {
  return namespace === undefined ? {} : { namespace };
}

/** Returns the fields with which a step refers to an object. */
export function referenceTo({ kind, metadata }: Manifest): Fields {
  return { [kind.toLowerCase()]: metadata.name, ...inNamespace(metadata.namespace) };
}

export function mergePatch(object: Manifest, merge: Fields): Fields {
  return { patch: { ...referenceTo(object), merge } };
}

/** Returns a gap between two related actions. Half are so short that the first is still being processed. */
export function gapMillis(random: RandomStream): number {
  return random.chance(0.5) ? random.between(0, 150) : random.between(150, 3000);
}

/** Performs one action, and after a gap another that reverts or overtakes it. */
export function inTurn(random: RandomStream, first: Fields, second: Fields): Actions {
  return [
    [0, first],
    [gapMillis(random), second],
  ];
}

/** Deletes an object with a random cascade mode, and usually creates `again` under the same name. */
export function deleteAndRecreate(random: RandomStream, object: Manifest, again = object): Actions {
  const cascade = sometimes(random, 0.8, { cascade: random.pick(['background', 'foreground', 'orphan']) });
  const deletion = { delete: { ...referenceTo(object), ...cascade } };
  return random.chance(0.85) ? inTurn(random, deletion, { apply: again }) : [[0, deletion]];
}
