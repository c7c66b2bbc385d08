/** The variables and functions of CEL assertions. docs/reference/checkers.md#assertions describes them. */

import { environmentOf } from '../../../src/api/cel/cel.ts';
import type { Environment } from '../../../src/api/cel/environment.ts';
import { EvaluationError } from '../../../src/api/cel/failure.ts';
import { global, member } from '../../../src/api/cel/functions.ts';
import { valueOfJson } from '../../../src/api/cel/json-values.ts';
import { bool, dyn, listOf, mapOf, string } from '../../../src/api/cel/types.ts';
import { Mapping, PlainList, type List, type Value } from '../../../src/api/cel/values.ts';
import type { JsonMap } from '../../../src/api/formats/json.ts';
import { builtinResources } from '../../../src/api/meta/resources.ts';
import { structNamed } from '../../../src/api/schema/library.ts';
import { typeName, type StructType } from '../../../src/api/schema/schema.ts';
import { structFromOpenApi } from '../../../src/api/schema/structural.ts';
import type { ApiObject } from '../../../src/api/types/meta.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import { suggestion } from '../../../src/base/nearest.ts';
import { objectLabel, type ClusterState } from '../../cluster/cluster-state.ts';
import { isReallyReady, isReallyRunning } from '../../cluster/pod-problems.ts';
import { rangeFunction, type Selections } from './selections.ts';

/** What an evaluation reads, and where it records the objects that the expression named. */
export interface Evaluation {
  readonly state: ClusterState;
  readonly named: Set<string>;
}

interface GroupKind {
  readonly group: string;
  readonly kind: string;
}

interface Definition extends ApiObject {
  readonly spec: {
    readonly group: string;
    readonly names: { readonly kind: string };
    readonly versions?: readonly {
      readonly storage: boolean;
      readonly schema?: { readonly openAPIV3Schema?: JsonMap };
    }[];
  };
}

const definitions = { group: 'apiextensions.k8s.io', kind: 'CustomResourceDefinition' };

/** The built-in resources by plural name. Events are excluded, because the ground truth does not have them. */
const resourceVariables = new Map(
  builtinResources.filter(({ kind }) => kind !== 'Event').map((one) => [one.resource, one]),
);

const objectList = listOf(dyn);

/** Returns an environment whose functions read `current()` when they are called. */
export function assertionEnvironment(current: () => Evaluation, selections?: Selections): Environment {
  const objectsOf = (kind: string): readonly ApiObject[] => {
    const { state } = current();
    return state.list(resolveKind(kind, state));
  };
  const objectOf = (kind: string, namespace: string | undefined, name: string): Value => {
    const { state, named } = current();
    const ref = resolveKind(kind, state);
    const object = state.get(ref, namespace ?? 'default', name) ?? state.get(ref, namespace, name);
    if (object === undefined) {
      const names = state.list(ref).map(({ metadata }) => metadata.name);
      const where = namespace === undefined ? '' : ` in namespace ${namespace}`;
      throw new EvaluationError(`there is no ${kind} ${name}${where}${suggestion(name, names)}`);
    }
    named.add(objectLabel(object));
    return valueOfJson(object);
  };
  const podTest = (test: (pod: Pod, state: ClusterState) => boolean) => [
    member([dyn], bool, (value) => test(podOf(value, current().state), current().state)),
  ];
  const variables = [...resourceVariables.keys(), 'containers'].map((name) => [name, { type: objectList }]);
  return environmentOf(Object.fromEntries(variables), {
    functions: {
      objects: [global([string], objectList, (kind) => valueOfJson(objectsOf(kind)))],
      object: [
        global([string, string], dyn, (kind, name) => objectOf(kind, undefined, name)),
        global([string, string, string], dyn, objectOf),
      ],
      withLabels: [
        member([objectList, mapOf(string, string)], objectList, (objects, labels) => {
          const selected = withLabels(objects, labels);
          const text = [...labels.keys()].map((key) => `${String(key)}=${String(labels.get(key))}`).join(',');
          selections?.record(`the selector ${text}`, selected.length > 0);
          return selected;
        }),
      ],
      ...(selections && {
        [rangeFunction]: [
          member([dyn], dyn, (range) => {
            // The ranges count as one, because an expression may also cover kinds that the cluster does not have.
            selections.record(
              'the list of all()',
              range instanceof Mapping ? range.size > 0 : (range as List | null)?.length !== 0,
            );
            return range;
          }),
        ],
      }),
      isRunning: podTest(isReallyRunning),
      isServing: podTest(
        (pod, state) => isReallyReady(pod, state) && !state.pausedNodes.includes(pod.spec.nodeName ?? ''),
      ),
      hasCondition: [member([dyn, string], bool, hasCondition)],
    },
  });
}

/** Returns the value of a variable of the environment. */
export function variableOf(name: string, state: ClusterState): Value | undefined {
  if (name === 'containers')
    return valueOfJson(
      state
        .containers()
        .map((one) => (state.pausedNodes.includes(one.node) ? { ...one, ready: false } : one)),
    );
  const resource = resourceVariables.get(name);
  return resource && valueOfJson(state.list(resource));
}

/** Returns the schema of the objects in a variable of the environment. */
export function schemaOfVariable(name: string): StructType | undefined {
  // A resource with several versions is stored in the first.
  const found = builtinResources.find(({ resource }) => resource === name);
  const struct = found && structNamed(typeName(found.group, found.version, found.kind));
  return struct && { kind: 'struct', name: struct.name, struct };
}

/** Returns the schema in which the objects of `Kind` or `Kind.group` are stored. */
export function schemaOfKind(text: string, state: ClusterState): StructType | undefined {
  const builtin = builtinResources.find((one) => namesKind(text, one));
  if (builtin !== undefined) return schemaOfVariable(builtin.resource);
  const { spec } = state.list<Definition>(definitions).find((one) => namesKind(text, definedKind(one))) ?? {};
  const schema = spec?.versions?.find(({ storage }) => storage)?.schema?.openAPIV3Schema;
  return schema && { kind: 'struct', name: text, struct: structFromOpenApi(schema, text) };
}

function definedKind({ spec }: Definition): GroupKind {
  return { group: spec.group, kind: spec.names.kind };
}

function namesKind(text: string, { group, kind }: GroupKind): boolean {
  return text === kind || text === `${kind}.${group}`;
}

/** Resolves `Kind` or `Kind.group`. An unknown kind is an error, so that a typo does not give an empty list. */
function resolveKind(text: string, state: ClusterState): GroupKind {
  const custom = state.list<Definition>(definitions).map(definedKind);
  const kinds: readonly GroupKind[] = [...resourceVariables.values(), ...custom];
  const found = kinds.find((one) => namesKind(text, one));
  if (found !== undefined) return found;
  const names = kinds.map(({ kind }) => kind);
  throw new EvaluationError(`there is no kind ${text}${suggestion(text, names)}`);
}

function podOf(value: Value, state: ClusterState): Pod {
  const uid = fieldOf(value, 'metadata', 'uid');
  const object = typeof uid === 'string' ? state.byUid(uid) : undefined;
  if (object?.kind !== 'Pod') throw new EvaluationError('isRunning() and isServing() apply only to pods');
  return object as Pod;
}

function withLabels(objects: List, labels: Mapping): List {
  const keys = [...labels.keys()];
  return new PlainList(
    [...objects].filter((one) =>
      keys.every((key) => fieldOf(one, 'metadata', 'labels', key) === labels.get(key)),
    ),
  );
}

function hasCondition(object: Value, type: string): boolean {
  const conditions = (fieldOf(object, 'status', 'conditions') ?? []) as Iterable<Value>;
  return [...conditions].some((one) => fieldOf(one, 'type') === type && fieldOf(one, 'status') === 'True');
}

function fieldOf(value: Value, ...path: readonly Value[]): Value | undefined {
  return path.reduce<Value | undefined>(
    (at, key) => (at instanceof Mapping ? at.get(key) : undefined),
    value,
  );
}
