import { mapOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';

/** Metrics as autoscaling/v1 wrote them: the fields of one source side by side, each with a name of its own. */

/** What the old field is called, for each place in the new source; `target` stands for `current` in a status. */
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

function toOld(source: JsonMap, names: Names): JsonMap {
  const result: Record<string, unknown> = {};
  for (const [place, name] of Object.entries(names)) {
    const [first = '', second] = place.split('.');
    result[name] = second === undefined ? source[first] : mapOf(source[first])[second];
  }
  return result;
}

function fromOld(source: JsonMap, names: Names): JsonMap {
  const result: Record<string, Record<string, unknown> | unknown> = {};
  for (const [place, name] of Object.entries(names)) {
    if (source[name] === undefined) continue;
    const [first = '', second] = place.split('.');
    if (second === undefined) result[first] = source[name];
    else result[first] = { ...mapOf(result[first]), [second]: source[name] };
  }
  return result;
}

/** What the new form says and the old one implied. */
function withTargetType(source: JsonMap): JsonMap {
  const { value, ...target } = mapOf(source['target']);
  if (target['averageUtilization'] !== undefined)
    return { ...source, target: { type: 'Utilization', ...target } };
  // The old form could not leave out the value of an object.
  return target['averageValue'] !== undefined && (value === undefined || value === '0')
    ? { ...source, target: { type: 'AverageValue', ...target } }
    : { ...source, target: { type: 'Value', value, ...target } };
}

export function toOldMetric(metric: JsonMap): JsonMap {
  return converted(metric, specNames, toOld);
}

export function fromOldMetric(metric: JsonMap): JsonMap {
  return converted(metric, specNames, (source, names) => withTargetType(fromOld(source, names)));
}

export function toOldState(state: JsonMap): JsonMap {
  return converted(state, statusNames, toOld);
}

export function fromOldState(state: JsonMap): JsonMap {
  return converted(state, statusNames, fromOld);
}
