import { expect, it } from 'vitest';

import { encodeUtf8 } from '../../src/base/bytes.ts';
import { invalid } from '../../src/api/meta/errors.ts';
import type { Resource } from '../../src/api/meta/resource.ts';
import { builtinResources } from '../../src/api/meta/resources.ts';
import { typeName } from '../../src/api/schema/schema.ts';
import { decodeJson, decodeYaml } from '../../src/api/schema/decode.ts';
import type { FieldValidation } from '../../src/api/schema/decode.ts';
import type { ApiObject } from '../../src/api/types/meta.ts';
import { describeRecordedRequests, recordedText } from './recorded.ts';

interface Case {
  readonly id: string;
  readonly method: string;
  readonly path: string;
  readonly body?: unknown;
  readonly text?: string;
  readonly ct?: string | null;
  readonly pick?: readonly string[];
}

interface RecordedResponse {
  readonly id: string;
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Readonly<Record<string, unknown>>;
}

/** Cases that depend on server steps outside src/api: admission, allocation and identity. */
const skippedCases = new Set([
  'dfl-node',
  'dfl-svc-lb',
  'val-svc-clusterip-range',
  // The recording masks the name of the scheme.
  'lim-json-group',
]);

describeRecordedRequests('replaying create requests recorded from kube-apiserver', () => {
  const responses = new Map(
    lines<RecordedResponse>('wire/golden.jsonl').map((response) => [response.id, response]),
  );
  for (const one of lines<Case>('wire/cases.jsonl')) {
    const response = responses.get(one.id);
    const resource = one.method === 'POST' ? resourceAt(one.path) : undefined;
    const known = resource !== undefined && response !== undefined && !skippedCases.has(one.id);
    const hasBody = one.body !== undefined || one.text !== undefined;
    const comparable =
      known && hasBody && one.pick === undefined && [201, 400, 422].includes(response.status);
    if (!comparable || response.body === undefined || !/^(dfl|val|fv|lim|crud)-/.test(one.id)) continue;
    it(one.id, () => {
      const created = create(resource, one);
      if (response.status === 201) {
        expect(comparableObject(created.body)).toEqual(comparableObject(response.body));
        expect(created.warnings).toEqual(warningsOf(response));
      } else {
        expect(created.body).toEqual(response.body);
      }
    });
  }
});

/** Runs the side-effect-free steps of a POST in the same order as the registry. */
function create(
  resource: Resource,
  one: Case,
): { readonly body: unknown; readonly warnings: readonly string[] } {
  const mode = (/fieldValidation=(\w+)/.exec(one.path)?.[1] ?? 'Warn') as FieldValidation;
  const bytes = encodeUtf8(one.text ?? JSON.stringify(one.body));
  const type = typeName(resource.group, resource.version, resource.kind);
  const decoded =
    one.ct === 'application/yaml' ? decodeYaml(bytes, type, mode) : decodeJson(bytes, type, mode);
  if (!decoded.ok) return { body: decoded.error.status, warnings: [] };
  const object = decoded.value.object as unknown as ApiObject;
  const namespace = /\/namespaces\/([^/]+)\//.exec(one.path)?.[1];
  const { uid: _, deletionTimestamp: _d, deletionGracePeriodSeconds: _g, ...metadata } = object.metadata;
  const named = {
    ...object,
    metadata: { ...metadata, ...(resource.namespaced ? { namespace } : {}) },
  } as ApiObject;
  const { strategy } = resource;
  const prepared = strategy.prepareForCreate(strategy.applyDefaults(named), { nowMillis: 0 });
  const errors = strategy.validate(prepared);
  if (errors.length > 0) {
    return { body: invalid(resource, object.metadata.name ?? '', errors).status, warnings: [] };
  }
  return { body: prepared, warnings: decoded.value.warnings };
}

/** Removes the fields that only a complete API server can fill in. */
function comparableObject(value: unknown): unknown {
  const object = structuredClone(value) as Record<string, Record<string, unknown>>;
  for (const field of ['uid', 'resourceVersion', 'creationTimestamp', 'managedFields', 'selfLink']) {
    delete object['metadata']?.[field];
  }
  if ((object['kind'] as unknown) === 'Service') {
    delete object['spec']?.['clusterIP'];
    delete object['spec']?.['clusterIPs'];
  }
  if ((object['kind'] as unknown) === 'Pod') {
    // Admission adds these.
    for (const field of ['tolerations', 'priority', 'preemptionPolicy']) delete object['spec']?.[field];
  }
  return object;
}

function warningsOf(response: RecordedResponse): string[] {
  const header = response.headers['warning'];
  if (header === undefined) return [];
  return [...header.matchAll(/299 - ("(?:[^"\\]|\\.)*")/g)].map((match) => JSON.parse(match[1]!) as string);
}

function resourceAt(path: string): Resource | undefined {
  const match = /^\/(?:api\/(v1)|apis\/([^/]+)\/([^/]+))\/(?:namespaces\/[^/]+\/)?([^/?]+)(?:\?|$)/.exec(
    path,
  );
  if (match === null) return undefined;
  const group = match[2] ?? '';
  return builtinResources.find((one) => one.group === group && one.resource === match[4]);
}

function lines<T>(path: string): T[] {
  return recordedText(path)
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => JSON.parse(line) as T);
}
