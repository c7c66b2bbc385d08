import { badRequest, conflict, invalid } from '../../api/meta/errors.ts';
import type { FieldError } from '../../api/validation/field-error.ts';
import { isMap, listOf, mapOf, textOf } from '../../api/formats/json.ts';
import type { JsonMap } from '../../api/formats/json.ts';
import { formatTime } from '../../api/formats/time.ts';
import type { ApiObject } from '../../api/types/meta.ts';
import type { Pod } from '../../api/types/pod.ts';
import { splitGroupVersion } from '../../api/meta/resource.ts';
import { isApiError } from '../../api/meta/status.ts';
import type { Bound } from '../authentication/tokens/service-account-tokens.ts';
import type { ResourceCall } from '../requests/resource-call.ts';
import { valueResponse } from '../requests/responses.ts';
import { completeObject, withFieldManager } from '../virtual/review-objects.ts';
import type { SubresourceHandler } from './handler.ts';

const kind = { group: 'authentication.k8s.io', version: 'v1', kind: 'TokenRequest' } as const;
const defaultSeconds = 3_600;
const secondsMin = 600;
const secondsMax = 2 ** 32;

/** Handles POST serviceaccounts/NAME/token, which issues a time-limited token for the account. */
export const token: SubresourceHandler = async (call) => {
  const { name, info, parts } = call;
  const { namespace = '' } = info;
  const { tokens, platform } = parts;
  const given = (await call.admit(
    'CREATE',
    await call.runStep(() => call.objectIn(kind)),
  )) as unknown as JsonMap;
  const metadata = mapOf(given['metadata']);
  if (textOf(metadata['name']) !== '' && metadata['name'] !== name) {
    const detail = 'must match the service account name if specified';
    throw invalid(kind, name, [{ type: 'Invalid', field: 'metadata.name', value: metadata['name'], detail }]);
  }
  const account = await call.registry.get(namespace, name);
  const uid = textOf(metadata['uid']);
  if (uid !== '' && uid !== account.metadata.uid) {
    const message = `the UID in the token request (${uid}) does not match the UID of the service account (${account.metadata.uid})`;
    throw conflict({ group: kind.group, resource: kind.kind }, name, message);
  }
  const nowMillis = platform.clock.wallMillis();
  const { audiences: requested, expirationSeconds: seconds, boundObjectRef } = mapOf(given['spec']);
  const audiences = listOf(requested).length === 0 ? tokens.audiences : listOf(requested).map(textOf);
  const expirationSeconds = typeof seconds === 'number' ? seconds : Number(seconds ?? defaultSeconds);
  const errors = lifetimeProblems(expirationSeconds);
  if (errors.length > 0) throw invalid(kind, '', errors);
  const bound = isMap(boundObjectRef) ? await boundTo(call, boundObjectRef) : [];
  const lifetime = tokens.lifetimeOf(expirationSeconds);
  const request = withFieldManager(
    { ...given, spec: { ...mapOf(given['spec']), expirationSeconds: lifetime } },
    kind,
    { manager: call.writeOptions.fieldManager, subresource: 'token', nowMillis },
  );
  const result = {
    ...request,
    metadata: {
      ...mapOf(request['metadata']),
      name,
      namespace,
      uid: account.metadata.uid,
      creationTimestamp: formatTime(nowMillis),
    },
    spec: { ...mapOf(request['spec']), audiences },
    status: {
      token: await tokens.issue(account, { audiences, expirationSeconds: lifetime }, bound),
      expirationTimestamp: formatTime(nowMillis + lifetime * 1000),
    },
  };
  return valueResponse(201, completeObject(result, kind), call.serializer);
};

function lifetimeProblems(seconds: number): FieldError[] {
  const problem = (detail: string): FieldError[] => [
    { type: 'Invalid', field: 'spec.expirationSeconds', value: seconds, detail },
  ];
  if (seconds < secondsMin) return problem('may not specify a duration less than 10 minutes');
  return seconds > secondsMax ? problem('may not specify a duration larger than 2^32 seconds') : [];
}

/**
 * Resolves the objects that the token is bound to. A token for a pod also records the pod's node. Rejects
 * with ApiError.
 */
async function boundTo({ parts, info, name }: ResourceCall, ref: JsonMap): Promise<readonly Bound[]> {
  const { registries } = parts;
  const [apiVersion, refKind, refName] = ['apiVersion', 'kind', 'name'].map((key) => textOf(ref[key]));
  const get = async (resource: string, namespace: string | undefined): Promise<ApiObject> => {
    const object = await registries.core(resource).get(namespace, refName!);
    const { uid } = object.metadata;
    if (textOf(ref['uid']) === '' || ref['uid'] === uid) return object;
    const message = `the UID in the bound object reference (${textOf(ref['uid'])}) does not match the UID in record. The object might have been deleted and then recreated`;
    throw conflict({ group: '', resource: refKind! }, refName!, message);
  };
  // The version is ignored and may be omitted.
  const { group, version } = splitGroupVersion(apiVersion!);
  const isCore = group === '';
  if (isCore && refKind === 'Secret')
    return [{ kind: 'secret', object: await get('secrets', info.namespace) }];
  if (isCore && refKind === 'Node') return [{ kind: 'node', object: await get('nodes', undefined) }];
  if (!isCore || refKind !== 'Pod') {
    throw badRequest(`cannot bind token to object of type ${group}/${version}, Kind=${refKind}`);
  }
  const pod = (await get('pods', info.namespace)) as Pod;
  const { nodeName = '', serviceAccountName } = pod.spec as Pod['spec'] & { serviceAccountName?: string };
  if (serviceAccountName !== name) {
    const message = `cannot bind token for serviceaccount ${JSON.stringify(name)} to pod running with different serviceaccount name.`;
    throw badRequest(message);
  }
  if (nodeName === '') return [{ kind: 'pod', object: pod }];
  try {
    const node = await registries.core('nodes').get(undefined, nodeName, 0);
    return [
      { kind: 'node', object: node },
      { kind: 'pod', object: pod },
    ];
  } catch (error) {
    // A pod can outlive its node for a while.
    if (!isApiError(error, 'NotFound')) throw error;
    return [{ kind: 'pod', object: pod }];
  }
}
