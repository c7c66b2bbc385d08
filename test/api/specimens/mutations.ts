import { listOf, mapOf, type JsonMap } from '../../../src/api/formats/json.ts';
import type { FieldType, Scalar, Struct } from '../../../src/api/schema/schema.ts';

type Path = readonly (string | number)[];

/** A path in an object and the value to set there. A value of undefined removes the field. */
export interface Mutation {
  readonly path: Path;
  readonly value: unknown;
}

const integers = [-1, 0, 1, 101, 70_000];
const anything = [{ a: 1 }, 'a'];

/**
 * Values on both sides of common validation bounds. `constructor` is included because every JavaScript object
 * inherits that property.
 */
const candidates: Readonly<Record<Scalar, readonly unknown[]>> = {
  string: ['', 'a', 'B_ c', '/a/../b', 'example.com/a', '192.0.2.7', '*', 'constructor', 'x'.repeat(300)],
  bool: [false, true],
  int32: integers,
  int64: [...integers, 2 ** 32 + 1],
  float64: [-1, 0, 1.5],
  bytes: ['', 'YQ=='],
  Quantity: ['-1', '0', '1', '0.0015', '5Gi'],
  IntOrString: [...integers, 'a', '0%', '150%'],
  Time: ['2002-02-02T00:00:00Z'],
  MicroTime: ['2002-02-02T00:00:00.000002Z'],
  raw: anything,
  any: anything,
  FieldsV1: [],
};

const keys = ['constructor', 'B_ c'];
const resourceNames = ['cpu', 'storage', 'hugepages-2Mi', 'hugepages-a', 'example.com/a', ...keys];

/**
 * Large types that many kinds embed. All their fields are mutated in the `home` kind. Other kinds mutate only
 * the fields in `elsewhere`, which have kind-specific rules.
 */
const sharedTypes: Readonly<
  Record<string, { readonly home: string; readonly elsewhere: readonly string[] }>
> = {
  'v1.PodSpec': {
    home: 'v1.Pod',
    elsewhere: ['restartPolicy', 'activeDeadlineSeconds', 'nodeName', 'hostNetwork'],
  },
  'v1.PersistentVolumeSpec': { home: 'v1.PersistentVolume', elsewhere: ['accessModes', 'storageClassName'] },
  'v1.PersistentVolumeClaimSpec': {
    home: 'v1.PersistentVolumeClaim',
    elsewhere: ['accessModes', 'storageClassName'],
  },
  'meta/v1.ObjectMeta': { home: 'v1.ConfigMap', elsewhere: ['name', 'namespace', 'labels', 'finalizers'] },
};

/**
 * Returns a mutation for each candidate value of each schema field, at any depth. Lists are also emptied and
 * given a duplicate item.
 */
export function mutationsOf(object: JsonMap, root: Struct): readonly Mutation[] {
  function* ofStruct(
    struct: Struct,
    held: unknown,
    path: Path,
    above: readonly Struct[],
  ): Generator<Mutation> {
    // A recursive type is followed only as deep as the object goes.
    if (held === undefined && above.includes(struct)) return;
    const shared = sharedTypes[struct.name];
    for (const { name, type } of struct.fields) {
      if (shared === undefined || shared.home === root.name || shared.elsewhere.includes(name))
        yield* ofType(type, mapOf(held)[name], [...path, name], [...above, struct]);
    }
  }

  function* ofType(
    type: FieldType,
    held: unknown,
    path: Path,
    above: readonly Struct[],
  ): Generator<Mutation> {
    if (held !== undefined) yield { path, value: undefined };
    if (type.kind === 'scalar') {
      const values =
        type.values === undefined ? candidates[type.scalar] : ['', 'constructor', ...type.values];
      for (const value of values) yield { path, value };
    } else if (type.kind === 'list') {
      const items = listOf(held);
      yield { path, value: [] };
      if (items.length > 0) yield { path, value: [...items, items[0]] };
      for (let i = 0; i < Math.max(1, items.length); i++)
        yield* ofType(type.element, items[i], [...path, i], above);
    } else if (type.kind === 'map') {
      const more = type.keyName === 'v1.ResourceName' ? resourceNames : keys;
      const entries = { ...Object.fromEntries(more.map((key) => [key, undefined])), ...mapOf(held) };
      for (const [key, item] of Object.entries(entries))
        yield* ofType(type.element, item, [...path, key], above);
    } else {
      yield { path, value: {} };
      yield* ofStruct(type.kind === 'struct' ? type.struct : type.object.struct, held, path, above);
    }
  }

  // Changing kind or apiVersion would produce an object of a different type.
  return [...ofStruct(root, object, [], [])].filter(
    ({ path: [first] }) => first !== 'kind' && first !== 'apiVersion',
  );
}

/** Returns only the mutations of fields that the object sets and of their siblings. */
export function nearMutationsOf(object: JsonMap, root: Struct): readonly Mutation[] {
  const has = (held: unknown, [step, ...path]: Path): boolean =>
    held !== undefined && (step === undefined || has((held as JsonMap)[step], path));
  return mutationsOf(object, root).filter(({ path }) => has(object, path.slice(0, -1)));
}

/** Returns a copy with the mutation applied, creating missing parents along the path. */
export function mutated(held: unknown, { path: [step, ...path], value }: Mutation): unknown {
  if (step === undefined) return value;
  if (typeof step === 'string')
    return { ...mapOf(held), [step]: mutated(mapOf(held)[step], { path, value }) };
  const item = mutated(listOf(held)[step], { path, value });
  return listOf(held).toSpliced(step, 1, ...(item === undefined ? [] : [item]));
}
