/**
 * Dynamic admission for the ConfigMaps of the `api` workload's racers. A webhook holds a write between the API server's
 * read and its compare-and-swap, so that other writes overtake it.
 */

import type { ApiObject } from '../../../src/api/types/meta.ts';
import { must } from '../../../src/base/assert.ts';
import { decodeUtf8, encodeUtf8 } from '../../../src/base/bytes.ts';
import type { HttpRequest, HttpResponse } from '../../../src/platform/http.ts';
import type { Platform } from '../../../src/platform/platform.ts';
import { ignoreExpectedErrors } from './api-errors.ts';
import type { WorkloadContext } from './workload.ts';

/** Only ConfigMaps with these labels are subject to the webhooks and the policy. */
export const admittedLabels = { workload: 'racers' };

const group = 'admissionregistration.k8s.io';
const name = 'racers';
const port = 8443;
const timeoutSeconds = 1;
const changeMillisMax = 1500;

/** Serves the webhooks, and keeps creating and deleting the configurations. */
export async function runAdmission(platform: Platform, context: WorkloadContext): Promise<void> {
  const { clock, random, network, hostname } = platform;
  await network.http.serve({ host: hostname, port }, (request) => review(request, platform), {
    tls: 'mutual',
  });
  const configurations = generateConfigurations(platform).map(({ resource, kind, ...fields }) => ({
    client: must(context.apiClient).resource<ApiObject>({
      group,
      version: 'v1',
      resource,
      kind,
      namespaced: false,
    }),
    object: { apiVersion: `${group}/v1`, kind, metadata: { name }, ...fields },
  }));
  for (let i = 0; !context.stopped(); i++) {
    const { client, object } = configurations[i % configurations.length]!;
    await ignoreExpectedErrors(async () => {
      await (random.integer(4) === 0 ? client.delete(name) : client.create(object));
    });
    await clock.sleep(changeMillisMax * random.float());
  }
  // While a configuration exists, the convergence checker must assume that it may hold up ConfigMaps.
  for (const { client } of configurations) await ignoreExpectedErrors(() => client.delete(name));
}

function generateConfigurations({ hostname, random }: Platform) {
  const objectSelector = { matchLabels: admittedLabels };
  const rulesOf = (...operations: readonly string[]) => [
    { apiGroups: [''], apiVersions: ['v1'], resources: ['configmaps'], operations },
  ];
  const webhookOf = (path: string) => ({
    name: `${path}.drydock.dev`,
    clientConfig: { url: `https://${hostname}:${port}/${path}` },
    admissionReviewVersions: ['v1'],
    sideEffects: 'None',
    failurePolicy: random.integer(2) === 0 ? 'Fail' : 'Ignore',
    timeoutSeconds,
    objectSelector,
  });
  return [
    {
      resource: 'mutatingwebhookconfigurations',
      kind: 'MutatingWebhookConfiguration',
      webhooks: [
        { ...webhookOf('mutate'), rules: rulesOf('CREATE', 'UPDATE'), reinvocationPolicy: 'IfNeeded' },
      ],
    },
    {
      resource: 'validatingwebhookconfigurations',
      kind: 'ValidatingWebhookConfiguration',
      webhooks: [{ ...webhookOf('validate'), rules: rulesOf('*') }],
    },
    {
      resource: 'validatingadmissionpolicies',
      kind: 'ValidatingAdmissionPolicy',
      spec: {
        matchConstraints: { objectSelector, resourceRules: rulesOf('UPDATE') },
        validations: [{ expression: 'int(object.data.count) < 5' }],
      },
    },
    {
      resource: 'validatingadmissionpolicybindings',
      kind: 'ValidatingAdmissionPolicyBinding',
      spec: { policyName: name, validationActions: [random.integer(2) === 0 ? 'Deny' : 'Warn'] },
    },
  ];
}

/** Usually allows a request after a few milliseconds. Sometimes it times out, fails or denies it. */
async function review({ path, body }: HttpRequest, { clock, random }: Platform): Promise<HttpResponse> {
  const { request, ...envelope } = JSON.parse(decodeUtf8(body)) as { request: { uid: string } };
  const fault = (['timeout', 'error', 'denial'] as const)[random.integer(30)];
  await clock.sleep(fault === 'timeout' ? 2000 * timeoutSeconds : 30 * random.float());
  const patch = [{ op: 'add', path: '/data/review', value: request.uid }];
  const response = {
    uid: request.uid,
    allowed: fault !== 'denial',
    ...(path.startsWith('/mutate') && {
      patchType: 'JSONPatch',
      patch: encodeUtf8(JSON.stringify(patch)).toBase64(),
    }),
  };
  return {
    status: fault === 'error' ? 500 : 200,
    headers: { 'content-type': 'application/json' },
    body: encodeUtf8(JSON.stringify({ ...envelope, response })),
  };
}
