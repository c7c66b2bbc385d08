import { describe, expect, it } from 'vitest';

import { configMaps } from '../../../src/api/kinds/configmaps.ts';
import type { ApiObject } from '../../../src/api/types/meta.ts';
import type { AdmissionContext } from '../../../src/apiserver/admission/plugin.ts';
import type {
  AdmissionRequest,
  MutationRound,
  ObjectRequest,
} from '../../../src/apiserver/admission/attributes.ts';
import { mutatingAdmissionPolicy } from '../../../src/apiserver/admission/dynamic/mutating-admission-policy.ts';
import { validatingAdmissionPolicy } from '../../../src/apiserver/admission/dynamic/validating-admission-policy.ts';
import {
  mutatingAdmissionWebhook,
  validatingAdmissionWebhook,
} from '../../../src/apiserver/admission/dynamic/webhooks.ts';
import { superuser } from '../../../src/apiserver/authentication/user.ts';
import type { HttpRequest, HttpResponse } from '../../../src/platform/http.ts';
import { runAtOnce } from '../../../src/platform/step-pacer.ts';
import type { Json } from '../harness.ts';
import { testPlatform } from '../test-platform.ts';

/** Returns a fake admission context with these objects, by resource, and these webhooks, by path. */
function contextOf(
  objects: Readonly<Record<string, readonly Json[]>>,
  webhooks: Readonly<Record<string, (review: Json) => Json>> = {},
): AdmissionContext {
  const platform = testPlatform(1);
  const request = async (_address: unknown, { path, body }: HttpRequest): Promise<HttpResponse> => {
    const review = JSON.parse(new TextDecoder().decode(body)) as Json;
    const response = { uid: review['request'].uid, ...webhooks[path.split('?')[0]!]!(review) };
    const responseText = JSON.stringify({
      kind: 'AdmissionReview',
      apiVersion: 'admission.k8s.io/v1',
      response,
    });
    return { status: 200, headers: {}, body: new TextEncoder().encode(responseText) };
  };
  const list = async ({ resource }: { resource: string }): Promise<readonly Json[]> =>
    objects[resource] ?? [];
  const get = async (kind: { resource: string }, _: unknown, name: string): Promise<Json | undefined> =>
    (await list(kind)).find((one) => one['metadata'].name === name);
  return {
    platform: { ...platform, network: { ...platform.network, http: { ...platform.network.http, request } } },
    objects: { list, get, find: get },
    registries: { resources: [configMaps], convert: async (object: unknown) => object },
  } as unknown as AdmissionContext;
}

function creation(
  data: Json,
  labels: Json = {},
): ObjectRequest & { readonly warnings: string[]; readonly notes: Map<string, string> } {
  const warnings: string[] = [];
  const notes = new Map<string, string>();
  const object = configMaps.strategy.applyDefaults({
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: { name: 'a', namespace: 'n', labels },
    data,
  } as unknown as ApiObject);
  const round: MutationRound = {
    isRepeated: false,
    isWanted: false,
    reinvocable: new Set(),
    due: new Set(),
    seen: undefined,
  };
  return {
    operation: 'CREATE',
    resource: configMaps,
    subresource: '',
    namespace: 'n',
    name: 'a',
    object,
    old: undefined,
    dryRun: false,
    user: superuser,
    fieldManager: 'test',
    runStep: runAtOnce,
    warn: (message) => void warnings.push(message),
    annotate: (key, value) => void notes.set(key, value),
    notes,
    round,
    warnings,
  };
}

const namespaces = [{ metadata: { name: 'n', labels: { on: 'yes' } } }];
const rules = [{ apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['configmaps'] }];

describe('admission policies', () => {
  const cluster = (spec: Json, binding: Json = {}): AdmissionContext =>
    contextOf({
      namespaces,
      validatingadmissionpolicies: [
        { metadata: { name: 'p' }, spec: { matchConstraints: { resourceRules: rules }, ...spec } },
      ],
      validatingadmissionpolicybindings: [
        { metadata: { name: 'b' }, spec: { policyName: 'p', validationActions: ['Deny'], ...binding } },
      ],
      configmaps: [{ metadata: { name: 'limits' }, data: { most: '1' } }],
    });
  const denialOf = async (
    context: AdmissionContext,
    request: AdmissionRequest,
  ): Promise<Json | undefined> => {
    try {
      await validatingAdmissionPolicy(context).validate!(request);
      return undefined;
    } catch (error) {
      return (error as { status: Json }).status;
    }
  };

  it('deny a violating request with the message of the policy', async () => {
    const context = cluster({
      variables: [{ name: 'n', expression: 'size(object.data)' }],
      validations: [
        { expression: 'variables.n <= 1', messageExpression: "'too many: ' + string(variables.n)" },
        { expression: "!('bad' in object.data)", message: 'not bad', reason: 'Forbidden' },
      ],
    });
    expect(await denialOf(context, creation({ a: '1' }))).toBeUndefined();
    expect(await denialOf(context, creation({ a: '1', b: '2' }))).toMatchObject({
      code: 422,
      reason: 'Invalid',
      message: `configmaps "a" is forbidden: ValidatingAdmissionPolicy 'p' with binding 'b' denied request: too many: 2`,
    });
    expect(await denialOf(context, creation({ bad: '1' }))).toMatchObject({
      code: 403,
      reason: 'Forbidden',
    });
  });

  it('apply their failure policy when an expression fails', async () => {
    const validations = [{ expression: 'object.data.none == "x"' }];
    const status = await denialOf(cluster({ validations }), creation({ a: '1' }));
    expect(status!['message']).toContain(
      `expression 'object.data.none == "x"' resulted in error: no such key: none`,
    );
    const open = cluster({ validations, failurePolicy: 'Ignore' });
    expect(await denialOf(open, creation({ a: '1' }))).toBeUndefined();
  });

  it('share one cost budget among their expressions', async () => {
    // This has a CEL cost of 810,000 but runs quickly.
    const expensive = { name: 'c', expression: 'object.data.a.contains(object.data.a)' };
    const messageOf = async (spec: Json): Promise<unknown> =>
      (await denialOf(cluster(spec), creation({ a: 'a'.repeat(9000) })))?.['message'];
    const times = (length: number): Json[] => Array.from({ length }, () => expensive);
    expect(await messageOf({ matchConditions: times(3), validations: times(12) })).toBeUndefined();
    expect(await messageOf({ validations: times(13) })).toContain('running out of cost budget');
    expect(await messageOf({ matchConditions: times(4) })).toContain('running out of cost budget');
  });

  it('apply only to matching requests, and can warn instead of denying', async () => {
    const validations = [{ expression: 'false' }];
    const elsewhere = { matchResources: { namespaceSelector: { matchLabels: { on: 'no' } } } };
    expect(await denialOf(cluster({ validations }, elsewhere), creation({}))).toBeUndefined();
    const skipped = cluster({ validations, matchConditions: [{ name: 'c', expression: 'false' }] });
    expect(await denialOf(skipped, creation({}))).toBeUndefined();
    const request = creation({});
    expect(
      await denialOf(cluster({ validations }, { validationActions: ['Warn'] }), request),
    ).toBeUndefined();
    expect(request.warnings).toEqual([
      "Validation failed for ValidatingAdmissionPolicy 'p' with binding 'b': failed expression: false",
    ]);
  });

  it('take parameters', async () => {
    const spec = {
      paramKind: { apiVersion: 'v1', kind: 'ConfigMap' },
      validations: [{ expression: 'size(object.data) <= int(params.data.most)' }],
    };
    const bound = (name: string): AdmissionContext => cluster(spec, { paramRef: { name } });
    expect(await denialOf(bound('limits'), creation({ a: '1' }))).toBeUndefined();
    expect((await denialOf(bound('limits'), creation({ a: '1', b: '2' })))!['code']).toBe(422);
    expect((await denialOf(bound('none'), creation({})))!['message']).toContain('no params found');
  });

  it('mutate objects with apply configurations and JSON patches', async () => {
    const context = contextOf({
      namespaces,
      mutatingadmissionpolicies: [
        {
          metadata: { name: 'p' },
          spec: {
            matchConstraints: { resourceRules: rules },
            mutations: [
              {
                patchType: 'ApplyConfiguration',
                applyConfiguration: { expression: 'Object{metadata: Object.metadata{labels: {"x": "y"}}}' },
              },
              {
                patchType: 'JSONPatch',
                jsonPatch: {
                  expression: '[JSONPatch{op: "add", path: "/data/seen", value: object.metadata.labels.x}]',
                },
              },
            ],
          },
        },
      ],
      mutatingadmissionpolicybindings: [{ metadata: { name: 'b' }, spec: { policyName: 'p' } }],
    });
    const object = await mutatingAdmissionPolicy(context).mutate!(creation({ a: '1' }));
    expect(object).toMatchObject({ metadata: { labels: { x: 'y' } }, data: { a: '1', seen: 'y' } });
  });
});

describe('webhooks', () => {
  const webhook = (path: string, more: Json = {}): Json => ({
    name: `${path}.example.com`,
    rules,
    clientConfig: { url: `https://hooks.example.com/${path}` },
    sideEffects: 'None',
    ...more,
  });
  const add = (path: string, value: string): Json => ({
    allowed: true,
    patchType: 'JSONPatch',
    patch: Buffer.from(JSON.stringify([{ op: 'add', path, value }])).toString('base64'),
  });

  it('mutate in sequence, and are reinvoked after later changes if they ask for it', async () => {
    const seen: string[] = [];
    const configurations = [
      {
        metadata: { name: 'm' },
        webhooks: [webhook('first', { reinvocationPolicy: 'IfNeeded' }), webhook('second')],
      },
    ];
    const plugin = mutatingAdmissionWebhook(
      contextOf(
        { namespaces, mutatingwebhookconfigurations: configurations },
        {
          '/first': ({ request }) => {
            seen.push(Object.keys(request.object.data).join());
            return { allowed: true };
          },
          '/second': () => add('/data/b', '2'),
        },
      ),
    );
    const request = creation({ a: '1' });
    const object = await plugin.mutate!(request);
    expect(object).toMatchObject({ data: { a: '1', b: '2' } });
    expect(request.round.isWanted).toBe(true);
    await plugin.mutate!({ ...request, object, round: { ...request.round, isRepeated: true } });
    expect(seen).toEqual(['a', 'a,b']);
  });

  it('can deny, warn, and fail open or closed', async () => {
    const responses: Readonly<Record<string, () => Json>> = {
      '/no': () => ({ allowed: false, status: { message: 'not today', code: 403 }, warnings: ['careful'] }),
    };
    const validate = async (more: Json): Promise<[string, string[]]> => {
      const request = creation({});
      const configurations = [{ metadata: { name: 'v' }, webhooks: [webhook('no', more)] }];
      const context = contextOf({ namespaces, validatingwebhookconfigurations: configurations }, responses);
      try {
        await validatingAdmissionWebhook(context).validate!(request);
        return ['', request.warnings];
      } catch (error) {
        return [(error as Error).message, request.warnings];
      }
    };
    expect(await validate({})).toEqual([
      'admission webhook "no.example.com" denied the request: not today',
      ['careful'],
    ]);
    const nowhere = { clientConfig: { service: { name: 's', namespace: 'n' } } };
    expect((await validate(nowhere))[0]).toBe(
      'Internal error occurred: failed calling webhook "no.example.com": failed to call webhook: service "s" not found',
    );
    expect((await validate({ ...nowhere, failurePolicy: 'Ignore' }))[0]).toBe('');
  });
});
