import { describe, expect, it } from 'vitest';

import { AuditPolicy } from '../../../src/apiserver/audit/audit-policy.ts';
import { configMap, configMaps, Harness } from '../harness.ts';
import type { Json } from '../harness.ts';
import { settle } from '../test-platform.ts';

const policyOf = (rules: readonly Json[], more: Json = {}) =>
  new AuditPolicy({ apiVersion: 'audit.k8s.io/v1', kind: 'Policy', rules, ...more });

async function serverWith(policy: AuditPolicy): Promise<{ h: Harness; events: Json[] }> {
  const events: Json[] = [];
  const audit = { policy, write: (line: string) => void events.push(JSON.parse(line) as Json) };
  return { h: await Harness.start({ audit }), events };
}

describe('the audit log', () => {
  it('records the user, the request, the authorization decision and the response', async () => {
    const { h, events } = await serverWith(policyOf([{ level: 'Metadata' }]));
    const headers = { 'impersonate-user': 'eve', 'audit-id': 'a-1', 'user-agent': 'test/1' };
    const response = await h.call('GET', `${configMaps}/x`, undefined, { headers });
    expect(response.headers['audit-id']).toBe('a-1');
    expect(events.map(({ stage }) => stage as string)).toEqual(['RequestReceived', 'ResponseComplete']);
    expect(events[1]).toEqual({
      kind: 'Event',
      apiVersion: 'audit.k8s.io/v1',
      level: 'Metadata',
      auditID: 'a-1',
      stage: 'ResponseComplete',
      requestURI: `${configMaps}/x`,
      verb: 'get',
      user: { username: 'admin', groups: ['system:masters', 'system:authenticated'] },
      impersonatedUser: { username: 'eve', groups: ['system:authenticated'] },
      sourceIPs: ['127.0.0.1'],
      userAgent: 'test/1',
      objectRef: { resource: 'configmaps', namespace: 'default', name: 'x', apiVersion: 'v1' },
      responseStatus: {
        metadata: {},
        status: 'Failure',
        message: response.json['message'],
        reason: 'Forbidden',
        details: { name: 'x', kind: 'configmaps' },
        code: 403,
      },
      requestReceivedTimestamp: expect.stringMatching(/^\d{4}-.*\.\d{6}Z$/),
      stageTimestamp: expect.stringMatching(/Z$/),
      annotations: { 'authorization.k8s.io/decision': 'forbid', 'authorization.k8s.io/reason': '' },
    });
  });

  it('omits objects from events that would be too long', async () => {
    const events: Json[] = [];
    const policy = policyOf([{ level: 'RequestResponse' }], { omitStages: ['RequestReceived'] });
    const write = (line: string) => void events.push(JSON.parse(line) as Json);
    const h = await Harness.start({ audit: { policy, write, writeBytesMax: 2_500 } });
    await h.must('POST', configMaps, configMap('short', { a: 'b' }));
    await h.must('POST', configMaps, configMap('long', { a: 'b'.repeat(2_000) }));
    expect(events.map(({ requestObject }) => requestObject?.metadata.name as unknown)).toEqual([
      'short',
      undefined,
    ]);
    expect(events[1]!['annotations']['audit.k8s.io/truncated']).toBe('true');
    await h.get(`${configMaps}?labelSelector=${'x'.repeat(3_000)}`);
    expect(events).toHaveLength(2);
    expect((await h.get('/metrics')).text).toContain('apiserver_audit_error_total{plugin="log"} 1');
  });

  it('records each request at the level that the policy specifies', async () => {
    const { h, events } = await serverWith(
      policyOf(
        [
          { level: 'None', users: ['nobody'] },
          { level: 'None', nonResourceURLs: ['/healthz*'] },
          {
            level: 'RequestResponse',
            resources: [{ group: '', resources: ['configmaps'] }],
            verbs: ['create'],
          },
          { level: 'None' },
        ],
        { omitStages: ['RequestReceived'], omitManagedFields: true },
      ),
    );
    await h.get('/healthz');
    await h.must('POST', configMaps, configMap('made', { a: 'b' }));
    await h.must('GET', `${configMaps}/made`);
    expect(events).toHaveLength(1);
    expect(events[0]).toMatchObject({
      objectRef: { name: 'made' },
      requestObject: { data: { a: 'b' } },
      responseObject: { metadata: { name: 'made' }, data: { a: 'b' } },
      responseStatus: { code: 201 },
    });
    expect(JSON.stringify(events)).not.toContain('managedFields');
  });

  it('records the start and the end of a watch', async () => {
    const { h, events } = await serverWith(policyOf([{ level: 'Metadata', verbs: ['watch'] }]));
    const watch = await h.watch(`${configMaps}?watch=true`);
    expect(events.map(({ stage }) => stage as string)).toEqual(['RequestReceived', 'ResponseStarted']);
    await watch.close();
    expect(events.at(-1)).toMatchObject({ stage: 'ResponseComplete' });
  });

  it('records a long list like a short one', async () => {
    const policy = policyOf([{ level: 'RequestResponse', verbs: ['list'] }], { omitManagedFields: true });
    const { h, events } = await serverWith(policy);
    await h.must('POST', configMaps, configMap('long', { a: 'b'.repeat(100_000) }));
    expect((await h.must('GET', configMaps))['items']).toHaveLength(1);
    expect(events).toMatchObject([
      { stage: 'RequestReceived' },
      { stage: 'ResponseComplete', responseObject: { items: [{ metadata: { name: 'long' } }] } },
    ]);
    expect(JSON.stringify(events).includes('managedFields')).toBe(false);
  });

  it('rejects an empty or invalid policy', () => {
    expect(() => policyOf([])).toThrow('the policy has no rules');
    expect(() => policyOf([{ level: 'All' }])).toThrow('rules[0].level');
  });
});

it('matches a resource with the rule "resource/*"', async () => {
  const resources = [{ group: '', resources: ['configmaps/*'] }];
  const { h, events } = await serverWith(
    policyOf([{ level: 'None', resources }, { level: 'RequestResponse' }]),
  );
  await h.must('POST', configMaps, configMap('c'));
  expect(events).toEqual([]);
});

it('records a request with an invalid token', async () => {
  const { h, events } = await serverWith(policyOf([{ level: 'Metadata' }]));
  await h.call('GET', configMaps, undefined, { identity: null, headers: { authorization: 'Bearer guess' } });
  expect(events).toMatchObject([
    { stage: 'ResponseStarted', verb: 'list', responseStatus: { code: 401, reason: 'Unauthorized' } },
  ]);
  expect(events[0]!['user']).toEqual({});
});

it('omits the body of a forbidden request', async () => {
  const { h, events } = await serverWith(policyOf([{ level: 'Request' }]));
  await h.call('POST', configMaps, configMap('c', { a: 'flood' }), { identity: null });
  expect(events).toHaveLength(2);
  expect(JSON.stringify(events)).not.toContain('flood');
});

it('records the operations of a JSON patch', async () => {
  const { h, events } = await serverWith(policyOf([{ level: 'Request' }], { omitManagedFields: true }));
  await h.must('POST', configMaps, configMap('c', { a: 'b' }));
  const patch = [{ op: 'replace', path: '/data/a', value: 'c' }];
  await h.patch(`${configMaps}/c`, patch, 'json-patch');
  expect(events.at(-1)!['requestObject']).toEqual(patch);
});

it('records the source IPs of a forwarded request', async () => {
  const { h, events } = await serverWith(policyOf([{ level: 'Metadata' }]));
  await h.get(configMaps, { 'x-forwarded-for': '1.2.3.4, nowhere, 5.6.7.8', 'x-real-ip': '9.9.9.9' });
  expect(events[0]!['sourceIPs']).toEqual(['1.2.3.4', '5.6.7.8', '9.9.9.9', '127.0.0.1']);
});

describe('an audit log that fails', () => {
  const policy = policyOf([{ level: 'Metadata', resources: [{ group: '', resources: ['configmaps'] }] }]);

  it.each([
    ['batch', 201, 200],
    ['blocking', 201, 200],
    ['blocking-strict', 500, 404],
  ])('is counted, and in mode %s a create returns %i', async (writeMode, created, read) => {
    let works = false;
    const h = await Harness.start({ audit: { policy, writeMode, write: async () => works } });
    expect((await h.call('POST', configMaps, configMap('a', {}))).status).toBe(created);
    expect((await h.get('/metrics')).text).toContain('apiserver_audit_error_total{plugin="log"} 2');
    works = true;
    expect((await h.get(`${configMaps}/a`)).status).toBe(read);
  });

  it('delays requests only at the start of each stall', async () => {
    const pending = [];
    const write = () => new Promise((resolve) => pending.push(resolve));
    const h = await Harness.start({ audit: { policy, write } });
    for (let stall = 0; stall < 2; stall++) {
      let response;
      const first = h.get(configMaps).then((result) => (response = result));
      await settle();
      expect(response).toBeUndefined();
      await h.platform.clock.advance(1000);
      expect((await first).status).toBe(200);
      expect((await h.get(configMaps)).status).toBe(200);
      for (const resolve of pending) resolve(true);
      await settle();
    }
  });
});
