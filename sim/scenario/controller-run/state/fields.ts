/**
 * Flattens an object into the fields that describe its outcome. Fields that only record how and when it got
 * there are left out, because a fault changes them even for a correct controller.
 */

import { isMap, mapOf, textOf } from '../../../../src/api/formats/json.ts';
import type { ApiObject } from '../../../../src/api/types/meta.ts';
import { compareStrings } from '../../../../src/base/order.ts';

/** Values by path, such as `spec.containers[app].image`. Zero values count as absent, as in Go. */
export type Fields = Readonly<Record<string, string>>;

const historyFields =
  /^(apiVersion|kind|metadata\.(name|generateName|namespace|uid|creationTimestamp|deletionGracePeriodSeconds|managedFields|annotations\[kubectl\.kubernetes\.io\/last-applied-configuration\]))$|(generation|resource-?version)\]?$/i;

/** Numbers in a status or an annotation that count reconciles or retries, of which a fault adds some. */
const attemptCounters =
  /^(status|metadata\.annotations)\b.*[.[/][\w-]*(reconcil(?!ed)|attempt|retry|retries|heartbeat)[\w-]*\]?$/i;

/** The fields that the cluster's own components allocate or count, by API group and kind. */
const historyFieldsByKind: Readonly<Record<string, RegExp>> = {
  '/Pod': /^spec\.nodeName|\[kube-api-access-|^status\.(?!phase|conditions)/,
  '/Node': /^status/,
  '/Service': /\.nodePort$|^spec\.healthCheckNodePort/,
  '/PersistentVolumeClaim': /^spec\.volumeName|^status\.(?!phase)|^metadata\.annotations\[(pv|volume)\./,
  'apps/Deployment': /^metadata\.annotations\[deployment\.kubernetes\.io\/|^status\.collisionCount/,
  'apps/StatefulSet': /^status\.(collisionCount|current|updateRevision)/,
  'apps/DaemonSet': /^status\.collisionCount/,
  'batch/Job': /^status\.(?!conditions)/,
  'batch/CronJob': /^status/,
  'autoscaling/HorizontalPodAutoscaler': /^status/,
};

const uid = /[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}/g;
/** RFC 3339, Go's default format, and Unix time in seconds or a fraction of them. */
const time =
  /\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(\.\d+)?(Z| ?[+-]\d\d:?\d\d)?( UTC)?( m=\+[\d.]+)?|\b1\d{9}(\d{3}){0,3}\b/g;
export const timeText = '<time>';
/** The addresses of pods and Services. */
const address = /\b10(\.\d{1,3}){3}\b/g;

export function groupOf({ apiVersion = '' }: Pick<ApiObject, 'apiVersion'>): string {
  return apiVersion.slice(0, Math.max(0, apiVersion.indexOf('/')));
}

export function withoutUids(text: string): string {
  return text.replaceAll(uid, '<uid>');
}

export function fieldsOf(object: ApiObject): Fields {
  const fields: Record<string, string> = {};
  const ofKind = historyFieldsByKind[`${groupOf(object)}/${object.kind}`];
  const visit = (path: string, value: unknown): void => {
    if (path === 'status.observedGeneration') {
      fields[path] = value === object.metadata.generation ? 'current' : 'outdated';
    } else if (!value || historyFields.test(path) || ofKind?.test(path) === true) return;
    else if (attemptCounters.test(path) && /^\d+$/.test(textOf(value) || JSON.stringify(value))) return;
    else if (isMap(value))
      for (const [key, child] of Object.entries(value)) visit(childPath(path, key), child);
    else if (!Array.isArray(value)) fields[path] = scalarText(path, value);
    else if (value.some((item) => typeof item === 'object'))
      for (const [key, item] of itemsOf(path, value)) visit(`${path}${bracketed(key)}`, item);
    else if (value.length > 0) {
      const items = value.map((item) => scalarText(path, item));
      fields[path] =
        `[${(/\.(args|command)$/.test(path) ? items : items.toSorted(compareStrings)).join(', ')}]`;
    }
  };
  for (const [key, value] of Object.entries(object)) visit(childPath('', key), value);
  return fields;
}

/** Returns the path and each of its ancestors, shortest first. */
export function prefixesOf(path: string): readonly string[] {
  return [...path.matchAll(/\.?[^.[]+|\[[^\]]*\]/g)].map((match) =>
    path.slice(0, match.index + match[0].length),
  );
}

export function isWithin(path: string, prefix: string): boolean {
  return path.startsWith(prefix) && /^($|[.[])/.test(path.slice(prefix.length));
}

function childPath(path: string, key: string): string {
  if (!/^[a-z][\w-]*$/i.test(key) || withoutUids(key) !== key) return `${path}${bracketed(key)}`;
  return path === '' ? key : `${path}.${key}`;
}

function bracketed(key: string): string {
  return `[${withoutUids(key).replaceAll(']', ')')}]`;
}

function scalarText(path: string, value: unknown): string {
  // A number of bytes can look like a Unix time.
  if (typeof value === 'number' && !/(time|timestamp|[a-z]At|seen|heartbeat)\]?$/i.test(path))
    return String(value);
  return withoutUids(String(value)).replaceAll(time, timeText).replaceAll(address, '<address>');
}

/** Keys the items of a list by name or type if they have one, so that their order does not matter. */
function itemsOf(path: string, items: readonly unknown[]): readonly (readonly [string, unknown])[] {
  // The reason and message of a condition often name the last thing that happened.
  if (path.endsWith('.conditions') && items.every((item) => 'type' in mapOf(item) && 'status' in mapOf(item)))
    return items.map(mapOf).map(({ type, status }) => [String(type), status === 'True' && status]);
  for (const field of ['name', 'type', 'mountPath']) {
    const keys = items.map((item) => textOf(mapOf(item)[field]));
    if (!keys.includes('') && new Set(keys).size === items.length)
      return keys.map((key, i) => [key, items[i]]);
  }
  return items.map((item, i) => [String(i), item]);
}
