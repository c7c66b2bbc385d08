/** sim/application/change compares two versions of an input, for `--since` and `--from`. */

import { equalJson, isMap } from '../../../src/api/formats/json.ts';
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
import { stringsAt } from '../../manifests/fields.ts';

export interface LoadedVersion extends Version {
  readonly unsimulated: readonly Unsimulated[];
  readonly notes: readonly ObjectNote[];
  readonly notices: readonly string[];
  readonly report: ReaderReport;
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
  // An object is not deleted if the new version of it, or of its release, cannot be read.
  const unread = new Set([...current.unsimulated, ...current.report.findings].map(releaseKeyOf));
  for (const item of now.values()) unread.delete(releaseOf(item));
  for (const key of unread)
    for (const [label, item] of before) if (releaseOf(item) === key && !now.has(label)) unread.add(label);
  const deleted = [...before].flatMap(([label, item]) => (now.has(label) || unread.has(label) ? [] : item));
  return { now, before, deleted };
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
  return namespace === undefined || /^Cluster.|Class$|^PersistentVolume$/.test(kind)
    ? { kind, name }
    : { kind, namespace, name };
}

export function releaseOf({ object, manifest }: Item): string {
  return (manifest?.translatedFrom ?? object).metadata.annotations?.[releaseAnnotation] ?? '';
}

/** `version` means that only image tags, and the labels and settings that repeat a version, differ. */
export function differenceOf(a: Item | undefined, b: Item | undefined): 'none' | 'version' | 'other' {
  if (a === undefined || b === undefined) return a === b ? 'none' : 'other';
  const [first, second] = [a, b].map(({ object }) => without(object, [releaseAnnotation, awaitsAnnotation]));
  if (equalJson(first, second)) return 'none';
  return equalJson(withoutVersions(first), withoutVersions(second)) ? 'version' : 'other';
}

/** `latest` is excluded, because it changes the default pull policy. */
const imageVersion = /(?::(?!latest$)(\w[\w.-]*))?(?:@sha256:[\da-f]{64})?$/;

function withoutVersions(object: unknown): unknown {
  const images = stringsAt(object, /^image$/);
  const tags = new Set(images.map((image) => imageVersion.exec(image)![1]));
  return without(object, ['app.kubernetes.io/version', 'helm.sh/chart', 'chart'], (text) => {
    if (images.includes(text)) return text.replace(imageVersion, (version) => version && ':');
    return tags.has(text) ? '' : text;
  });
}

/** Removes labels and annotations at any depth, and converts all strings. */
function without(value: unknown, keys: readonly string[], convert = (text: string) => text): unknown {
  return JSON.parse(JSON.stringify(value), (field, item: unknown) => {
    if (typeof item === 'string') return convert(item);
    if (!isMap(item) || (field !== 'labels' && field !== 'annotations')) return item;
    const kept = Object.entries(item).filter(([key]) => !keys.includes(key));
    return kept.length === 0 ? undefined : Object.fromEntries(kept);
  });
}
