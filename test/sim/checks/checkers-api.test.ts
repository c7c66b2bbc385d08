import { describe, expect, it } from 'vitest';

import { ApiResponses } from '../../../sim/checks/checkers/api/api-responses.ts';
import { parseScenario } from '../../../sim/scenario/parse-scenario.ts';
import { simulate } from '../../../sim/scenario/simulation.ts';
import { encodeUtf8 } from '../../../src/base/bytes.ts';
import { applied, firstViolation, put, type Fact } from './checker-facts.ts';
import { engine } from '../engine/engine.ts';

const map = (name: string, side: string, metadata = {}) => ({
  apiVersion: 'v1',
  kind: 'ConfigMap',
  metadata: { name, namespace: 'default', uid: name, labels: { side }, ...metadata },
});
const at = (object, revision: number) => ({
  ...object,
  metadata: { ...object.metadata, resourceVersion: String(revision) },
});
const stored = (object, revision: number, change = 'MODIFIED', request?): Fact => ({
  type: 'object-changed',
  change,
  object,
  revision,
  request,
});
const [aLeft, bLeft, aRight] = [map('a', 'left'), map('b', 'left'), map('a', 'right')];
const [a1, b2, a3] = [at(aLeft, 1), at(bLeft, 2), at(aRight, 3)];

/** Returns a request, the changes while it is served, and its response or its events. */
function exchange(line: string, responses, body = {}, ...meanwhile: Fact[]): Fact[] {
  const [method, rest = ''] = line.split(' ');
  const path = `/api/v1/namespaces/default/configmaps${rest}`;
  const request = { method, path, headers: {}, body: encodeUtf8(JSON.stringify(body)) };
  return [
    { type: 'api-received', request },
    ...meanwhile,
    ...[responses].flat().map((one) => ({
      type: 'api-responded',
      server: 's',
      request,
      status: one.code ?? 200,
      read: () => one,
    })),
  ];
}

const check = (facts: Fact[]) =>
  firstViolation(new ApiResponses(), [
    stored(aLeft, 1, 'ADDED'),
    stored(bLeft, 2, 'ADDED'),
    stored(aRight, 3),
    ...facts,
  ]);
const list = (revision: number, items, metadata = {}) => at({ items, metadata }, revision);
const error = (code: number, reason: string, name: string) => ({
  code,
  reason,
  message: 'the object has been modified',
  details: { kind: 'configmaps', name },
});
const firstPage = exchange('GET ?limit=1', list(3, [a3], { continue: 't' }));
const added = { type: 'ADDED', object: b2 };
const left = { type: 'DELETED', object: at(aLeft, 3) };
const bookmark = { type: 'BOOKMARK', object: at({}, 3) };
const watch = (events) => exchange('GET ?watch=true&resourceVersion=1&labelSelector=side=left', events);
const terminating = (finalizers) =>
  map('a', 'left', { deletionTimestamp: '2026', deletionGracePeriodSeconds: 0, finalizers });
const finalize = (finalizers) => [stored(terminating(['x', 'y']), 4), stored(terminating(finalizers), 5)];
const set = (generation: number, replicas: number) => ({
  ...map('s', '', { generation }),
  apiVersion: 'apps/v1',
  kind: 'ReplicaSet',
  spec: { replicas },
});
const scale = (generation: number, replicas: number) => [
  stored(set(1, 1), 4, 'ADDED'),
  stored(set(generation, replicas), 5),
];

describe('api-responses', () => {
  it.each([
    ['was not current', (query) => exchange(`GET /a${query}`, a1), '?resourceVersion=0', ''],
    ['other contents', (object) => exchange('GET /a', at(object, 3)), aRight, aLeft],
    [
      'revision 2 instead of 3 or later',
      (query) => exchange(`GET ${query}`, list(2, [a1, b2])),
      '?resourceVersion=2',
      '',
    ],
    [
      'listed default/a@3 where',
      (items) => exchange('GET ?labelSelector=side=left', list(3, items)),
      [b2],
      [a3, b2],
    ],
    ['listed nothing', (items) => [...firstPage, ...exchange('GET ?continue=t', list(3, items))], [b2], []],
    [
      'revision 4 instead of 3',
      (revision) => [...firstPage, ...exchange('GET ?continue=t', list(revision, [b2]))],
      3,
      4,
    ],
    ['where the store has ADDED default/b@2', watch, [added, left], [left]],
    ['no further change', watch, [added], [added, added]],
    ['bookmark for revision 3 before DELETED', watch, [added, left, bookmark], [added, bookmark]],
    ['did not match', (sent) => exchange('PUT /a', at(aLeft, 4), at(aLeft, sent), stored(aLeft, 4)), 3, 1],
    [
      'without writing the label',
      (side) => exchange('PATCH /a', a3, { metadata: { labels: { side } } }),
      'right',
      'left',
    ],
    ['without writing data.k', (k) => exchange('PATCH /a', a3, { data: { k } }), null, 'v'],
    [
      'no version that satisfies',
      (uid) => exchange('DELETE /a', {}, { preconditions: { uid } }, stored(aRight, 4, 'DELETED')),
      'a',
      'old',
    ],
    ['returned NotFound', (name) => exchange(`GET /${name}`, error(404, 'NotFound', name)), 'c', 'a'],
    ['returned AlreadyExists', (name) => exchange('POST', error(409, 'AlreadyExists', name)), 'a', 'c'],
    ['returned Conflict', (sent) => exchange('PUT /a', error(409, 'Conflict', 'a'), sent), a1, a3],
    ['by a dry run', (isDryRun) => [stored(aLeft, 4, 'MODIFIED', { user: 'u', isDryRun })], undefined, true],
    ['gained a finalizer', finalize, ['x'], ['z']],
    ['with its last finalizer', finalize, ['x'], []],
    ['without a new generation', (generation) => scale(generation, 2), 2, 1],
    ['without a change of its spec', (generation) => scale(generation, 1), 1, 2],
  ])('reports: %s', (problem, factsOf, right, wrong) => {
    expect(check(factsOf(right))).toBeUndefined();
    expect(check(factsOf(wrong))).toContain(problem);
  });

  it('skips a resource with encrypted values', () => {
    const encrypted = applied(4, put('/registry/configmaps/default/a', 'k8s:enc:', 4));
    expect(check([encrypted, ...exchange('GET /a', at(aLeft, 4))])).toBeUndefined();
  });

  it('accepts the responses to contending clients', async () => {
    const scenario = `
name: contention
cluster: {servers: 1, agents: 1}
workload: {api: {writers: 1, contenders: 3, pause: 100ms}}
expect: {always: [api-responses, proxy-rules]}
duration: 5s`;
    const report = await simulate(parseScenario(scenario, 'contention.yaml').value, { seed: 1, engine });
    expect(report.violations).toEqual([]);
    expect(report.checkers).toMatchObject({ 'api-responses': 'held', 'proxy-rules': 'held' });
  }, 120_000);
});
