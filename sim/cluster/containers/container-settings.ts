import { listOf, mapOf, textOf } from '../../../src/api/formats/json.ts';
import type { Container } from '../../../src/api/types/pod.ts';
import { decodeBase64, unwrapBase64 } from '../../../src/base/base64.ts';
import { decodeUtf8, emptyBytes } from '../../../src/base/bytes.ts';
import type { PodLike } from './behaviour.ts';

/** One line of a container's configuration, such as `DB_HOST=db`. */
export interface Setting {
  readonly text: string;
  /** Where it is set, such as `env DB_HOST`. It never contains the value, which may be a secret. */
  readonly source: string;
  /** Set for the line of a mounted file. */
  readonly isFile?: boolean;
}

export type FindConfig = (
  kind: 'ConfigMap' | 'Secret',
  namespace: string,
  name: string,
) => object | undefined;

/** Text beyond these limits is data, such as a dashboard, and is not searched. */
const linesPerValueMax = 500;
const lineLengthMax = 2000;

/** Returns the lines of a container's environment, command and mounted files. */
export function settingsOf(pod: PodLike, container: Container, find: FindConfig): readonly Setting[] {
  const namespace = pod.metadata?.namespace ?? 'default';
  const dataOf = (kind: 'ConfigMap' | 'Secret', reference: unknown): ReadonlyMap<string, string> =>
    dataIn(kind, find(kind, namespace, textOf(mapOf(reference)['name'])));
  const environment = new Map<string, string>();
  const expand = (text: string): string =>
    text.replaceAll(
      /\$[({]?(\w+)[)}]?/g,
      (all, name: string) => environment.get(name)?.slice(0, lineLengthMax) ?? all,
    );
  for (const { prefix = '', configMapRef, secretRef } of container.envFrom ?? []) {
    for (const [key, value] of [...dataOf('ConfigMap', configMapRef), ...dataOf('Secret', secretRef)])
      environment.set(prefix + key, value);
  }
  for (const {
    name,
    value = '',
    valueFrom: { configMapKeyRef, secretKeyRef, fieldRef } = {},
  } of container.env ?? []) {
    const referenced =
      (configMapKeyRef && dataOf('ConfigMap', configMapKeyRef).get(configMapKeyRef.key)) ??
      (secretKeyRef && dataOf('Secret', secretKeyRef).get(secretKeyRef.key));
    environment.set(
      name,
      referenced ?? (fieldRef?.fieldPath === 'metadata.namespace' ? namespace : expand(value)),
    );
  }
  const command = [...(container.command ?? []), ...(container.args ?? [])].join(' ');
  return [
    ...[...environment].flatMap(([name, value]) => linesOf(`${name}=${value}`, `env ${name}`)),
    ...linesOf(expand(command).replaceAll(' --', '\n--'), 'its command'),
    ...mountedObjects(pod, container).flatMap(({ kind, name, hasKey }) =>
      [...dataOf(kind, { name })]
        .flatMap(([key, text]) => (hasKey(key) ? linesOf(text, `${kind} ${name}`) : []))
        .map((line) => ({ ...line, isFile: true })),
    ),
  ];
}

export function dataIn(kind: string, object: unknown): ReadonlyMap<string, string> {
  const { data, stringData } = mapOf(object);
  const decode = (text: string): string =>
    kind === 'Secret' ? decodeUtf8(decodeBase64(unwrapBase64(text)) ?? emptyBytes) : text;
  return new Map([
    ...Object.entries(mapOf(data)).map(([key, value]) => [key, decode(textOf(value))] as const),
    ...Object.entries(mapOf(stringData)).map(([key, value]) => [key, textOf(value)] as const),
  ]);
}

/** Returns the objects that a container mounts. `items` and `subPath` hide some of their keys. */
function mountedObjects({ spec: { volumes = [] } }: PodLike, { volumeMounts = [] }: Container) {
  return volumeMounts.flatMap(({ name, subPath = '' }) => {
    const volume = mapOf(volumes.find((one) => one.name === name));
    const isVisible = (path: string): boolean =>
      subPath === '' || `${path}/`.startsWith(subPath.replace(/\/?$/, '/'));
    return [volume, ...listOf(mapOf(volume['projected'])['sources'])]
      .map(mapOf)
      .map(({ configMap, secret }) => {
        const reference = mapOf(configMap ?? secret);
        const items = listOf(reference['items']).map(mapOf);
        return {
          kind: secret === undefined ? ('ConfigMap' as const) : ('Secret' as const),
          name: textOf(reference['secretName'] ?? reference['name']),
          hasKey: (key: string): boolean =>
            items.length === 0
              ? isVisible(key)
              : items.some((item) => item['key'] === key && isVisible(textOf(item['path']))),
        };
      });
  });
}

/** Returns the words of a setting's name in lower case, such as `db host` for `--dbHost=x`. */
export function keyWordsOf(text: string): string {
  const [key = ''] = text.split(/[=:]/, 1);
  return key
    .replaceAll(/(?<=[a-z])(?=[A-Z])|[^a-zA-Z]+/g, ' ')
    .trim()
    .toLowerCase();
}

function linesOf(value: string, source: string): readonly Setting[] {
  return value
    .split('\n', linesPerValueMax)
    .map((line) => ({
      text: line
        .slice(0, lineLengthMax)
        .replace(/\s# .*/, '')
        .trim(),
      source,
    }))
    .filter(({ text }) => text !== '' && !/^(?:#|;|\/\/)/.test(text));
}
