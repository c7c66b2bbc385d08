/** The Secret and ConfigMap volumes of a native controller's container, as files below a temporary directory. */

import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';

import { listOf, mapOf, textOf, type JsonMap } from '../../../src/api/formats/json.ts';
import { isApiError } from '../../../src/api/meta/status.ts';
import type { Container, Pod } from '../../../src/api/types/pod.ts';
import type { ApiClient } from '../../../src/client/api-client.ts';
import { configMaps, secrets } from '../../../src/client/resources.ts';
import { placeholderValue } from '../../manifests/placeholders.ts';

/** Where controller-runtime looks for the certificate of its webhook server by default, with `TMPDIR=/tmp`. */
const webhookDirectory = '/tmp/k8s-webhook-server/serving-certs';

/** A serving certificate, by the keys of a TLS Secret. */
export type TlsFiles = Readonly<Record<string, string>>;

export interface Mounts {
  /** The mount paths that have been provided. */
  readonly paths: readonly string[];
  /** The contents of the files, by their absolute path in the container. */
  readonly files: ReadonlyMap<string, Uint8Array | string>;
}

export function defaultMounts(tls: TlsFiles): Mounts {
  const files = Object.entries(tls).map(([key, pem]) => [`${webhookDirectory}/${key}`, pem] as const);
  return { paths: [webhookDirectory], files: new Map(files) };
}

/** Reads the container's volumes. `tls` replaces the placeholders of a certificate. */
export async function readMounts(
  pod: Pod,
  container: Container,
  client: ApiClient,
  tls: TlsFiles,
): Promise<Mounts> {
  const defaults = defaultMounts(tls);
  const [paths, files] = [[...defaults.paths], new Map(defaults.files)];
  for (const { name, mountPath, subPath = '' } of container.volumeMounts ?? []) {
    const { secret, configMap } = mapOf(pod.spec.volumes?.find((volume) => volume.name === name));
    if (secret === undefined && configMap === undefined) continue;
    const source = mapOf(secret ?? configMap);
    const data = await readData(source, secret !== undefined, pod.metadata.namespace, client);
    const items = listOf(source['items'] ?? Object.keys(data).map((key) => ({ key, path: key }))).map(mapOf);
    const prefix = resolve('/', subPath).replace(/\/?$/, '/');
    paths.push(resolve('/', mountPath));
    for (const item of items) {
      const key = textOf(item['key']);
      const [contents, path] = [data[key], `${resolve('/', textOf(item['path']))}/`];
      if (contents === undefined || !path.startsWith(prefix)) continue;
      const certificate =
        contents.toString() === placeholderValue && Object.hasOwn(tls, key) ? tls[key] : undefined;
      files.set(resolve('/', mountPath, path.slice(prefix.length)), certificate ?? contents);
    }
  }
  return { paths, files };
}

/** Returns the values of a Secret or a ConfigMap, and none if it does not exist. */
async function readData(
  source: JsonMap,
  isSecret: boolean,
  namespace: string | undefined,
  client: ApiClient,
): Promise<Readonly<Record<string, Buffer>>> {
  const name = textOf(source['secretName'] ?? source['name']);
  const decoded = (values: unknown, encoding: BufferEncoding) =>
    Object.fromEntries(
      Object.entries(mapOf(values)).map(([key, text]) => [key, Buffer.from(textOf(text), encoding)]),
    );
  try {
    if (isSecret) return decoded((await client.resource(secrets).get(name, namespace)).data, 'base64');
    const { data, binaryData } = mapOf(await client.resource(configMaps).get(name, namespace));
    return { ...decoded(data, 'utf8'), ...decoded(binaryData, 'base64') };
  } catch (error) {
    if (!isApiError(error, 'NotFound')) throw error;
    return {};
  }
}

/** Writes the files below `root`, and returns a function that moves a mounted path in a setting there. */
export function writeMounts({ paths, files }: Mounts, root: string): (setting: string) => string {
  for (const [path, contents] of files) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), contents, { mode: 0o600 });
  }
  const isMounted = (path: string): boolean => paths.some((mount) => `${path}/`.startsWith(`${mount}/`));
  return (setting) =>
    setting.replace(/(?<=^|^-[^=]*=)\/.*/s, (path) => (isMounted(path) ? root + path : path));
}
