import { isMap, listOf, mapOf, textOf } from '../formats/json.ts';

/** Warns about overlapping file paths in a volume, of which only the last or none would be written. */

interface File {
  readonly path: string;
  /** The source of the file, if its volume has several. */
  readonly source: string;
}

/**
 * Stops looking for warnings at this count. The number of pairs is quadratic, and a response can hold few
 * warnings.
 */
export const warningsMax = 200;
/** The maximum number of files per volume that are compared. */
const filesMax = 500;

export function overlapWarnings(volumes: unknown): string[] {
  const warnings: string[] = [];
  for (const volume of listOf(volumes).map(mapOf)) {
    const { secret, configMap, downwardAPI, projected } = volume;
    const name = JSON.stringify(textOf(volume['name']));
    const warn = (what: string, files: readonly File[]): void => {
      for (const pair of overlaps(files.slice(0, filesMax))) {
        if (warnings.length >= warningsMax) return;
        warnings.push(`volume ${name} (${what}): overlapping paths: ${pair}`);
      }
    };
    if (isMap(configMap)) warn(`ConfigMap ${quoted(configMap['name'])}`, filesOf(configMap['items'], ''));
    if (isMap(secret)) warn(`Secret ${quoted(secret['secretName'])}`, filesOf(secret['items'], ''));
    if (isMap(downwardAPI)) warn('DownwardAPI', filesOf(downwardAPI['items'], ''));
    if (!isMap(projected)) continue;
    const files: File[] = [];
    for (const source of listOf(projected['sources']).map(mapOf)) {
      if (Object.keys(source).length === 0 && warnings.length < warningsMax)
        warnings.push(`volume ${name} (Projected) has no sources provided`);
      for (const [kind, projection] of Object.entries(source)) {
        const { items, name: owner, path, signerName } = mapOf(projection);
        if (kind === 'serviceAccountToken') files.push({ path: textOf(path), source: 'ServiceAccountToken' });
        else if (kind === 'clusterTrustBundle')
          files.push({ path: textOf(path), source: `ClusterTrustBundle ${quoted(owner ?? signerName)}` });
        else for (const file of filesOf(items, sourceNames[kind]?.(quoted(owner)) ?? kind)) files.push(file);
      }
    }
    warn('Projected', files);
  }
  return warnings;
}

const sourceNames: Readonly<Record<string, (name: string) => string>> = {
  configMap: (name) => `ConfigMap ${name}`,
  secret: (name) => `Secret ${name}`,
  downwardAPI: () => 'DownwardAPI',
};

function quoted(value: unknown): string {
  return JSON.stringify(textOf(value));
}

function filesOf(items: unknown, source: string): File[] {
  return listOf(items).map((item) => ({ path: textOf(mapOf(item)['path']), source }));
}

/** Yields `"a/b" with "a"` for each pair of paths that are equal or where one contains the other. */
function* overlaps(files: readonly File[]): Generator<string> {
  const seen: File[] = [];
  for (const { path, source } of files) {
    const file = { path: path.replace(/(?<!\/)\/+$/, ''), source };
    for (const other of seen) {
      if (file.path === '' || other.path === '') continue;
      if (contains(other.path, file.path) || contains(file.path, other.path))
        yield `${shown(file)} with ${shown(other)}`;
    }
    seen.push(file);
  }
}

function contains(outer: string, inner: string): boolean {
  return inner.length > outer.length
    ? inner[outer.length] === '/' && inner.slice(0, outer.length) === outer
    : inner === outer;
}

function shown({ path, source }: File): string {
  return source === '' ? JSON.stringify(path) : `${JSON.stringify(path)} (${source})`;
}
