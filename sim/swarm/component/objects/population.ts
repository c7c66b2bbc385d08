import { mapOf } from '../../../../src/api/formats/json.ts';
import type { Draft } from '../api/api-model.ts';
import type { Choice, Plan } from '../plan.ts';
import { ObjectGenerator, type GeneratorOptions } from './generator.ts';
import { drawDeletion, drawForeignWrite, hold, release } from './lifecycle.ts';
import { holdFinalizer } from './vocabulary.ts';

/** Objects of one resource that users create, edit, delete and replace. */
export interface Population extends GeneratorOptions {
  /** Each is `name` or `namespace/name`. Without any, users only change and delete what the component creates. */
  readonly names?: readonly string[];
  /** Returns what is special about an object, as a merge patch for the minimal one. */
  readonly base?: (name: string, atMillis: number, namespace: string) => object;
  /** The fields, such as `status`, that some edits take from a new base. */
  readonly edits?: readonly string[];
  /** The resources whose objects can become owners. */
  readonly owners?: readonly GeneratorOptions['ref'][];
  /** Whether all objects exist from the start and are rarely deleted. */
  readonly isStable?: boolean;
}

export type Operation = (atMillis: number) => void;

const foreignOwner = { apiVersion: 'example.com/v1', kind: 'Operator', name: 'foreign', uid: 'foreign' };

/** Creates the first objects, and returns the operations that change the population. */
export function populate(plan: Plan, population: Population): Operation[] {
  const { random } = plan;
  const { ref, names = [], base = () => ({}), edits = [], isStable = false } = population;
  const generator = new ObjectGenerator(random, population);
  const keys = names.map((name) => (ref.namespaced && !name.includes('/') ? `default/${name}` : name));
  if (ref.namespaced && keys.length > 0 && random.chance(0.2))
    keys.push(random.pick(keys).replace(/.*\//, 'other/'));
  const drafts = new Map<string, Draft>();
  const create = (at: number, key: string): void => {
    const [name = '', namespace = ''] = key.split('/').toReversed();
    const metadata = { name, ...(ref.namespaced && { namespace }) };
    const special = mapOf(base(name, at, namespace));
    drafts.set(
      key,
      generator.create({ ...special, metadata: { ...mapOf(special['metadata']), ...metadata } }),
    );
    plan.create(at, ref, drafts.get(key)!);
  };
  const remove = (at: number, object: Choice): void => {
    const deletion = drawDeletion(random);
    const isHeld = random.chance(0.15);
    if (isHeld) plan.merge(at, ref, object, hold);
    plan.delete(at, ref, object, deletion);
    if ((isHeld || deletion.propagationPolicy !== undefined) && random.chance(0.7))
      plan.merge(
        at + plan.magnitude(1, 30_000),
        ref,
        object,
        release([holdFinalizer, 'orphan', 'foregroundDeletion']),
      );
  };
  const edit: Operation = (at) => {
    if (drafts.size === 0) return;
    const [key, draft] = random.pick([...drafts]);
    const edited = generator.edit(draft);
    if (edited === undefined) return;
    drafts.set(key, edited.object);
    plan.patch(at, ref, key, edited.patch, edited.subresource);
  };
  const operations = edits.map((field): Operation => (at) => {
    const path = field.split('.');
    const value = path.reduce<unknown>((parent, name) => mapOf(parent)[name], base('', at, 'default'));
    const patch = path.reduceRight(
      (child, name) => ({ [name]: child }),
      value ?? (null as unknown),
    ) as object;
    plan.patch(at, ref, random.integer(12), patch, path[0] === 'status' ? 'status' : undefined);
  });
  operations.push(
    otherControllers(plan, population, generator),
    ...(keys.length > 0 ? [edit, edit, edit] : []),
  );
  if (keys.length > 0 && random.chance(0.1)) {
    // Only a live read finds these objects, because they exist only while the watch is interrupted.
    plan.add(0, 'stale', { resource: ref.resource, for: `${plan.durationMillis}ms`, end: 'compact' });
    for (const key of keys) create(50, key);
    for (const key of keys) remove(plan.durationMillis - 50, key);
    return [...operations, (at) => remove(at, random.pick(keys))];
  }
  for (const key of keys)
    if (isStable || random.chance(0.7)) create(isStable || random.chance(0.6) ? 0 : plan.time(), key);
  if (isStable && random.chance(0.6)) return operations;
  operations.push((at) => remove(at, random.integer(12)));
  if (keys.length === 0) return operations;
  const inOrder =
    (first: typeof create, second: typeof create): Operation =>
    (at) => {
      const [key, gapMillis] = [random.pick(keys), plan.magnitude(1, 20_000)];
      // An informer that lists again sees a replacement as an update, and never sees a short-lived object.
      if (random.chance(0.4))
        plan.add(at, 'stale', { resource: ref.resource, for: `${gapMillis + 100}ms`, end: 'compact' });
      first(at, key);
      second(at + gapMillis, key);
    };
  return [
    ...operations,
    (at) => create(at, random.pick(keys)),
    inOrder(remove, create),
    inOrder(create, remove),
  ];
}

function otherControllers(
  plan: Plan,
  { ref, owners = [] }: Population,
  { resource }: ObjectGenerator,
): Operation {
  const { random } = plan;
  return (at) => {
    const object = random.integer(12);
    const flags = { controller: random.chance(0.6), blockOwnerDeletion: random.chance(0.5) };
    if (owners.length > 0 && random.chance(0.3)) {
      const owner = { resource: random.pick(owners).resource, object: random.integer(12) };
      return plan.add(at, 'set-owner', { resource: ref.resource, object, owner, ...flags });
    }
    const patches = [
      hold,
      release(),
      { metadata: { ownerReferences: null } },
      { metadata: { ownerReferences: [{ ...foreignOwner, ...flags }] } },
      { metadata: { labels: { app: random.pick(['web', 'db', null]) } } },
    ];
    plan.merge(
      at,
      ref,
      object,
      random.chance(0.3) ? drawForeignWrite(random, resource) : random.pick(patches),
    );
  };
}
