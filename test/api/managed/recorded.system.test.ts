import { expect, it } from 'vitest';

import { mapOf } from '../../../src/api/formats/json.ts';
import type { JsonMap } from '../../../src/api/formats/json.ts';
import { applyConfiguration } from '../../../src/api/managed/apply.ts';
import { entriesOf } from '../../../src/api/managed/entries.ts';
import type { ManagedFieldsEntry } from '../../../src/api/managed/entries.ts';
import { FieldSet, fieldSetFromV1, pathText } from '../../../src/api/managed/field-set.ts';
import { trackUpdate } from '../../../src/api/managed/tracking.ts';
import { applyMergePatch } from '../../../src/api/patch/merge-patch.ts';
import { canonicalize } from '../../../src/api/schema/canonical.ts';
import { withDefaults } from '../../../src/api/schema/defaults.ts';
import { structNamed } from '../../../src/api/schema/library.ts';
import type { Struct } from '../../../src/api/schema/schema.ts';
import { finish } from '../../../src/base/sliced.ts';
import { describeRecordedRequests, recordedText } from '../recorded.ts';

interface Case {
  readonly id: string;
  readonly method: string;
  readonly path: string;
  readonly body?: JsonMap;
  readonly ct?: string;
  readonly headers?: Readonly<Record<string, string>>;
}

interface RecordedResponse {
  readonly id: string;
  readonly status: number;
  readonly body?: JsonMap;
}

/**
 * Kinds whose field ownership depends only on the schema, because no allocator or admission plugin modifies
 * them.
 */
const kinds: Readonly<Record<string, string>> = {
  configmaps: 'v1.ConfigMap',
  deployments: 'apps/v1.Deployment',
  roles: 'rbac.authorization.k8s.io/v1.Role',
};

describeRecordedRequests('managedFields compared with recorded kube-apiserver responses', () => {
  const responses = new Map(
    lines<RecordedResponse>('wire/golden.jsonl').map((response) => [response.id, response]),
  );
  const states = new Map<string, JsonMap>();
  let compared = 0;
  for (const one of lines<Case>('wire/cases.jsonl').filter(({ id }) => id.startsWith('ssa-'))) {
    const url = new URL(one.path, 'http://server');
    const [, , resource = '', name = '', sub] =
      /namespaces\/([^/]+)\/([^/]+)\/?([^/]*)\/?(.*)$/.exec(url.pathname) ?? [];
    const type = kinds[resource];
    const agent = Object.entries(one.headers ?? {}).find(([header]) => /^user-agent$/i.test(header))?.[1];
    // Without a fieldManager parameter, the manager is the product name in the User-Agent header.
    const manager = url.searchParams.get('fieldManager') ?? (agent === '' ? 'unknown' : agent?.split('/')[0]);
    const isWrite = one.method === 'PATCH' || one.method === 'POST' || one.method === 'PUT';
    if (type === undefined || manager === undefined || one.body === undefined || !isWrite || sub) continue;
    const response = responses.get(one.id);
    if (response !== undefined && ![200, 201, 409].includes(response.status)) continue;
    if (response?.status === 409 && !String(response.body?.['message']).startsWith('Apply failed')) continue;
    it(one.id, () => {
      const struct = structNamed(type);
      const key = `${resource}/${name || String(mapOf(one.body?.['metadata'])['name'])}`;
      const before = states.get(key);
      const force = ['true', 'maybe'].includes(url.searchParams.get('force') ?? '');
      const writer = {
        manager,
        apiVersion: type.slice(0, type.lastIndexOf('.')),
        subresource: '',
        time: '2026-12-18T00:00:00Z',
        resetFields: new FieldSet(),
      };
      if (one.ct !== 'application/apply-patch+yaml') {
        const patched = one.method === 'PATCH' ? applyMergePatch(before, one.body) : one.body;
        states.set(
          key,
          finish(trackUpdate(before, canonicalWithDefaults(patched as JsonMap, struct), struct, writer)),
        );
      } else {
        // An apply to the main resource ignores the status.
        const { status: _, ...applied } = one.body ?? {};
        const result = finish(applyConfiguration(before, applied, struct, writer, force));
        if (!result.ok) {
          expect(response?.status).toBe(409);
          const causes = (mapOf(response?.body?.['details'])['causes'] as JsonMap[]).map(
            ({ field }) => field,
          );
          expect(result.error.flatMap(({ fields }) => [...fields.paths()].map(pathText))).toEqual(causes);
          compared++;
          return;
        }
        states.set(key, canonicalWithDefaults(result.value, struct));
      }
      if (response?.body === undefined) return;
      expect(response.status).not.toBe(409);
      const after = states.get(key)!;
      const entries = managedFieldsOf(response.body);
      if (entries !== undefined) {
        expect(textsOf(entriesOf(after))).toEqual(textsOf(entries));
        compared++;
      }
      for (const field of ['data', 'rules']) {
        if ('kind' in response.body) expect(after[field]).toEqual(response.body[field]);
      }
    });
  }

  it('compared more than ten responses', () => {
    expect(compared).toBeGreaterThan(10);
  });
});

function canonicalWithDefaults(object: JsonMap, struct: Struct): JsonMap {
  const first = canonicalize(object, struct);
  if (!first.ok) throw new Error(first.error);
  const second = canonicalize(withDefaults(first.value.value, struct), struct);
  if (!second.ok) throw new Error(second.error);
  return second.value.value;
}

function managedFieldsOf(body: JsonMap): readonly ManagedFieldsEntry[] | undefined {
  return (body['/metadata/managedFields'] ?? mapOf(body['metadata'])['managedFields']) as
    | ManagedFieldsEntry[]
    | undefined;
}

function textsOf(entries: readonly ManagedFieldsEntry[]): Readonly<Record<string, string>> {
  return Object.fromEntries(
    entries.map(({ manager, operation, fieldsV1 }) => [
      `${manager} ${operation}`,
      JSON.stringify(fieldSetFromV1(fieldsV1)?.toFieldsV1()),
    ]),
  );
}

function lines<T>(path: string): T[] {
  return recordedText(path)
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => JSON.parse(line) as T);
}
