import { drawDeletion } from '../component/objects/lifecycle.ts';
import type { RandomStream } from '../../engine/core/random-streams.ts';
import type { Weighted } from '../weights.ts';
import type { Features } from './features.ts';

export type Fields = Readonly<Record<string, unknown>>;

export interface Manifest extends Fields {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: { readonly name: string; readonly namespace?: string } & Fields;
}

/** Timeline actions, each with its time in milliseconds after the start of the operation or fault. */
export type Actions = readonly (readonly [afterMillis: number, action: Fields])[];

/** A component and the resource that it writes, as perturbation steps name them. The default is any resource. */
export type Writer = readonly [component: string, resource?: string];

/** Something that an operator does. Its weight is higher if it exercises a feature that the application has. */
export interface Operation extends Weighted {
  readonly generate: () => Actions;
  /** The writes that it causes, if they are not the application's usual ones. */
  readonly writers?: readonly Writer[];
}

export function operation(weight: number, generate: () => Actions, writers?: readonly Writer[]): Operation {
  return { weight, generate, ...(writers && { writers }) };
}

/** The generated nodes and settings that applications can refer to. */
export interface ClusterShape {
  readonly servers: readonly string[];
  readonly agents: readonly string[];
  /** An additional agent and an additional server that join during the run, in some seeds. */
  readonly joiningAgent: string | undefined;
  readonly joiningServer: string | undefined;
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
  /** The selector of its pods, if it has any. */
  readonly pods?: Fields;
  /** Its operations by name. A few of them are performed, one after another. */
  readonly operations: Readonly<Record<string, Operation>>;
  /** The operation that must come first, if any. */
  readonly firstOperation?: Operation;
  /** The time that its controllers usually need after an operation. Defaults to that of a small rollout. */
  readonly settleMillis?: number;
  /** What happens before the cluster starts. */
  readonly initialActions?: readonly Fields[];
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

/** Performs an action, and usually reverts it after at most `millisMax`. The cluster must converge either way. */
export function reverted(random: RandomStream, first: Fields, second: Fields, millisMax = 4000): Actions {
  if (random.chance(0.15)) return [[0, first]];
  return [
    [0, first],
    [random.between(100, random.chance(0.4) ? 1000 : millisMax), second],
  ];
}

export function deletionOf(random: RandomStream, object: Manifest): Fields {
  const { propagationPolicy = 'Background', gracePeriodSeconds } = drawDeletion(random);
  const grace = gracePeriodSeconds !== undefined && { 'grace-period': `${gracePeriodSeconds}s` };
  return { delete: { ...referenceTo(object), cascade: propagationPolicy.toLowerCase(), ...grace } };
}

/** The writes that follow the deletion of an owner. */
export const collectorWriters: readonly Writer[] = [['garbage-collector']];

/** Deletes an object with a random cascade mode, and usually creates `again` under the same name. */
export function deleteAndRecreate(random: RandomStream, object: Manifest, again = object): Actions {
  const deletion = deletionOf(random, object);
  if (random.chance(0.15)) return [[0, deletion]];
  // The first attempt creates nothing if the object is still terminating.
  return [...inTurn(random, deletion, { apply: again }), [3000, { apply: again }]];
}
