import { mapOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';

/**
 * Converts metrics to and from autoscaling/v1, where the fields of a source are flat and have different
 * names.
 */

/** Maps each field path in a v2 source to its v1 field name. A status has `current` in place of `target`. */
interface Names {
  readonly [newPlace: string]: string;
}

function namesOf(what: 'target' | 'current'): Readonly<Record<string, Names>> {
  const resource = {
    name: 'name',
    container: 'container',
    [`${what}.averageUtilization`]: `${what}AverageUtilization`,
    [`${what}.averageValue`]: `${what}AverageValue`,
  };
  return {
    object: {
      describedObject: 'target',
      'metric.name': 'metricName',
      'metric.selector': 'selector',
      [`${what}.value`]: `${what}Value`,
      [`${what}.averageValue`]: 'averageValue',
    },
    pods: {
      'metric.name': 'metricName',
      'metric.selector': 'selector',
      [`${what}.averageValue`]: `${what}AverageValue`,
    },
    external: {
      'metric.name': 'metricName',
      'metric.selector': 'metricSelector',
      [`${what}.value`]: `${what}Value`,
      [`${what}.averageValue`]: `${what}AverageValue`,
    },
    resource,
    containerResource: resource,
  };
}

const specNames = namesOf('target');
const statusNames = namesOf('current');

function converted(
  metric: JsonMap,
  allNames: Readonly<Record<string, Names>>,
  convert: (source: JsonMap, names: Names) => JsonMap,
): JsonMap {
  const result: Record<string, unknown> = { type: metric['type'] };
  for (const [field, names] of Object.entries(allNames)) {
    if (metric[field] !== undefined) result[field] = convert(mapOf(metric[field]), names);
  }
  return result;
}

function toV1(source: JsonMap, names: Names): JsonMap {
  const result: Record<string, unknown> = {};
  for (const [fieldPath, name] of Object.entries(names)) {
    const [first = '', second] = fieldPath.split('.');
    result[name] = second === undefined ? source[first] : mapOf(source[first])[second];
  }
  return result;
}

function fromV1(source: JsonMap, names: Names): JsonMap {
  const result: Record<string, Record<string, unknown> | unknown> = {};
  for (const [fieldPath, name] of Object.entries(names)) {
    if (source[name] === undefined) continue;
    const [first = '', second] = fieldPath.split('.');
    if (second === undefined) result[first] = source[name];
    else result[first] = { ...mapOf(result[first]), [second]: source[name] };
  }
  return result;
}

/** Adds the target type, which is explicit in v2 and implied in v1. */
function withTargetType(source: JsonMap): JsonMap {
  const { value, ...target } = mapOf(source['target']);
  if (target['averageUtilization'] !== undefined)
    return { ...source, target: { type: 'Utilization', ...target } };
  // In v1 an Object metric always has a value, so "0" means that it is unset.
  return target['averageValue'] !== undefined && (value === undefined || value === '0')
    ? { ...source, target: { type: 'AverageValue', ...target } }
    : { ...source, target: { type: 'Value', value, ...target } };
}

export function toV1Metric(metric: JsonMap): JsonMap {
  return converted(metric, specNames, toV1);
}

export function fromV1Metric(metric: JsonMap): JsonMap {
  return converted(metric, specNames, (source, names) => withTargetType(fromV1(source, names)));
}

export function toV1MetricStatus(state: JsonMap): JsonMap {
  return converted(state, statusNames, toV1);
}

export function fromV1MetricStatus(state: JsonMap): JsonMap {
  return converted(state, statusNames, fromV1);
}
