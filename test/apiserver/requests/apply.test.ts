import { beforeEach, describe, expect, it } from 'vitest';

import { EtcdError, requestTooLargeError } from '../../../src/etcd/errors.ts';
import { Harness } from '../harness.ts';
import type { TestResponse, Json } from '../harness.ts';
import { settle } from '../test-platform.ts';

const configMaps = '/api/v1/namespaces/default/configmaps';
const deployments = '/apis/apps/v1/namespaces/default/deployments';

let h: Harness;
beforeEach(async () => {
  h = await Harness.start();
});

function apply(path: string, body: Json, query = 'fieldManager=me'): Promise<TestResponse> {
  const headers = { 'content-type': 'application/apply-patch+yaml' };
  return h.call('PATCH', `${path}?${query}`, body, { headers });
}

function configMap(name: string, data?: Json, metadata: Json = {}): Json {
  return { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name, ...metadata }, ...(data && { data }) };
}

function deployment(spec: Json): Json {
  return { apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name: 'web' }, spec };
}

const template = (containers: readonly Json[]): Json => ({
  metadata: { labels: { app: 'web' } },
  spec: { containers },
});

/** Returns `MANAGER OPERATION[/SUBRESOURCE]: FIELDS` for each managedFields entry. */
function ownersOf({ json }: TestResponse): string[] {
  return ((json['metadata'].managedFields ?? []) as Json[]).map(
    ({ manager, operation, subresource, fieldsV1 }) =>
      `${manager} ${operation}${subresource ? `/${subresource}` : ''}: ${JSON.stringify(fieldsV1)}`,
  );
}

describe('server-side apply', () => {
  it('creates a missing object, updates its own fields and conflicts on those of other managers', async () => {
    const created = await apply(`${configMaps}/a`, configMap('a', { x: '1', y: '1' }));
    expect([created.status, ownersOf(created)]).toEqual([201, ['me Apply: {"f:data":{"f:x":{},"f:y":{}}}']]);
    await h.patch(`${configMaps}/a?fieldManager=other`, { data: { y: '2' } });
    const rejected = await apply(`${configMaps}/a`, configMap('a', { x: '2', y: '3' }));
    expect(rejected.json).toMatchObject({
      code: 409,
      reason: 'Conflict',
      message: 'Apply failed with 1 conflict: conflict with "other" using v1: .data.y',
      details: { causes: [{ reason: 'FieldManagerConflict', field: '.data.y' }] },
    });
    const forced = await apply(
      `${configMaps}/a`,
      configMap('a', { x: '2', y: '3' }),
      'fieldManager=me&force=true',
    );
    expect([forced.json['data'], ownersOf(forced).length]).toEqual([{ x: '2', y: '3' }, 1]);
    const less = await apply(`${configMaps}/a`, configMap('a', { x: '2' }));
    expect(less.json['data']).toEqual({ x: '2' });
  });

  it('groups several conflicts by manager', async () => {
    await apply(`${configMaps}/a`, configMap('a', { x: '1', y: '1' }), 'fieldManager=a');
    await apply(`${configMaps}/a`, configMap('a', { z: '1' }), 'fieldManager=b');
    const rejected = await apply(`${configMaps}/a`, configMap('a', { x: '2', y: '2', z: '2' }));
    expect(rejected.json['message']).toBe(
      'Apply failed with 3 conflicts: conflicts with "a":\n- .data.x\n- .data.y\nconflicts with "b":\n- .data.z',
    );
  });

  it('writes nothing if the configuration is unchanged', async () => {
    const first = await apply(`${configMaps}/a`, configMap('a', { x: '1' }));
    await h.platform.clock.advance(60_000);
    const again = await apply(`${configMaps}/a`, configMap('a', { x: '1' }));
    expect(again.json).toEqual(first.json);
  });

  it('merges containers by name and owns only the applied fields', async () => {
    const spec = {
      selector: { matchLabels: { app: 'web' } },
      template: template([{ name: 'a', image: 'i:1' }]),
    };
    await apply(`${deployments}/web`, deployment(spec));
    const sidecar = await apply(
      `${deployments}/web`,
      deployment({ template: { spec: { containers: [{ name: 'b', image: 's:1' }] } } }),
      'fieldManager=mesh',
    );
    const names = (response: TestResponse): string[] =>
      response.json['spec'].template.spec.containers.map(({ name }: Json) => name);
    expect(names(sidecar)).toEqual(['a', 'b']);
    expect(names(await apply(`${deployments}/web`, deployment({}), 'fieldManager=mesh'))).toEqual(['a']);
  });

  it.each([
    [configMap('a', { x: 1 }), 500, '.data.x: expected string, got &value.valueUnstructured{Value:1}'],
    [{ ...configMap('a'), foo: 1 }, 500, '.foo: field not declared in schema'],
    [{ ...configMap('a'), kind: 'Secret' }, 400, 'invalid object type: /v1, Kind=Secret'],
    [configMap('a', {}, { managedFields: [] }), 400, 'metadata.managedFields must be nil'],
    [configMap('b'), 400, 'the name of the object (b) does not match the name on the URL (a)'],
    [
      configMap('a', {}, { uid: 'u' }),
      409,
      'uid mismatch: the provided object specified uid u, and no existing object',
    ],
  ])('rejects %j with %d', async (body, status, message) => {
    const response = await apply(`${configMaps}/a`, body);
    expect([response.status, response.json['message']]).toEqual([status, expect.stringContaining(message)]);
  });

  it('rejects list items with duplicate or missing keys', async () => {
    const secrets = [{ name: 'a' }, { name: 'a' }, { kind: 'Secret' }];
    const account = { apiVersion: 'v1', kind: 'ServiceAccount', metadata: { name: 'a' }, secrets };
    const response = await apply('/api/v1/namespaces/default/serviceaccounts/a', account);
    expect(response.json['message']).toBe(
      'failed to create typed patch object (/a; /v1, Kind=ServiceAccount): errors:\n' +
        '  .secrets: duplicate entries for key [name="a"]\n' +
        '  .secrets: element 2: associative list with keys has an element that omits all key fields ["name"] (and doesn\'t have default values for any key fields)',
    );
  });

  it('defaults a missing key that Go always serializes to "", and leaves it to validation', async () => {
    const response = await apply(`${deployments}/web`, deployment({ template: template([{ image: 'k' }]) }));
    expect([response.status, response.json['message']]).toEqual([
      422,
      expect.stringContaining('spec.template.spec.containers[0].name: Required value'),
    ]);
  });

  it('requires a field manager, and allows force only for apply', async () => {
    const noManager = await apply(`${configMaps}/a`, configMap('a'), '');
    expect([noManager.status, noManager.json['message']]).toEqual([
      422,
      'PatchOptions.meta.k8s.io "" is invalid: fieldManager: Required value: is required for apply patch',
    ]);
    const forced = await h.patch(`${configMaps}/a?force=true`, {});
    expect(forced.json['message']).toContain('force: Forbidden: may not be specified for non-apply patch');
  });

  it('requires the create permission for a missing object', async () => {
    const rule = { apiGroups: [''], resources: ['configmaps'], verbs: ['patch'] };
    const rbac = '/apis/rbac.authorization.k8s.io/v1';
    await h.must('POST', `${rbac}/clusterroles`, { metadata: { name: 'patcher' }, rules: [rule] });
    await h.must('POST', `${rbac}/clusterrolebindings`, {
      metadata: { name: 'patcher' },
      roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name: 'patcher' },
      subjects: [{ apiGroup: 'rbac.authorization.k8s.io', kind: 'User', name: 'eve' }],
    });
    await settle();
    const headers = { 'content-type': 'application/apply-patch+yaml' };
    const identity = { user: 'eve', groups: [] };
    const response = await h.call('PATCH', `${configMaps}/a?fieldManager=x`, configMap('a'), {
      headers,
      identity,
    });
    expect([response.status, response.json['message']]).toEqual([
      403,
      'configmaps "a" is forbidden: User "eve" cannot create resource "configmaps" in API group "" in the namespace "default"',
    ]);
  });
});

describe("kubectl's upgrade to server-side apply", () => {
  const lastApplied = 'kubectl.kubernetes.io/last-applied-configuration';

  it('takes over fields from client-side apply and updates the annotation', async () => {
    const text = JSON.stringify(configMap('a', { x: '1', y: '1' }));
    await h.must(
      'POST',
      `${configMaps}?fieldManager=kubectl-client-side-apply`,
      configMap('a', { x: '1', y: '1' }, { annotations: { [lastApplied]: text } }),
    );
    const foreign = await apply(`${configMaps}/a`, configMap('a', { x: '2' }), 'fieldManager=someone');
    expect(foreign.status).toBe(409);
    const taken = await apply(`${configMaps}/a`, configMap('a', { x: '2' }), 'fieldManager=kubectl');
    expect(taken.json['data']).toEqual({ x: '2', y: '1' });
    expect(JSON.parse(taken.json['metadata'].annotations[lastApplied])).toEqual(configMap('a', { x: '2' }));
  });

  it('encodes the annotation exactly as kubectl does, because kubectl compares the text', async () => {
    await h.must('POST', configMaps, configMap('a', {}, { annotations: { [lastApplied]: '{}' } }));
    const { json } = await apply(
      `${configMaps}/a`,
      configMap('a', { x: '<&>\u2028' }),
      'fieldManager=kubectl',
    );
    expect(json['metadata'].annotations[lastApplied]).toContain(String.raw`"x":"\u003c\u0026\u003e\u2028"`);
  });

  it('allows moving fields from one manager to another', async () => {
    const created = await h.must(
      'POST',
      `${configMaps}?fieldManager=kubectl-client-side-apply`,
      configMap('a', { x: '1' }),
    );
    const [entry] = created['metadata'].managedFields as Json[];
    const value = [{ ...entry, manager: 'kubectl', operation: 'Apply' }];
    const { resourceVersion } = created['metadata'];
    const moved = await h.call(
      'PATCH',
      `${configMaps}/a?fieldManager=kubectl`,
      [
        { op: 'replace', path: '/metadata/managedFields', value },
        { op: 'replace', path: '/metadata/resourceVersion', value: resourceVersion },
      ],
      { headers: { 'content-type': 'application/json-patch+json' } },
    );
    expect(ownersOf(moved)).toEqual(['kubectl Apply: {"f:data":{".":{},"f:x":{}}}']);
    const without = await apply(`${configMaps}/a`, configMap('a', { y: '1' }), 'fieldManager=kubectl');
    expect(without.json['data']).toEqual({ y: '1' });
  });
});

describe('managed fields', () => {
  it('record which manager changed which fields, and when', async () => {
    await h.must('POST', `${configMaps}?fieldManager=a`, configMap('m', { x: '1', y: '1' }));
    const before = await h.get(`${configMaps}/m`);
    await h.platform.clock.advance(60_000);
    const same = await h.call('PUT', `${configMaps}/m?fieldManager=b`, before.json);
    expect(same.json).toEqual(before.json);
    const changed = await h.patch(`${configMaps}/m?fieldManager=b`, { data: { y: '2' } });
    expect(ownersOf(changed)).toEqual([
      'a Update: {"f:data":{".":{},"f:x":{}}}',
      'b Update: {"f:data":{"f:y":{}}}',
    ]);
    const [first, second] = changed.json['metadata'].managedFields as Json[];
    expect([first!['time'], second!['time'] > first!['time']]).toEqual([
      before.json['metadata'].managedFields[0].time,
      true,
    ]);
  });

  it('can be reset, and are then not tracked until the next apply', async () => {
    await h.must('POST', configMaps, configMap('m', { x: '1' }));
    await h.patch(`${configMaps}/m`, { metadata: { managedFields: [{}] } });
    expect(ownersOf(await h.patch(`${configMaps}/m`, { data: { y: '1' } }))).toEqual([]);
    expect(ownersOf(await apply(`${configMaps}/m`, configMap('m', { z: '1' })))).toEqual([
      'me Apply: {"f:data":{"f:z":{}}}',
      'before-first-apply Update: {"f:data":{".":{},"f:x":{},"f:y":{}}}',
    ]);
  });

  it('are also reset by an empty list, contrary to the documentation', async () => {
    await h.must('POST', configMaps, configMap('m', { x: '1' }));
    expect(ownersOf(await h.patch(`${configMaps}/m`, { metadata: { managedFields: [] } }))).toEqual([]);
  });

  it('from a client are sorted, and empty entries and unknown versions are dropped', async () => {
    const { metadata } = await h.must('POST', configMaps, configMap('m', { x: '1' }));
    const edits = [{ manager: 'b' }, { manager: 'a' }, { manager: 'c', fieldsV1: {} }, { apiVersion: 'v0' }];
    const managedFields = edits.map((edit) => ({ ...metadata.managedFields[0], ...edit }));
    const { json } = await h.patch(`${configMaps}/m`, { metadata: { managedFields } });
    expect(json['metadata'].managedFields).toEqual([managedFields[1], managedFields[0]]);
  });

  it('are not written if only their timestamps change', async () => {
    const created = await h.must('POST', configMaps, configMap('m', { x: '1' }));
    const managedFields = [{ ...created['metadata'].managedFields[0], time: '2001-01-01T00:00:00Z' }];
    expect((await h.patch(`${configMaps}/m`, { metadata: { managedFields } })).json).toEqual(created);
  });

  it('keep ten update managers and merge the oldest', async () => {
    await h.must('POST', `${configMaps}?fieldManager=m0`, configMap('m', { k0: '1' }));
    let last: TestResponse | undefined;
    for (let i = 1; i <= 12; i++) {
      await h.platform.clock.advance(1_000);
      last = await h.patch(`${configMaps}/m?fieldManager=m${i}`, { data: { [`k${i}`]: '1' } });
    }
    const owners = ownersOf(last!);
    expect(owners).toHaveLength(10);
    expect(owners[0]).toBe(
      'ancient-changes Update: {"f:data":{".":{},"f:k0":{},"f:k1":{},"f:k2":{},"f:k3":{}}}',
    );
  });

  it('track the status and scale subresources separately', async () => {
    const spec = {
      replicas: 1,
      selector: { matchLabels: { app: 'web' } },
      template: template([{ name: 'a', image: 'i' }]),
    };
    await apply(`${deployments}/web`, { ...deployment(spec), status: { replicas: 3 } });
    await h.patch(`${deployments}/web/status?fieldManager=ctl`, {
      status: { replicas: 1 },
      spec: { replicas: 9 },
    });
    await h.patch(`${deployments}/web/scale?fieldManager=hpa`, { spec: { replicas: 2 } });
    const owners = ownersOf(await h.get(`${deployments}/web`));
    expect(owners.filter((one) => one.includes('replicas'))).toEqual([
      'hpa Update/scale: {"f:spec":{"f:replicas":{}}}',
      'ctl Update/status: {"f:status":{"f:replicas":{}}}',
    ]);
  });

  it.each([
    requestTooLargeError(),
    new EtcdError('resource-exhausted', 'grpc: received message larger than max (2304490 vs. 2097152)'),
  ])('are dropped if the object is too large with them: $message', async (error) => {
    let isRejected = false;
    h.etcd.beforeTxn = ({ success }) => {
      const [put] = success;
      if (put?.type !== 'put' || !new TextDecoder().decode(put.request.value).includes('f:x')) return;
      isRejected = true;
      throw error;
    };
    const created = await h.call('POST', configMaps, configMap('large', { x: '1' }));
    expect([created.status, isRejected, ownersOf(created)]).toEqual([201, true, []]);
    const applied = await apply(`${configMaps}/large`, configMap('large', { x: '1' }));
    expect(applied.status).toBe(413);
  });

  it('are not changed by a binding', async () => {
    const pods = '/api/v1/namespaces/default/pods';
    await h.must('POST', pods, {
      metadata: { name: 'p' },
      spec: { containers: [{ name: 'c', image: 'i' }] },
    });
    const before = await h.get(`${pods}/p`);
    await h.must('POST', `${pods}/p/binding`, {
      metadata: { name: 'p' },
      target: { kind: 'Node', name: 'n' },
    });
    expect(ownersOf(await h.get(`${pods}/p`))).toEqual(ownersOf(before));
  });
});

it('removes a duplicate owner reference with a warning', async () => {
  const owner = { apiVersion: 'v1', kind: 'Pod', name: 'p', uid: 'u' };
  const created = await h.call('POST', configMaps, configMap('o', {}, { ownerReferences: [owner, owner] }));
  expect(created.json['metadata'].ownerReferences).toEqual([owner]);
  expect(created.headers['warning']).toContain('duplicate UID(s) observed: [u]');
});

describe('managers that use different versions of a kind', () => {
  const scalers = (version: string): string =>
    `/apis/autoscaling/${version}/namespaces/default/horizontalpodautoscalers`;
  const scaler = (version: string, spec: Json): Json => ({
    apiVersion: `autoscaling/${version}`,
    kind: 'HorizontalPodAutoscaler',
    metadata: { name: 'web' },
    spec: { scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name: 'web' }, ...spec },
  });
  const metrics = (averageUtilization: number): Json => ({
    maxReplicas: 3,
    metrics: [
      {
        type: 'Resource',
        resource: { name: 'cpu', target: { type: 'Utilization', averageUtilization } },
      },
    ],
  });
  const old = (targetCPUUtilizationPercentage: number): Json =>
    scaler('v1', { maxReplicas: 3, targetCPUUtilizationPercentage });

  it('conflict on the same field under different names', async () => {
    const created = await apply(`${scalers('v1')}/web`, old(50), 'fieldManager=old');
    expect(created.status).toBe(201);
    const rejected = await apply(`${scalers('v2')}/web`, scaler('v2', metrics(60)), 'fieldManager=new');
    expect(rejected.json['message']).toBe(
      'Apply failed with 1 conflict: conflict with "old": .spec.targetCPUUtilizationPercentage',
    );
    const forced = await apply(
      `${scalers('v2')}/web`,
      scaler('v2', metrics(60)),
      'fieldManager=new&force=true',
    );
    expect(ownersOf(forced)[1]).not.toContain('targetCPUUtilizationPercentage');
    expect(ownersOf(forced)[1]).toContain('f:maxReplicas');
  });

  it('lose a field that another manager writes in another version', async () => {
    await apply(`${scalers('v1')}/web`, old(50), 'fieldManager=old');
    const changed = await h.patch(`${scalers('v2')}/web?fieldManager=new`, { spec: metrics(70) });
    expect(ownersOf(changed)[0]).not.toContain('targetCPUUtilizationPercentage');
    expect(ownersOf(changed)[1]).toMatch(/^new Update: .*f:metrics/);
  });

  it('remove in one version what they applied in another', async () => {
    await apply(`${scalers('v1')}/web`, old(50));
    const { metrics: _, ...rest } = metrics(0);
    const less = await apply(`${scalers('v2')}/web`, scaler('v2', { ...rest, minReplicas: 2 }));
    // The field has its default again.
    expect(less.json['spec'].metrics[0].resource.target.averageUtilization).toBe(80);
    expect(ownersOf(less)).toHaveLength(1);
  });
});

it.each([
  ['configmaps', configMap('a', {}, { labels: {}, creationTimestamp: null })],
  ['secrets', { ...configMap('a'), kind: 'Secret', stringData: { a: 'b' } }],
  ['services', { ...configMap('a'), kind: 'Service', spec: { clusterIP: '', ports: [{ port: 80 }] } }],
  [
    'podtemplates',
    {
      ...configMap('a'),
      kind: 'PodTemplate',
      template: template([{ name: 'c', image: 'i', args: [], resources: { limits: { cpu: '1000m' } } }]),
    },
  ],
])(
  'applying the same configuration to %s again writes nothing, although it is stored normalized',
  async (plural, body) => {
    const path = `/api/v1/namespaces/default/${plural}/a`;
    const first = await apply(path, body);
    expect(first.status).toBe(201);
    await h.platform.clock.advance(2_000);
    expect((await apply(path, body)).json).toEqual(first.json);
  },
);

it('items with duplicate keys survive an apply of other items, and are owned together', async () => {
  const withEnv = (...env: readonly Json[]): Json =>
    deployment({
      selector: { matchLabels: { app: 'web' } },
      template: template([{ name: 'c', image: 'i', env }]),
    });
  const envOf = ({ json }: TestResponse): unknown => json['spec'].template.spec.containers[0].env;
  const [first, other, second, added] = ['x', 'y', 'x', 'z'].map((name, i) => ({ name, value: `${i}` }));
  await h.must('POST', deployments, withEnv(first!, other!, second!));
  expect(envOf(await apply(`${deployments}/web`, withEnv(added!)))).toEqual([first, other, second, added]);
  expect((await apply(`${deployments}/web`, withEnv(first!))).json['message']).toMatch(
    /1 conflict.*\.env\[name="x"\]$/,
  );
  const forced = await apply(`${deployments}/web`, withEnv(first!), 'fieldManager=me&force=true');
  expect(envOf(forced)).toEqual([first, other]);
});

it('an apply that reorders items puts the items of other managers first', async () => {
  const withFinalizers = (...names: readonly string[]): Json =>
    configMap('a', {}, { finalizers: names.map((name) => `a.io/${name}`) });
  await h.must('POST', configMaps, withFinalizers('a', 'b', 'c'));
  const { json } = await apply(`${configMaps}/a`, withFinalizers('b', 'a'));
  expect(json).toMatchObject({ metadata: withFinalizers('b', 'c', 'a')['metadata'] });
});

it('replacing a DaemonSet without its template generation takes ownership of that annotation', async () => {
  const path = '/apis/apps/v1/namespaces/default/daemonsets';
  const spec = { selector: { matchLabels: { app: 'web' } }, template: template([{ name: 'c', image: 'i' }]) };
  const body = { metadata: { name: 'a' }, spec };
  await h.must('POST', path, body);
  const replaced = await h.call('PUT', `${path}/a?fieldManager=other`, body);
  expect(replaced.json['metadata'].annotations).toEqual({ 'deprecated.daemonset.template.generation': '1' });
  expect(ownersOf(replaced)).toContainEqual(expect.stringMatching(/^other .*template\.generation/));
  const { metadata } = await h.must('PUT', `${path}/a/status`, body);
  expect(metadata.annotations).toEqual(replaced.json['metadata'].annotations);
});

it('an applied null is not defaulted in a key, and is "" in the kubectl annotation', async () => {
  const path = '/api/v1/namespaces/default/services/a';
  const lastApplied = 'kubectl.kubernetes.io/last-applied-configuration';
  const spec = { ports: [{ port: 80, protocol: null }] };
  const body = { apiVersion: 'v1', kind: 'Service', metadata: { name: 'a', annotations: { a: null } }, spec };
  const created = await apply(path, body, 'fieldManager=kubectl');
  expect(ownersOf(created)).toEqual([expect.stringContaining(String.raw`\"protocol\":null}`)]);
  await h.patch(path, { metadata: { annotations: { [lastApplied]: '{}' } } });
  const again = await apply(path, { ...body, spec: { ports: [{ port: 80 }] } }, 'fieldManager=kubectl');
  expect(again.json['metadata'].annotations[lastApplied]).toContain('"annotations":{"a":""}');
});

it('a manager that applied replicas to a scale keeps them while it applies anything to it', async () => {
  const selector = { matchLabels: { app: 'web' } };
  await h.must(
    'POST',
    deployments,
    deployment({ selector, template: template([{ name: 'c', image: 'i' }]) }),
  );
  const scale = (spec: Json): Promise<TestResponse> =>
    apply(`${deployments}/web/scale`, { ...deployment(spec), apiVersion: 'autoscaling/v1', kind: 'Scale' });
  await scale({ replicas: 1 });
  await scale({});
  expect(ownersOf(await h.get(`${deployments}/web`))).toContain(
    'me Apply/scale: {"f:spec":{"f:replicas":{}}}',
  );
});

it('an apply that changes only its timestamp is written if that reorders the managers', async () => {
  const path = `${configMaps}/a`;
  const first = configMap('a', { x: '1' }, { finalizers: [] });
  await apply(path, first);
  await h.platform.clock.advance(2_000);
  await apply(path, configMap('a', { y: '1' }), 'fieldManager=other');
  await h.platform.clock.advance(2_000);
  expect(ownersOf(await apply(path, first))).toEqual([
    expect.stringMatching(/^other/),
    expect.stringMatching(/^me/),
  ]);
});
