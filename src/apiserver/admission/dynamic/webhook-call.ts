import { internal } from '../../../api/meta/errors.ts';
import { isMap, listOf, mapOf, textOf } from '../../../api/formats/json.ts';
import type { JsonMap } from '../../../api/formats/json.ts';
import { stringifyJson } from '../../../api/formats/large-integers.ts';
import { canonicalize } from '../../../api/schema/canonical.ts';
import { readJson } from '../../../api/schema/json-reader.ts';
import { ApiError } from '../../../api/meta/status.ts';
import type { Status } from '../../../api/meta/status.ts';
import type { ApiObject } from '../../../api/types/meta.ts';
import { decodeBase64, unwrapBase64 } from '../../../base/base64.ts';
import { decodeUtf8, encodeUtf8 } from '../../../base/bytes.ts';
import { err, ok } from '../../../base/result.ts';
import type { Result } from '../../../base/result.ts';
import { NetworkError } from '../../../platform/errors.ts';
import type { Address } from '../../../platform/network.ts';
import { readResponseText, httpsTarget, webhookPath } from '../../outbound-http.ts';
import { uuid } from '../../registry/uuid.ts';
import type { AdmissionContext } from '../plugin.ts';
import type { AdmissionRequest } from '../attributes.ts';
import { reviewedObject, reviewedOldObject, reviewOf } from './request-review.ts';

const services = { group: '', version: 'v1', resource: 'services' } as const;
const timeoutSecondsDefault = 10;
const statusCodeMax = 999;

/** The address of a webhook, and the name that its certificate must have. */
interface Target {
  readonly address: Address;
  readonly path: string;
  readonly serverName: string;
}

/** Calls a webhook and returns the `response` of its AdmissionReview, or an error message. */
export async function callWebhook(
  context: AdmissionContext,
  request: AdmissionRequest,
  webhook: JsonMap,
): Promise<Result<JsonMap, string>> {
  const { clock, network, random } = context.platform;
  const config = mapOf(webhook['clientConfig']);
  const target = await targetOf(context, config);
  if (!target.ok) return err(`failed to call webhook: ${target.error}`);
  const seconds = Number(webhook['timeoutSeconds'] ?? timeoutSecondsDefault);
  const { address, serverName } = target.value;
  const path = `${target.value.path}${target.value.path.includes('?') ? '&' : '?'}timeout=${seconds}s`;
  const uid = uuid(random);
  const version =
    listOf(webhook['admissionReviewVersions']).find((one) => one === 'v1' || one === 'v1beta1') ?? 'v1';
  const review = {
    kind: 'AdmissionReview',
    apiVersion: `admission.k8s.io/${version}`,
    request: {
      uid,
      ...reviewOf(request),
      object: reviewedObject(request),
      oldObject: reviewedOldObject(request),
    },
  };
  const port = address.port === 443 && config['service'] === undefined ? '' : `:${address.port}`;
  const failure = (cause: string): Result<JsonMap, string> =>
    err(`failed to call webhook: Post "https://${serverName}${port}${path}": ${cause}`);
  // The timeout covers the body too, because a webhook may stall after the headers.
  const deadline = new AbortController();
  const timer = clock.setTimer(seconds * 1000, () => deadline.abort());
  try {
    const response = await network.http.request(
      address,
      {
        method: 'POST',
        path,
        headers: {
          'content-type': 'application/json',
          accept: 'application/json',
          host: `${serverName}${port}`,
        },
        body: encodeUtf8(stringifyJson(review)),
      },
      {
        tls: { ca: decodeUtf8(decodeBase64(textOf(config['caBundle'])) ?? new Uint8Array(0)), serverName },
        timeoutMillis: seconds * 1000,
        signal: deadline.signal,
      },
    );
    const text = await readResponseText(response.body);
    if (response.status !== 200) {
      return err(
        `failed to call webhook: an error on the server (${JSON.stringify(text.trim())}) has prevented the request from succeeding`,
      );
    }
    return parseReview(text, uid, version);
  } catch (error) {
    if (!(error instanceof NetworkError)) throw error;
    return failure(
      error.code === 'ETIMEDOUT' || deadline.signal.aborted ? 'context deadline exceeded' : error.message,
    );
  } finally {
    timer.cancel();
  }
}

function parseReview(text: string, uid: string, version: string): Result<JsonMap, string> {
  let review: JsonMap;
  try {
    review = mapOf(JSON.parse(text));
  } catch {
    return err('received invalid webhook response: invalid JSON');
  }
  // A v1beta1 response need not have a uid, a kind or a patch type.
  if (version === 'v1beta1' && isMap(review['response']))
    return validateResponse({ ...review['response'], patchType: 'JSONPatch' });
  const { kind, apiVersion } = review;
  if (kind !== 'AdmissionReview' || apiVersion !== 'admission.k8s.io/v1') {
    const got = `${textOf(apiVersion)}, Kind=${textOf(kind)}`;
    return err(
      `received invalid webhook response: expected webhook response of admission.k8s.io/v1, Kind=AdmissionReview, got ${got}`,
    );
  }
  const response = mapOf(review['response']);
  if (response['uid'] !== uid) {
    const got = JSON.stringify(textOf(response['uid']));
    return err(`received invalid webhook response: expected response.uid=${JSON.stringify(uid)}, got ${got}`);
  }
  return validateResponse(response);
}

/**
 * Validates the response's status, which is passed on to the client, and decodes its patch into `operations`.
 */
function validateResponse(response: JsonMap): Result<JsonMap, string> {
  const status = canonicalize(response['status'] ?? {}, 'meta/v1.Status');
  if (!status.ok) return err(`failed to call webhook: ${status.error}`);
  const code = Number(status.value.value['code'] ?? 0);
  if (code > statusCodeMax)
    return err(`received invalid webhook response: ${code} is not a valid status code`);
  const operations = operationsIn(response['patch'] ?? '');
  if (!operations.ok) return operations;
  return ok({ ...response, status: status.value.value, operations: operations.value });
}

function operationsIn(patch: unknown): Result<readonly unknown[], string> {
  const undecodable = 'received undecodable patch in webhook response';
  const bytes = typeof patch === 'string' ? decodeBase64(unwrapBase64(patch)) : undefined;
  if (bytes === undefined) return err(undecodable);
  const read = readJson(decodeUtf8(bytes) || '[]');
  if (!read.ok) return err(undecodable);
  // Go encodes a nil slice as null.
  const operations = read.value.value ?? [];
  return Array.isArray(operations) ? ok(operations) : err(undecodable);
}

/** Resolves a `clientConfig` to an address. */
export async function targetOf(
  { objects }: Pick<AdmissionContext, 'objects'>,
  config: JsonMap,
): Promise<Result<Target, string>> {
  const { url, service } = config;
  if (typeof url === 'string') {
    const target = httpsTarget(url);
    if (target === undefined) return err(`parse ${JSON.stringify(url)}: not an https URL`);
    return ok({ ...target, path: webhookPath(target.path), serverName: target.address.host });
  }
  const reference = mapOf(service);
  const [namespace, name] = [textOf(reference['namespace']), textOf(reference['name'])];
  const found = await objects.find<ApiObject>(services, namespace, name);
  if (found === undefined) return err(`service "${name}" not found`);
  const { clusterIP, type, externalName } = mapOf((found as unknown as JsonMap)['spec']);
  const host = type === 'ExternalName' ? textOf(externalName) : textOf(clusterIP);
  if (host === '' || host === 'None') return err(`service "${name}" has no cluster IP`);
  return ok({
    address: { host, port: Number(reference['port'] ?? 443) },
    path: webhookPath(textOf(reference['path'])),
    serverName: `${name}.${namespace}.svc`,
  });
}

/** Returns the error for a request that a webhook denied (webhook/errors.ToStatusErr). */
export function webhookDenial(name: string, response: JsonMap): ApiError {
  const given = mapOf(response['status']) as Partial<Status>;
  const denied = `admission webhook "${name}" denied the request`;
  const cause = given.message ?? given.reason;
  return new ApiError({
    kind: 'Status',
    apiVersion: 'v1',
    ...given,
    metadata: {},
    status: 'Failure',
    message: cause === undefined || cause === '' ? `${denied} without explanation` : `${denied}: ${cause}`,
    code: Math.max(given.code ?? 0, 400),
  });
}

/** Returns the error for a failed call to a webhook that fails closed. */
export function webhookFailure(name: string, cause: string): ApiError {
  return Object.assign(internal(`failed calling webhook "${name}": ${cause}`), { cause: { webhook: name } });
}

export function warningsIn(response: JsonMap): readonly string[] {
  return listOf(response['warnings']).map(textOf);
}
