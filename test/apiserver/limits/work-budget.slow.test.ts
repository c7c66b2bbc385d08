import { beforeEach, expect, it } from 'vitest';

import { Harness, pod, pods } from '../harness.ts';
import type { TestResponse, Json } from '../harness.ts';
import { settle } from '../test-platform.ts';

const tooMuch = 'Too long: takes too much work to check';
const text = { type: 'string' };

let h: Harness;
beforeEach(async () => {
  h = await Harness.start();
});

function many<T>(length: number, make: (index: number) => T): T[] {
  return Array.from({ length }, (_, index) => make(index));
}

function objectOf(schemas: readonly Json[], more: Json = {}): Json {
  return { type: 'object', properties: Object.fromEntries(schemas.map((one, i) => [`p${i}`, one])), ...more };
}

/** Creates a definition with one version for each schema. */
async function define(...specs: readonly Json[]): Promise<TestResponse> {
  const versions = specs.map((spec, index) => ({
    name: `v${index + 1}`,
    served: true,
    storage: index === 0,
    schema: { openAPIV3Schema: { type: 'object', properties: { spec } } },
  }));
  const response = await h.call('POST', '/apis/apiextensions.k8s.io/v1/customresourcedefinitions', {
    metadata: { name: 'odds.example.com' },
    spec: { group: 'example.com', scope: 'Cluster', names: { plural: 'odds', kind: 'Odd' }, versions },
  });
  await settle();
  return response;
}

function create(spec: unknown): Promise<TestResponse> {
  return h.call('POST', '/apis/example.com/v1/odds', {
    apiVersion: 'example.com/v1',
    kind: 'Odd',
    metadata: { name: 'a' },
    spec,
  });
}

/** Returns a pattern that is charged as large but compiles quickly. */
const largePattern = (index: number): string => `(?:(?:${'a'.repeat(45)}){1000}){0}${index}`;
const matching = (index: number): string => `'a'.matches('${largePattern(index)}')`;

it('rejects large patterns across all versions, even if they are already compiled', async () => {
  const specs = many(3, (index) => ({ ...text, pattern: largePattern(index) }));
  expect((await define(...specs)).text).toContain(`spec: ${tooMuch}`);
  expect((await define(...specs)).text).toContain(`spec: ${tooMuch}`);
});

it('charges a repeated pattern once', async () => {
  expect((await define(objectOf(many(500, () => ({ ...text, pattern: largePattern(0) }))))).status).toBe(201);
});

it('accepts hundreds of ordinary patterns and rules', async () => {
  const rule = "!has(self.p0) || self.p0 == 'Exact' || self.p0.startsWith('/') && !self.p0.contains('//')";
  const field = (index: number): Json =>
    objectOf([{ ...text, maxLength: 253, pattern: `^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?/${index}$` }], {
      'x-kubernetes-validations': [{ rule }],
    });
  expect((await define(objectOf(many(300, field)))).status).toBe(201);
});

it('rejects a megabyte of rules', async () => {
  const rules = many(12, () => ({ rule: `self${' '.repeat(90_000)}` }));
  expect((await define({ type: 'boolean', 'x-kubernetes-validations': rules })).text).toContain(tooMuch);
});

const admission = 'admissionregistration.k8s.io/v1';
const matchConditions = many(3, (index) => ({ name: `c${index}`, expression: matching(index) }));
const selectors = many(3, (index) => ({ cel: { expression: matching(index) } }));
const claim = { devices: { requests: [{ name: 'r', exactly: { deviceClassName: 'c', selectors } }] } };

it.each([
  [`${admission}/validatingadmissionpolicies`, { spec: { matchConditions } }],
  [`${admission}/mutatingadmissionpolicies`, { spec: { matchConditions } }],
  [`${admission}/validatingwebhookconfigurations`, { webhooks: [{ matchConditions }] }],
  [`${admission}/mutatingwebhookconfigurations`, { webhooks: [{ matchConditions }] }],
  ['resource.k8s.io/v1/deviceclasses', { spec: { selectors } }],
  ['resource.k8s.io/v1/namespaces/default/resourceclaims', { spec: claim }],
  ['resource.k8s.io/v1/namespaces/default/resourceclaimtemplates', { spec: { spec: claim } }],
])('rejects many large patterns in %s', async (path, body) => {
  const response = await h.call('POST', `/apis/${path}`, { metadata: { name: 'a' }, ...body });
  expect(response.text).toContain(tooMuch);
});

it('does not repeat a long enum for each item of a list', async () => {
  await define({ type: 'array', items: { ...text, enum: many(100, (index) => 'a'.repeat(1000) + index) } });
  expect((await create(many(1000, () => 'b'))).text).toContain(tooMuch);
});

it('limits a pattern match by its actual work, not its worst case', async () => {
  await define({ ...text, pattern: '[a-z]{1,1000}!' });
  expect((await create('a'.repeat(50_000))).text).toContain(tooMuch);
  expect((await create(`${'1'.repeat(500_000)}a!`)).status).toBe(201);
});

it('rejects an object that its defaults would make huge', async () => {
  await define({ type: 'array', items: objectOf([{ ...text, default: 'a'.repeat(10_000) }]) });
  expect((await create(many(400, () => ({})))).status).toBe(413);
  expect((await create(many(400, () => ({ p0: 'given' })))).status).toBe(201);
});

it('rejects an object whose nested defaults grow exponentially', async () => {
  let schema: Json = text;
  for (let level = 0; level < 6; level++)
    schema = { type: 'array', items: objectOf([schema]), default: many(100, () => ({})) };
  expect((await define(schema)).status).toBe(201);
  expect((await create(undefined)).status).toBe(413);
});

it('rejects a definition with very many versions', async () => {
  expect((await define(...many(101, () => text))).text).toContain('spec.versions: Too many: 101');
});

it('rejects a strategic merge patch that repeatedly merges into one large item', async () => {
  const env = many(10, (index) => ({ name: 'a'.repeat(50_000) + index }));
  await h.must('POST', pods, pod('a', { spec: { containers: [{ name: 'c', image: 'i', env }] } }));
  const containers = many(100, () => ({ name: 'c', env: [] }));
  const response = await h.patch(`${pods}/a`, { spec: { containers } }, 'strategic-merge-patch');
  expect(response.json).toMatchObject({ code: 400, message: 'the patch takes too much work to merge' });
});

it('rejects very many items that each need a thousand default lookups', async () => {
  await define({ type: 'array', items: objectOf(many(1000, () => objectOf([{ ...text, default: 'a' }]))) });
  expect((await create(many(7000, () => ({})))).status).toBe(413);
});
