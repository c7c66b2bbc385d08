import { notFound } from '../../api/meta/errors.ts';
import { listOf, mapOf, textOf } from '../../api/formats/json.ts';
import type { JsonMap } from '../../api/formats/json.ts';
import type { ApiObject } from '../../api/types/meta.ts';
import type { AdmissionContext } from './plugin.ts';
import type { AdmissionRequest } from './attributes.ts';
import type { CachedObjects, GroupVersionResource } from './cached-objects.ts';
import { specOf } from './requests.ts';

const core = (resource: string): GroupVersionResource => ({ group: '', version: 'v1', resource });
const drivers: GroupVersionResource = { group: 'storage.k8s.io', version: 'v1', resource: 'csidrivers' };

/**
 * Returns why a node may not have the requested token. The token must be bound to a pod on that node, or it
 * would outlive the node's right to it. Rejects with ApiError.
 */
export async function tokenProblem(
  request: AdmissionRequest,
  node: string,
  context: AdmissionContext,
): Promise<string | undefined> {
  if (request.subresource !== 'token') return undefined;
  const ref = mapOf(specOf(request.object)['boundObjectRef']);
  const [name, uid] = [textOf(ref['name']), textOf(ref['uid'])];
  if (ref['apiVersion'] !== 'v1' || ref['kind'] !== 'Pod' || name === '')
    return 'node requested token not bound to a pod';
  if (uid === '') return 'node requested token with a pod binding without a uid';
  const pod = await context.objects.find(core('pods'), request.namespace, name);
  if (pod === undefined) throw notFound({ group: '', resource: 'pod' }, name);
  if (pod.metadata.uid !== uid)
    return `the UID in the bound object reference (${uid}) does not match the UID in record. The object might have been deleted and then recreated`;
  if (specOf(pod)['nodeName'] !== node)
    return 'node requested token bound to a pod scheduled on a different node';
  return audienceProblem(request, pod, context);
}

/**
 * Restricts audiences. Otherwise a node could act as the service account towards any service that trusts this
 * cluster.
 */
async function audienceProblem(
  { object, user, namespace = '', name }: AdmissionRequest,
  pod: ApiObject,
  { objects, authorization }: AdmissionContext,
): Promise<string | undefined> {
  const [audience = '', ...more] = listOf(specOf(object)['audiences']).map(textOf);
  if (more.length > 0) return 'node may only request 0 or 1 audiences';
  for (const volume of listOf(specOf(pod)['volumes']).map(mapOf)) {
    const tokens = await tokensOf(volume, pod, objects);
    if (tokens.some((token) => textOf(mapOf(token)['audience']) === audience)) return undefined;
  }
  const verb = 'request-serviceaccounts-token-audience';
  const place = { ...core(audience), subresource: '', namespace, name };
  const { decision } = await authorization.authorize({ type: 'resource', user, verb, ...place });
  if (decision === 'allow') return undefined;
  return `audience ${JSON.stringify(audience)} not found in pod spec volume, ${user.name} is not authorized to request tokens for this audience`;
}

/** Returns the token requests of a volume: its projections, or those of its CSI driver. */
async function tokensOf(
  volume: JsonMap,
  pod: ApiObject,
  objects: CachedObjects,
): Promise<readonly unknown[]> {
  const { projected, csi, ephemeral, persistentVolumeClaim } = volume;
  if (projected !== undefined)
    return listOf(mapOf(projected)['sources']).flatMap(
      (source) => mapOf(source)['serviceAccountToken'] ?? [],
    );
  const specBy = async (kind: GroupVersionResource, name: unknown, namespace?: string): Promise<JsonMap> =>
    textOf(name) === '' ? {} : specOf(await objects.find(kind, namespace, textOf(name)));
  const { namespace, name } = pod.metadata;
  const claim =
    ephemeral === undefined ? mapOf(persistentVolumeClaim)['claimName'] : `${name}-${textOf(volume['name'])}`;
  const { volumeName } = await specBy(core('persistentvolumeclaims'), claim, namespace);
  const source = csi ?? (await specBy(core('persistentvolumes'), volumeName))['csi'];
  return listOf((await specBy(drivers, mapOf(source)['driver']))['tokenRequests']);
}
