import type {
  ConfigMapProjection,
  DownwardProjection,
  KeyToPath,
  TokenProjection,
} from '../../api/types/volumes.ts';
import { decodeBase64 } from '../../base/base64.ts';
import { emptyBytes, encodeUtf8 } from '../../base/bytes.ts';
import { compareStrings } from '../../base/order.ts';
import { fieldOf, resourceOf } from '../pod/fields.ts';
import { VolumeError } from './volume.ts';
import type { Payload, PayloadFile, VolumeSetting } from './volume.ts';

/** The files that each source of values becomes: what volumes of one source and projected ones have in common. */

/** Of files for which nobody says another. */
export const defaultMode = 0o644;

export async function configMapFiles(
  { name = '', items, optional = false }: ConfigMapProjection,
  mode: number,
  { objects }: VolumeSetting,
): Promise<Payload> {
  const map = await objects.configMap(name);
  if (map === undefined && !optional) throw new VolumeError(`configmap "${name}" not found`);
  const values = new Map([
    ...Object.entries(map?.data ?? {}).map(([key, text]) => [key, encodeUtf8(text)] as const),
    ...Object.entries(map?.binaryData ?? {}).map(([key, text]) => [key, bytesOf(text)] as const),
  ]);
  return chosen(values, items, mode, optional, 'configmap references non-existent config key');
}

export async function secretFiles(
  { name = '', items, optional = false }: ConfigMapProjection,
  mode: number,
  { objects }: VolumeSetting,
): Promise<Payload> {
  const secret = await objects.secret(name);
  if (secret === undefined && !optional) throw new VolumeError(`secret "${name}" not found`);
  const entries = Object.entries(secret?.data ?? {}).map(([key, text]) => [key, bytesOf(text)] as const);
  return chosen(new Map(entries), items, mode, optional, 'references non-existent secret key');
}

/** What the pod may know of itself. */
export function downwardFiles(
  { items = [] }: DownwardProjection,
  mode: number,
  { pod, capacity }: VolumeSetting,
): Payload {
  const files = new Map<string, PayloadFile>();
  for (const { path, mode: own = mode, fieldRef, resourceFieldRef } of items) {
    const value =
      resourceFieldRef === undefined
        ? fieldOf(fieldRef?.fieldPath ?? '', { pod, podIPs: [], hostIP: '' })
        : resourceOf(resourceFieldRef, undefined, pod, capacity);
    if (!value.ok) throw new VolumeError(value.error);
    files.set(path, { bytes: encodeUtf8(value.value), mode: own });
  }
  return files;
}

/** Only its owner reads a token, where an owner or a group is known that does. */
const tokenMode = 0o600;

export async function tokenFiles(
  token: TokenProjection,
  mode: number,
  { objects, pod }: VolumeSetting,
): Promise<Payload> {
  const isGroups = pod.spec.securityContext?.fsGroup !== undefined;
  const bytes = encodeUtf8(await objects.token(token));
  return new Map([[token.path, { bytes, mode: isGroups ? tokenMode : mode }]]);
}

/** All values under their keys, or those that `items` name. */
function chosen(
  values: ReadonlyMap<string, Uint8Array>,
  items: readonly KeyToPath[] | undefined,
  mode: number,
  optional: boolean,
  complaint: string,
): Payload {
  const files = new Map<string, PayloadFile>();
  const wanted = items ?? [...values.keys()].toSorted(compareStrings).map((key) => ({ key, path: key }));
  for (const { key, path, mode: own = mode } of wanted as readonly KeyToPath[]) {
    const bytes = values.get(key);
    if (bytes !== undefined) files.set(path, { bytes, mode: own });
    else if (!optional) throw new VolumeError(`${complaint}: ${key}`);
  }
  return files;
}

function bytesOf(base64: string): Uint8Array {
  return decodeBase64(base64) ?? emptyBytes;
}
