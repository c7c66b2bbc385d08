import { expect, it } from 'vitest';

import { ClusterState } from '../../../sim/cluster/cluster-state.ts';
import { RequestTracker } from '../../../sim/cluster/request-tracker.ts';
import { GuestReconciles } from '../../../sim/cluster/guests/guest-reconciles.ts';
import { encodeProtobuf } from '../../../src/api/formats/protobuf.ts';
import { encodeUtf8 } from '../../../src/base/bytes.ts';
import { StoreClient } from '../../apiserver/store-client.ts';

const encoded = (value: object): Uint8Array => encodeUtf8(JSON.stringify(value));

interface Change {
  /** `group/resource` of the object, whose name is `a`. */
  readonly collection: string;
  readonly previous: object;
  /** Undefined for a removal. */
  readonly object?: object;
  readonly definition?: object;
}

function createTracker() {
  const world = { now: 0, host: () => ({ clock: { wallMillis: () => 0 } }) };
  const tracker = new RequestTracker(world as never, { emit: () => {}, state: new ClusterState() } as never);
  const etcd = tracker.observeStore(
    Object.assign(new StoreClient(), { txn: () => new Promise<never>(() => {}) }),
    'server',
  );
  return { tracker, etcd, world };
}

/** Returns the verb of the request to which the change is attributed, given the bodies in progress by method. */
function causeOf({ collection, previous, object, definition }: Change, bodies: Record<string, object>) {
  const { tracker, etcd } = createTracker();
  for (const [method, body] of Object.entries(bodies)) {
    const http = {
      method,
      path: `/apis/${collection.replace('/', '/v1/')}/a`,
      headers: {},
      body: encoded(body),
    };
    tracker.sent('client', undefined, http);
    tracker.received('server', http);
  }
  const kv = { key: `/registry/${collection}/a`, value: encoded(object ?? {}) };
  void etcd.txn({ compare: [], success: [{ type: object ? 'put' : 'delete-range', request: kv }] } as never);
  const event = { type: object ? 'put' : 'delete', kv, prevKv: { modRevision: 5 } };
  const stored = () => definition && ({ value: encoded(definition) } as never);
  return tracker.causeOf(event as never, (object ?? previous) as never, previous as never, stored)?.verb;
}

const metadata = { name: 'a', uid: 'new', generation: 1 };
const things = { collection: 'example.com/things', previous: { metadata } };

it.each([{ dryRun: ['All'] }, { preconditions: { uid: 'old' } }])(
  'attributes a removal to a delete with %o unless the definition is being deleted',
  (options) => {
    const bodies = { DELETE: options };
    expect(causeOf({ ...things, definition: { metadata } }, bodies)).toBe('delete');
    expect(
      causeOf({ ...things, definition: { metadata: { deletionTimestamp: 'now' } } }, bodies),
    ).toBeUndefined();
  },
);

it.each(['CustomResourceDefinition', 'FlowSchema'])(
  'does not attribute the status of a %s to a patch of the object',
  (kind) => {
    const previous = { kind, metadata };
    const after = (fields: object) =>
      causeOf({ ...things, previous, object: { ...previous, ...fields } }, { PATCH: {} });
    expect(after({ status: { conditions: [] } })).toBeUndefined();
    expect(after({ metadata: { ...metadata, generation: 2 } })).toBe('patch');
  },
);

it.each([{ uid: 'old' }, { resourceVersion: '4' }])(
  'attributes a change to a patch for %o only as a last resort',
  (stale) => {
    const change = { ...things, object: { metadata: { ...metadata, generation: 2 } } };
    expect(causeOf(change, { PATCH: { metadata: stale }, PUT: { metadata } })).toBe('update');
    expect(causeOf(change, { PATCH: { metadata: stale } })).toBe('patch');
  },
);

it.each([
  ['finalizers', []],
  ['finalizers', ['a']],
  ['ownerReferences', []],
])('distinguishes merge patches that shorten %s to %j', (field, list) => {
  const { tracker, etcd } = createTracker();
  const previous = { metadata: { ...metadata, finalizers: ['a', 'b'], ownerReferences: [{ uid: 'owner' }] } };
  const patches = {
    other: { [field === 'finalizers' ? 'ownerReferences' : 'finalizers']: [] },
    cause: { [field]: list },
  };
  for (const [user, patch] of Object.entries(patches)) {
    const headers = { 'content-type': 'application/merge-patch+json' };
    const http = {
      method: 'PATCH',
      path: '/apis/example.com/v1/things/a',
      headers,
      body: encoded({ metadata: patch }),
    };
    tracker.sent('client', { user, groups: [] }, http);
    tracker.received('server', http);
  }
  const object = { metadata: { ...previous.metadata, [field]: list } };
  const kv = { key: '/registry/example.com/things/a', value: encoded(object) };
  void etcd.txn({ compare: [], success: [{ type: 'put', request: kv }] });
  expect(tracker.causeOf({ type: 'put', kv }, object, previous, () => undefined)?.user).toBe('cause');
});

it('attributes a change of only the field managers of a quota to its patch', () => {
  const previous = { kind: 'ResourceQuota', metadata };
  const object = { ...previous, metadata: { ...metadata, managedFields: [{ manager: 'two' }] } };
  expect(causeOf({ ...things, previous, object }, { PATCH: {} })).toBe('patch');
});

it.each([
  ['JSON', encoded],
  ['indented JSON', (pod) => encodeUtf8(JSON.stringify(pod, null, 2))],
  ['protobuf', (pod) => encodeProtobuf(pod, 'v1.Pod')],
])('attributes concurrent creations in %s to their users', (_, encode) => {
  const { tracker, etcd } = createTracker();
  const sent = Object.entries({
    statefulset: { name: 'db-0' },
    job: { generateName: 'web-', labels: { of: 'job' } },
    replicaset: { generateName: 'web-', labels: { of: 'set' } },
  });
  for (const [user, fields] of sent) {
    const http = {
      method: 'POST',
      path: '/api/v1/namespaces/default/pods',
      headers: {},
      body: encode({ metadata: fields }),
    };
    tracker.sent('client', { user, groups: [] }, http);
    tracker.received('server', http);
  }
  for (const [user, fields] of sent.toReversed()) {
    const pod = { metadata: { name: `web-${user}`, ...fields } };
    const kv = { key: `/registry/pods/default/${pod.metadata.name}`, value: encoded(pod) };
    void etcd.txn({ compare: [], success: [{ type: 'put', request: kv }] } as never);
    expect(
      tracker.causeOf({ type: 'put', kv } as never, pod as never, undefined, () => undefined)?.user,
    ).toBe(user);
  }
});

it.each([
  ['ends with its status', {}, 1000],
  ['continues after its revision', { 'deployment.kubernetes.io/revision': '2' }, 0],
])("assumes that a Deployment's reconcile %s", (_, annotations, decidedAfterMillis) => {
  const { tracker, etcd, world } = createTracker();
  const identity = { user: 'system:serviceaccount:kube-system:deployment-controller', groups: [] };
  const object = { metadata: { ...metadata, annotations } };
  const request = (method: string, path: string) => ({
    method,
    path: `/apis/apps/v1/namespaces/default/${path}`,
    headers: {},
    body: encoded(object),
  });
  const end = tracker.sent('client', identity, request('PUT', 'deployments/a/status'));
  world.now = 1000;
  end(200);
  const next = request('POST', 'replicasets');
  tracker.sent('client', identity, next);
  tracker.received('server', next);
  const kv = { key: '/registry/replicasets/default/a', value: encoded(object) };
  void etcd.txn({ compare: [], success: [{ type: 'put', request: kv }] } as never);
  const cause = tracker.causeOf({ type: 'put', kv } as never, object as never, undefined, () => undefined);
  expect(cause).toMatchObject({ decidedAfterMillis });
});

it("extends a guest's reconcile over slow, repeated and throttled requests, but not over endless polling", () => {
  const reconciles = new GuestReconciles();
  reconciles.ended('a', 1000, 6000, false);
  expect([6200, 6300].map((now) => reconciles.decidedAfterMillis('a', now))).toEqual([750, 6050]);
  reconciles.ended('a', 7000, 7001, true);
  expect(reconciles.decidedAfterMillis('a', 8001)).toBe(6750);
  for (let now = 8000; now < 20_000; now += 100) reconciles.ended('a', now, now, false);
  expect(reconciles.decidedAfterMillis('a', 20_000)).toBe(17_750);
});

it('attributes twin creations that commit out of order to their user, and not to a bystander', () => {
  const { tracker, etcd } = createTracker();
  const create = (user: string, suffix: string) => {
    const generateName = `${user}-`;
    const body = encoded({ metadata: { generateName } });
    const http = { method: 'POST', path: '/api/v1/namespaces/default/pods', headers: {}, body };
    tracker.sent('client', { user, groups: [] }, http);
    tracker.received('server', http);
    const pod = { metadata: { name: generateName + suffix, generateName } };
    const kv = { key: `/registry/pods/default/${pod.metadata.name}`, value: encoded(pod) };
    void etcd.txn({ compare: [], success: [{ type: 'put', request: kv }] } as never);
    return () =>
      tracker.causeOf({ type: 'put', kv } as never, pod as never, undefined, () => undefined)?.user;
  };
  create('bystander', 'a');
  const [commitFirst, commitSecond] = [create('job', 'a'), create('job', 'b')];
  expect([commitSecond(), commitFirst()]).toEqual(['job', 'job']);
});

it.each([
  ['a value', { phase: 'Running' }, { phase: 'Failed' }],
  ['a removed field', { reason: null }, { phase: null }],
  [
    'an item of a merged list',
    {
      conditions: [
        { type: 'Ready', status: 'True' },
        { type: 'Gone', $patch: 'delete' },
      ],
    },
    { conditions: [{ type: 'Ready', status: 'False' }] },
  ],
])('attributes a change to a delayed patch if a concurrent one differs in %s', (_, delayed, concurrent) => {
  const { tracker, etcd } = createTracker();
  for (const [host, status] of Object.entries({ concurrent, delayed })) {
    const path = '/api/v1/namespaces/default/pods/a/status';
    const http = { method: 'PATCH', path, headers: {}, body: encoded({ status }) };
    tracker.sent(host, undefined, http);
    tracker.received('server', http);
  }
  const conditions = [
    { type: 'Other', status: 'False' },
    { type: 'Ready', status: 'True' },
  ];
  const pod = { metadata, status: { phase: 'Running', conditions } };
  const kv = { key: '/registry/pods/default/a', value: encoded(pod) };
  void etcd.txn({ compare: [], success: [{ type: 'put', request: kv }] } as never);
  const cause = tracker.causeOf(
    { type: 'put', kv } as never,
    pod as never,
    { metadata } as never,
    () => undefined,
  );
  expect(cause?.host).toBe('delayed');
});

it.each([
  ['spec', (value) => ({ spec: { value } })],
  ['endpoints', (value) => ({ endpoints: [{ hostname: value }] })],
  ['data', (value) => ({ data: { value } })],
])('attributes a change of %s to the update that sent it, and not to one that failed', (_, content) => {
  const { tracker, etcd, world } = createTracker();
  const update = (body: object) => {
    const http = { method: 'PUT', path: '/apis/example.com/v1/things/a', headers: {}, body: encoded(body) };
    tracker.sent('client', undefined, http);
    return tracker.received('server', http);
  };
  // Without a resourceVersion, it could still replace any later version.
  update({ metadata: { name: 'a' }, ...content('old') })(504);
  world.now = 1000;
  update({ metadata: { ...metadata, resourceVersion: '5' }, ...content('new') });
  const sentAtMillisOf = (value: string) => {
    const object = { metadata: { ...metadata, generation: 2 }, ...content(value) };
    const kv = { key: '/registry/example.com/things/a', value: encoded(object) };
    void etcd.txn({ compare: [], success: [{ type: 'put', request: kv }] } as never);
    const event = { type: 'put', kv, prevKv: { modRevision: 5 } };
    const previous = { metadata };
    return tracker.causeOf(event as never, object as never, previous as never, () => undefined)?.sentAtMillis;
  };
  expect([sentAtMillisOf('new'), sentAtMillisOf('old')]).toEqual([1000, 0]);
});
