import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import type { JsonMap } from '../../../src/api/formats/json.ts';
import { fieldSetOf } from '../../../src/api/managed/comparison.ts';
import { applyConfiguration } from '../../../src/api/managed/apply.ts';
import { entriesOf, fieldsOf } from '../../../src/api/managed/entries.ts';
import { FieldSet, pathText } from '../../../src/api/managed/field-set.ts';
import { apply } from '../../../src/api/managed/managers.ts';
import { trackUpdate } from '../../../src/api/managed/tracking.ts';
import type { Writer } from '../../../src/api/managed/tracking.ts';
import { canonicalize } from '../../../src/api/schema/canonical.ts';
import { structNamed } from '../../../src/api/schema/library.ts';
import { finish } from '../../../src/base/sliced.ts';
import { propertyRuns } from '../../thorough.ts';

const pod = structNamed('v1.Pod');
const configMap = structNamed('v1.ConfigMap');

function writer(manager: string): Writer {
  return {
    manager,
    apiVersion: 'v1',
    subresource: '',
    time: '2026-12-18T00:00:00Z',
    resetFields: new FieldSet(),
  };
}

const data = fc.dictionary(fc.constantFrom('a', 'b', 'c', 'd'), fc.constantFrom('1', '2'), {
  noNullPrototype: true,
});
const steps = fc.array(
  fc.record({ manager: fc.constantFrom('x', 'y', 'z'), data, force: fc.boolean(), isApply: fc.boolean() }),
  { maxLength: 12 },
);

/** Reference model of a flat map that stores the value and the owners of each key. */
class Model {
  values = new Map<string, string>();
  owners = new Map<string, Set<string>>();

  /** Returns the conflicting keys. If there are any, the model is unchanged. */
  apply(manager: string, desired: ReadonlyMap<string, string>, force: boolean): readonly string[] {
    const others = (key: string): string[] =>
      [...(this.owners.get(key) ?? [])].filter((one) => one !== manager);
    const conflicts = [...desired.keys()].filter(
      (key) => this.values.get(key) !== desired.get(key) && others(key).length > 0,
    );
    if (conflicts.length > 0 && !force) return conflicts;
    for (const [key, owners] of this.owners) {
      if (!owners.has(manager) || desired.has(key)) continue;
      owners.delete(manager);
      if (owners.size === 0) this.values.delete(key);
    }
    for (const [key, value] of desired) {
      const isSame = this.values.get(key) === value;
      this.owners.set(key, new Set([manager, ...(isSame ? others(key) : [])]));
      this.values.set(key, value);
    }
    return [];
  }

  update(manager: string, desired: ReadonlyMap<string, string>): void {
    for (const key of new Set([...this.values.keys(), ...desired.keys()])) {
      if (this.values.get(key) === desired.get(key)) continue;
      this.owners.set(key, desired.has(key) ? new Set([manager]) : new Set());
    }
    this.values = new Map(desired);
  }
}

describe('server-side apply on a map', () => {
  it('matches a reference model, including conflicts', async () => {
    await fc.assert(
      fc.property(steps, (list) => {
        const model = new Model();
        // One manager always owns a field, because apply treats objects without managedFields specially.
        const first = { metadata: { labels: { kept: 'yes' } }, data: {} };
        let object: JsonMap = finish(trackUpdate(undefined, first, configMap, writer('keeper')));
        for (const { manager, data: desired, force, isApply } of list) {
          const entries = new Map(Object.entries(desired));
          // Update and Apply operations under the same name count as different managers.
          const name = `${manager} ${isApply ? 'Apply' : 'Update'}`;
          if (isApply) {
            const expected = model.apply(name, entries, force);
            const result = finish(
              applyConfiguration(object, { data: desired }, configMap, writer(manager), force),
            );
            const fields = result.ok
              ? []
              : result.error.flatMap((conflict) => [...conflict.fields.paths()].map(pathText));
            expect([...new Set(fields)].filter((one) => one !== '.data').toSorted()).toEqual(
              expected.map((key) => `.data.${key}`).toSorted(),
            );
            if (result.ok) object = result.value;
          } else {
            model.update(name, entries);
            object = finish(trackUpdate(object, { ...object, data: desired }, configMap, writer(manager)));
          }
          expect(new Map(Object.entries((object['data'] ?? {}) as Record<string, string>))).toEqual(
            model.values,
          );
          for (const [key, owners] of model.owners) {
            const has = entriesOf(object).filter((entry) => fieldsOf(entry).has(['f:data', `f:${key}`]));
            const names = has.map(({ manager, operation }) => `${manager} ${operation}`);
            expect(names.toSorted(), key).toEqual([...owners].toSorted());
          }
        }
      }),
      { numRuns: propertyRuns(500) },
    );
  });
});

describe('server-side apply on lists', () => {
  const container = (name: string, image: string, args?: readonly string[]): JsonMap => ({
    name,
    image,
    ...(args === undefined ? {} : { args }),
  });

  it('merges items by key, preserves both orders and replaces atomic lists', () => {
    const live = {
      spec: { containers: [container('a', '1'), container('b', '1', ['x']), container('c', '1')] },
    };
    const applied = {
      spec: { containers: [container('c', '2'), container('b', '1', ['y']), container('new', '1')] },
    };
    const result = finish(apply(live, applied, pod, new Map(), 'me Apply'));
    expect(result.ok && result.value.object).toEqual({
      spec: {
        containers: [
          container('a', '1'),
          container('c', '2'),
          container('b', '1', ['y']),
          container('new', '1'),
        ],
      },
    });
  });

  it('removes an item only when its last owner stops applying it', () => {
    const applied = { spec: { containers: [container('a', '1'), container('b', '1')] } };
    const less = { spec: { containers: [container('a', '1')] } };
    const first = finish(apply({}, applied, pod, new Map(), 'x Apply'));
    const second =
      first.ok && finish(apply(first.value.object, applied, pod, first.value.managers, 'y Apply'));
    const third =
      second && second.ok && finish(apply(second.value.object, less, pod, second.value.managers, 'x Apply'));
    expect(third && third.ok && third.value.object).toEqual(applied);
    const fourth =
      third && third.ok && finish(apply(third.value.object, less, pod, third.value.managers, 'y Apply'));
    expect(fourth && fourth.ok && fourth.value.object).toEqual(less);
  });

  it('keys a port without a protocol by the default protocol', () => {
    const set = fieldSetOf({ spec: { containers: [{ name: 'c', ports: [{ containerPort: 80 }] }] } }, pod);
    expect([...set.paths()].map(pathText)).toContain(
      '.spec.containers[name="c"].ports[containerPort=80,protocol="TCP"].containerPort',
    );
  });
});

it('gives the creator ownership of all fields, including their parent maps', () => {
  const canonical = canonicalize({ metadata: { labels: { a: '1' } }, data: { k: 'v' } }, configMap);
  if (!canonical.ok) throw new Error('failed to canonicalize the test object');
  const [entry] = entriesOf(finish(trackUpdate(undefined, canonical.value.value, configMap, writer('me'))));
  expect(entry?.fieldsV1).toEqual({
    'f:data': { '.': {}, 'f:k': {} },
    'f:metadata': { 'f:labels': { '.': {}, 'f:a': {} } },
  });
});
