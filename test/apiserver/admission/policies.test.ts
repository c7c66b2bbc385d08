import { describe, expect, it } from 'vitest';

import { AuditPolicy } from '../../../src/apiserver/audit/audit-policy.ts';
import type { HttpRequest, HttpResponse } from '../../../src/platform/http.ts';
import { configMap, configMaps, Harness } from '../harness.ts';
import type { Json } from '../harness.ts';
import { settle, testPlatform } from '../test-platform.ts';

const group = '/apis/admissionregistration.k8s.io/v1';
const scalers = '/apis/autoscaling/v1/namespaces/default/horizontalpodautoscalers';

const scaler = (name: string): Json => ({
  metadata: { name },
  spec: {
    scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name: 'web' },
    maxReplicas: 3,
    targetCPUUtilizationPercentage: 50,
  },
});

const ruleOf = (apiGroup: string, apiVersion: string, resource: string): Json => ({
  apiGroups: [apiGroup],
  apiVersions: [apiVersion],
  operations: ['CREATE'],
  resources: [resource],
});

async function bind(h: Harness, spec: Json, validationActions = ['Deny']): Promise<void> {
  await h.must('POST', `${group}/validatingadmissionpolicies`, { metadata: { name: 'p' }, spec });
  await h.must('POST', `${group}/validatingadmissionpolicybindings`, {
    metadata: { name: 'b' },
    spec: { policyName: 'p', validationActions },
  });
  await settle();
}

describe('matchPolicy Equivalent', () => {
  it('validates other versions in the matched version, unless the match policy is Exact', async () => {
    const h = await Harness.start();
    const matchConstraints = { resourceRules: [ruleOf('autoscaling', 'v2', 'horizontalpodautoscalers')] };
    const expression =
      "request.kind.version == 'v2' && request.requestKind.version == 'v1' && object.spec.metrics[0].resource.target.averageUtilization < 50";
    await bind(h, { matchConstraints, validations: [{ expression }] });
    const rejected = await h.call('POST', scalers, scaler('a'));
    expect(rejected.json['message']).toContain(`failed expression: ${expression}`);
    const gentle = scaler('a');
    gentle['spec'].targetCPUUtilizationPercentage = 40;
    expect((await h.call('POST', scalers, gentle)).status).toBe(201);
    const policy = await h.must('GET', `${group}/validatingadmissionpolicies/p`);
    policy['spec'].matchConstraints.matchPolicy = 'Exact';
    await h.must('PUT', `${group}/validatingadmissionpolicies/p`, policy);
    await settle();
    expect((await h.call('POST', scalers, scaler('b'))).status).toBe(201);
  });

  it('mutates in the matched version and responds in the requested one', async () => {
    const reviews: Json[] = [];
    const answer = async (_: unknown, { body }: HttpRequest): Promise<HttpResponse> => {
      const { request } = JSON.parse(new TextDecoder().decode(body)) as Json;
      reviews.push(request);
      const path = '/spec/metrics/0/resource/target/averageUtilization';
      const patch = Buffer.from(JSON.stringify([{ op: 'replace', path, value: 70 }])).toString('base64');
      const response = { uid: request.uid, allowed: true, patchType: 'JSONPatch', patch };
      const review = { kind: 'AdmissionReview', apiVersion: 'admission.k8s.io/v1', response };
      return { status: 200, headers: {}, body: new TextEncoder().encode(JSON.stringify(review)) };
    };
    const h = await Harness.start({ platform: testPlatform(1, answer) });
    const webhook = {
      name: 'scalers.example.com',
      clientConfig: { url: 'https://hooks.example.com/' },
      rules: [ruleOf('autoscaling', 'v2', 'horizontalpodautoscalers')],
      admissionReviewVersions: ['v1'],
      sideEffects: 'None',
    };
    await h.must('POST', `${group}/mutatingwebhookconfigurations`, {
      metadata: { name: 'm' },
      webhooks: [webhook],
    });
    await settle();
    const created = await h.must('POST', scalers, scaler('a'));
    expect(created).toMatchObject({
      apiVersion: 'autoscaling/v1',
      spec: { targetCPUUtilizationPercentage: 70 },
    });
    expect(reviews[0]).toMatchObject({
      kind: { version: 'v2' },
      requestKind: { version: 'v1' },
      object: { apiVersion: 'autoscaling/v2' },
    });
  });
});

describe('the expressions of a policy', () => {
  it('can call the authorizer', async () => {
    const h = await Harness.start();
    const matchConstraints = { resourceRules: [ruleOf('', 'v1', 'configmaps')] };
    const may = "authorizer.group('').resource('secrets').namespace('default').check('get')";
    const validations = [
      {
        expression: 'variables.may',
        messageExpression: `'who may not read secrets: ' + string(${may}.reason() == '')`,
      },
      { expression: "authorizer.requestResource.check('create').allowed()" },
      { expression: "!authorizer.serviceAccount('default', 'x').path('/metrics').check('get').allowed()" },
    ];
    const variables = [{ name: 'may', expression: `${may}.allowed()` }];
    await bind(h, { matchConstraints, variables, validations });
    const rbac = '/apis/rbac.authorization.k8s.io/v1/namespaces/default';
    const rules = [{ apiGroups: [''], resources: ['configmaps'], verbs: ['create'] }];
    await h.must('POST', `${rbac}/roles`, { metadata: { name: 'r' }, rules });
    await h.must('POST', `${rbac}/rolebindings`, {
      metadata: { name: 'r' },
      subjects: [{ kind: 'User', name: 'kim', apiGroup: 'rbac.authorization.k8s.io' }],
      roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'Role', name: 'r' },
    });
    await settle();
    expect((await h.call('POST', configMaps, configMap('a'))).status).toBe(201);
    const identity = { user: 'kim', groups: [] };
    const rejected = await h.call('POST', configMaps, configMap('b'), { identity });
    expect(rejected.json['message']).toContain('denied request: who may not read secrets: true');
  });

  it('are type-checked when the policy is created', async () => {
    const h = await Harness.start();
    const validations = [{ expression: "authorizer.group('').check('get')" }];
    const spec = { matchConstraints: { resourceRules: [ruleOf('', 'v1', 'configmaps')] }, validations };
    const answer = await h.call('POST', `${group}/validatingadmissionpolicies`, {
      metadata: { name: 'p' },
      spec,
    });
    expect(answer.json['message']).toContain("found no matching overload for 'check'");
  });

  it('add audit annotations and record audited violations', async () => {
    const events: Json[] = [];
    const policy = new AuditPolicy({
      apiVersion: 'audit.k8s.io/v1',
      kind: 'Policy',
      rules: [{ level: 'Metadata', resources: [{ group: '', resources: ['configmaps'] }] }],
    });
    const audit = { policy, write: (line: string) => void events.push(JSON.parse(line) as Json) };
    const h = await Harness.start({ audit });
    await bind(
      h,
      {
        matchConstraints: { resourceRules: [ruleOf('', 'v1', 'configmaps')] },
        validations: [
          { expression: 'true' },
          { expression: "object.metadata.name != 'a'", message: 'not a' },
        ],
        auditAnnotations: [{ key: 'name', valueExpression: "'it is ' + object.metadata.name" }],
      },
      ['Audit'],
    );
    await h.must('POST', configMaps, configMap('a'));
    const { annotations } = events.at(-1)!;
    expect(annotations['p/name']).toBe('it is a');
    expect(JSON.parse(annotations['validation.policy.admission.k8s.io/validation_failure'])).toEqual([
      { message: 'not a', policy: 'p', binding: 'b', expressionIndex: 1, validationActions: ['Audit'] },
    ]);
  });
});

describe('a mutating webhook', () => {
  const controllers = '/api/v1/namespaces/default/replicationcontrollers';

  async function startWithWebhook(operation: string, resource: string, version: string, response: Json) {
    const reviews: Json[] = [];
    const platform = testPlatform(1, async (_, { body }) => {
      const review = JSON.parse(new TextDecoder().decode(body)) as Json;
      reviews.push(review);
      const whole =
        version === 'v1'
          ? { ...review, response: { uid: review['request'].uid, ...response } }
          : { response };
      return { status: 200, headers: {}, body: new TextEncoder().encode(JSON.stringify(whole)) };
    });
    const h = await Harness.start({ platform });
    const template = { metadata: { labels: { a: 'b' } }, spec: { containers: [{ name: 'c', image: 'i' }] } };
    await h.must('POST', controllers, { metadata: { name: 'web' }, spec: { template } });
    const webhook = {
      name: 'a.example.com',
      clientConfig: { url: 'https://hooks.example.com/' },
      rules: [{ ...ruleOf('', 'v1', resource), operations: [operation] }],
      admissionReviewVersions: [version],
      sideEffects: 'None',
    };
    await h.must('POST', `${group}/mutatingwebhookconfigurations`, {
      metadata: { name: 'm' },
      webhooks: [webhook],
    });
    await settle();
    return { h, reviews };
  }

  it.each(['v1', 'v1beta1'])('can deny a deletion with review version %s', async (version) => {
    const { h, reviews } = await startWithWebhook('DELETE', 'replicationcontrollers', version, {
      allowed: false,
    });
    expect((await h.call('DELETE', `${controllers}/web`)).json['message']).toContain('denied the request');
    expect(reviews[0]).toMatchObject({ apiVersion: `admission.k8s.io/${version}` });
  });

  it('receives and can change the Scale of a scale request', async () => {
    const patch = btoa(JSON.stringify([{ op: 'replace', path: '/spec/replicas', value: 3 }]));
    const { h, reviews } = await startWithWebhook('UPDATE', 'replicationcontrollers/scale', 'v1', {
      allowed: true,
      patchType: 'JSONPatch',
      patch,
    });
    await h.patch(`${controllers}/web/scale`, { spec: { replicas: 9 } });
    const scale = { kind: 'Scale' };
    expect(reviews).toMatchObject([{ request: { kind: scale, object: scale, oldObject: scale } }]);
    expect((await h.must('GET', `${controllers}/web`))['spec'].replicas).toBe(3);
  });
});

describe('a policy on admission configuration', () => {
  it('applies to webhook configurations but not to policies', async () => {
    const h = await Harness.start();
    const resourceRules = [{ ...ruleOf('admissionregistration.k8s.io', 'v1', '*'), operations: ['*'] }];
    await bind(h, { matchConstraints: { resourceRules }, validations: [{ expression: 'false' }] });
    const rejected = await h.call('POST', `${group}/validatingwebhookconfigurations`, {
      metadata: { name: 'w' },
    });
    expect(rejected.json['message']).toContain('failed expression: false');
    await h.must('DELETE', `${group}/validatingadmissionpolicybindings/b`);
  });
});

describe('mutating policies', () => {
  /** Creates a ConfigMap under these policies, which are named by their index, and returns its data. */
  async function dataAfter(...specs: readonly Json[]): Promise<Json> {
    const h = await Harness.start();
    const matchConstraints = { resourceRules: [ruleOf('', 'v1', 'configmaps')] };
    for (const [index, { patch: expression, ...more }] of specs.entries()) {
      const metadata = { name: `p${index}` };
      const mutations = [{ patchType: 'JSONPatch', jsonPatch: { expression } }];
      const spec = { matchConstraints, mutations, reinvocationPolicy: 'Never', ...more };
      await h.must('POST', `${group}/mutatingadmissionpolicies`, { metadata, spec });
      await h.must('POST', `${group}/mutatingadmissionpolicybindings`, {
        metadata,
        spec: { policyName: metadata.name },
      });
    }
    await settle();
    return (await h.must('POST', configMaps, configMap('a', { trace: '' })))['data'];
  }
  const adding = (letter: string): Json => ({
    patch: `[JSONPatch{op: 'add', path: '/data/trace', value: object.data.trace + '${letter}'}]`,
  });

  it('ignore a patch whose test operation fails', async () => {
    const patch =
      "[JSONPatch{op: 'add', path: '/data/a', value: 'b'}, JSONPatch{op: 'test', path: '/data/a', value: 'c'}]";
    expect(await dataAfter({ patch })).toEqual({ trace: '' });
  });

  it('can escape keys', async () => {
    const patch = "[JSONPatch{op: 'add', path: '/data/trace', value: jsonpatch.escapeKey('a/~b')}]";
    expect(await dataAfter({ patch })).toEqual({ trace: 'a~1~0b' });
  });

  it('see earlier mutations, and later ones if they are reinvoked', async () => {
    const matchConditions = [{ name: 'after', expression: "object.data.trace.contains('b')" }];
    const again = { reinvocationPolicy: 'IfNeeded' };
    const specs = [{ ...adding('a'), ...again }, adding('b'), { ...adding('c'), matchConditions }];
    expect(await dataAfter(...specs)).toEqual({ trace: 'abca' });
  });
});
