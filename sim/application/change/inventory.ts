/** sim/application/change compares two versions of an input, for `--since` and `--from`. */

import { equalJson, type JsonMap } from '../../../src/api/formats/json.ts';
import { subjectOf } from '../../checks/operations/damage.ts';
import type { Culprit } from '../../cluster/service-report.ts';
import {
  awaitsAnnotation,
  releaseAnnotation,
  releaseKeyOf,
  titleOf,
  type Manifest,
  type Unsimulated,
} from '../../manifests/manifest.ts';
import type { ObjectNote } from '../../manifests/notices.ts';
import type { ReaderReport } from '../../manifests/reader-report.ts';
import { culpritLabel } from '../findings/finding.ts';
import { type Version } from '../groups/parts.ts';
import type { Baseline } from '../findings/baseline.ts';

export interface LoadedVersion extends Version {
  readonly unsimulated: readonly Unsimulated[];
  readonly notes: readonly ObjectNote[];
  readonly notices: readonly string[];
  readonly report: ReaderReport;
}

/** What Git shows besides the objects of the two versions. */
export interface History {
  /** For each part that cannot be rendered, its files that differ, with the hash of their new content. */
  readonly changedFiles: ReadonlyMap<Unsimulated, ReadonlyMap<string, string | undefined>>;
  /** The baseline as it was before the change. */
  readonly accepted: Baseline;
}

export interface Item extends Culprit {
  readonly object: Manifest['object'];
  readonly location: string;
  /** Set if the runs apply the object. */
  readonly manifest?: Manifest;
  /** Set for an object of Flux or Argo CD whose own objects are known. */
  readonly isRendered?: boolean;
}

/** The objects of a version, by `Kind namespace/name`. */
export type Inventory = ReadonlyMap<string, Item>;

export interface Comparison {
  readonly now: Inventory;
  readonly before: Inventory;
  readonly deleted: readonly Item[];
}

export function compareVersions(
  current: LoadedVersion,
  old: LoadedVersion,
  namespace = 'default',
): Comparison {
  const [now, before] = [inventoryOf(current, namespace), inventoryOf(old, namespace)];
  return { now, before, deleted: [...before].flatMap(([label, item]) => (now.has(label) ? [] : item)) };
}

/** Leaves out the old objects whose new version cannot be read, so that they count as neither deleted nor missing. */
export function withoutUnread(old: LoadedVersion, current: LoadedVersion, namespace?: string): LoadedVersion {
  const { now, deleted } = compareVersions(current, old, namespace);
  const unread = new Set([...current.unsimulated, ...current.report.findings].map(releaseKeyOf));
  for (const item of now.values()) unread.delete(releaseOf(item));
  const known = new Set(old.unsimulated.map(releaseKeyOf));
  const parts = current.unsimulated.filter((one) => !known.has(releaseKeyOf(one)));
  // The objects of these parts do not name them as their release.
  const mayHave = ({ kind, name, deploysPods }: Unsimulated, item: Item): boolean =>
    kind === 'File'
      ? item.location.startsWith(`${name}:`)
      : deploysPods &&
        /^(?:Chart|Directory)$/.test(kind) &&
        (/^(?:$|Chart )/.test(releaseOf(item)) || (kind === 'Chart' && item.manifest?.renderedBy === 'helm'));
  for (const item of deleted) if (parts.some((one) => mayHave(one, item))) unread.add(culpritLabel(item));
  for (const key of unread)
    for (const item of deleted) if (releaseOf(item) === key) unread.add(culpritLabel(item));
  const hidden = deleted.filter((item) => unread.has(culpritLabel(item)));
  const objects = new Set(hidden.flatMap(({ object, manifest }) => manifest?.sources ?? object));
  const isKept = (object: Item['object']): boolean => !objects.has(object);
  const defined = old.report.defined.filter(
    (one) =>
      !hidden.some(
        ({ kind, name, namespace: own }) =>
          kind === one.kind && name === one.name && own === (own && (one.namespace ?? own)),
      ),
  );
  return {
    ...old,
    manifests: old.manifests.filter(({ sources = [] }) => sources.every(isKept)),
    sources: old.sources.map((all) => all.filter(isKept)),
    unapplied: old.unapplied.filter(isKept),
    report: { ...old.report, defined },
  };
}

const noKeys = { stringData: {} };

function inventoryOf(version: LoadedVersion, namespace: string): Inventory {
  const { manifests, sources, unapplied, unsimulated, notes, report } = version;
  const unread = new Set(unsimulated.filter((one) => one.deploysPods).map(releaseKeyOf));
  const locations = new Map(notes.map(({ object, location }) => [object, location]));
  const itemOf = (object: Item['object'], location = locations.get(titleOf(object)) ?? ''): Item => ({
    ...nameIn(object.metadata.namespace ?? namespace, object.kind, String(object.metadata.name)),
    object,
    location,
  });
  const applied = new Set(manifests.flatMap((one) => one.sources ?? []));
  const items = [
    ...[...sources.flat().filter((one) => !applied.has(one)), ...unapplied].map((one) => itemOf(one)),
    ...report.defined
      .flatMap(({ object, location }) => (object === undefined ? [] : itemOf(object, location)))
      .map((item) => ({ ...item, isRendered: !unread.has(culpritLabel(item)) })),
    ...manifests
      .filter((manifest) => manifest.sources !== undefined)
      .map((manifest) => {
        const { object, original = object, location } = manifest;
        return {
          ...subjectOf(manifest).culprit!,
          name: object.metadata.name ?? object.metadata.generateName!,
          // The keys of a translated Secret only reflect what pods read.
          object: manifest.isStandIn === true ? { ...original, ...noKeys } : original,
          location,
          manifest,
        };
      }),
  ];
  return new Map(items.map((item) => [culpritLabel(item), item]));
}

/** The scope of a kind whose definition is unknown is guessed from its name. */
export function nameIn(namespace: string | undefined, kind: string, name: string): Culprit {
  return namespace === undefined || /^Cluster.|Class$|^(?:PersistentVolume|APIService)$/.test(kind)
    ? { kind, name }
    : { kind, namespace, name };
}

export function releaseOf({ object, manifest }: Item): string {
  return (manifest?.translatedFrom ?? object).metadata.annotations?.[releaseAnnotation] ?? '';
}

/** The keys that lead to a field, without positions in lists. */
export type FieldPath = readonly string[];

/** A field that differs, with its old and new value. */
type Difference = readonly [path: FieldPath, before: unknown, now: unknown];

/** An added or deleted object is one difference with an empty path. */
export function differencesOf(label: string, { now, before }: Comparison): readonly Difference[] {
  const own = [releaseAnnotation, awaitsAnnotation].map((key) => ['metadata', 'annotations', key]);
  const [a, b] = [before.get(label)?.object, now.get(label)?.object];
  if (a === undefined || b === undefined) return a === b ? [] : [[[], a, b]];
  return [...compare([], a, b)].filter(([path]) => !own.some((one) => equalJson(one, path)));
}

/** Reports whether a path leads to the labels or the annotations of an object or of a template. */
export function isLabelsOrAnnotations(path: FieldPath): boolean {
  return path.at(-1) === 'labels' || path.at(-1) === 'annotations';
}

function* compare(path: FieldPath, a: unknown, b: unknown): Iterable<Difference> {
  if (equalJson(a, b)) return;
  const [first, second] = [Object(a ?? {}), Object(b ?? {})] as [JsonMap, JsonMap];
  const keys = [a, b].every((one) => typeof (one ?? {}) === 'object')
    ? Object.keys({ ...first, ...second })
    : [];
  if (keys.length === 0 && !isLabelsOrAnnotations(path)) yield [path, a, b];
  for (const key of keys)
    yield* compare(Array.isArray(a ?? b) ? path : [...path, key], first[key], second[key]);
}
