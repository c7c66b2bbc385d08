import type { PodSpec } from '../../api/types/pod.ts';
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
import type { Payload, PayloadFile, VolumeContext } from './volume.ts';

/**
 * Converts ConfigMaps, Secrets, pod fields and tokens to files, for both single-source and projected volumes.
 */

/** The mode of files for which the volume specifies none. */
export const defaultMode = 0o644;

export async function configMapFiles(
  { name = '', items, optional = false }: ConfigMapProjection,
  mode: number,
  { objects }: VolumeContext,
): Promise<Payload> {
  const map = await objects.configMap(name);
  if (map === undefined && !optional) throw new VolumeError(`configmap "${name}" not found`);
  const values = new Map([
    ...Object.entries(map?.data ?? {}).map(([key, text]) => [key, encodeUtf8(text)] as const),
    ...Object.entries(map?.binaryData ?? {}).map(([key, text]) => [key, bytesOf(text)] as const),
  ]);
  return selectFiles(values, items, mode, optional, 'configmap references non-existent config key');
}

export async function secretFiles(
  { name = '', items, optional = false }: ConfigMapProjection,
  mode: number,
  { objects }: VolumeContext,
): Promise<Payload> {
  const secret = await objects.secret(name);
  if (secret === undefined && !optional) throw new VolumeError(`secret "${name}" not found`);
  const entries = Object.entries(secret?.data ?? {}).map(([key, text]) => [key, bytesOf(text)] as const);
  return selectFiles(new Map(entries), items, mode, optional, 'references non-existent secret key');
}

/** Returns the files of a downward API source. */
export function downwardFiles(
  { items = [] }: DownwardProjection,
  mode: number,
  { pod, capacity }: VolumeContext,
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

/** The mode of a token file if the pod has an fsGroup, which later adds read access for that group. */
const tokenMode = 0o600;

export async function tokenFiles(
  token: TokenProjection,
  mode: number,
  { objects, pod, history, memoryDirectory }: VolumeContext,
): Promise<Payload> {
  const hasFsGroup = pod.spec.securityContext?.fsGroup !== undefined;
  const path = history === 'unused' ? undefined : `${memoryDirectory}/${token.path}`;
  const bytes = encodeUtf8(await objects.token(token, path));
  return new Map([
    [token.path, { bytes, mode: hasFsGroup ? tokenMode : mode, owner: commonUserOf(pod.spec) }],
  ]);
}

/** Returns the `runAsUser` of the pod's containers if it is the same for all. */
function commonUserOf({ securityContext, initContainers = [], containers }: PodSpec): number | undefined {
  const users = [...initContainers, ...containers].map(
    (container) => container.securityContext?.runAsUser ?? securityContext?.runAsUser,
  );
  return new Set(users).size === 1 ? users[0] : undefined;
}

/** Returns a file for each entry of `items`, or for every key if `items` is undefined. */
function selectFiles(
  values: ReadonlyMap<string, Uint8Array>,
  items: readonly KeyToPath[] | undefined,
  mode: number,
  optional: boolean,
  missingKeyMessage: string,
): Payload {
  const files = new Map<string, PayloadFile>();
  const selected = items ?? [...values.keys()].toSorted(compareStrings).map((key) => ({ key, path: key }));
  for (const { key, path, mode: own = mode } of selected as readonly KeyToPath[]) {
    const bytes = values.get(key);
    if (bytes !== undefined) files.set(path, { bytes, mode: own });
    else if (!optional) throw new VolumeError(`${missingKeyMessage}: ${key}`);
  }
  return files;
}

function bytesOf(base64: string): Uint8Array {
  return decodeBase64(base64) ?? emptyBytes;
}
