import type { FieldErrors } from '../validation/field-errors.ts';
import { isMap, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { dnsLabelProblems, pathSegmentProblems } from '../validation/names.ts';
import { eachAt } from '../pods/each.ts';
import { checkContainerResource } from '../pods/resources.ts';
import { mustParseQuantity, quantityMilliValue } from '../formats/quantity.ts';
import { checkTarget } from './target.ts';

/** Validates the metrics of a HorizontalPodAutoscaler. Each has a type and one source of that type. */

/** The source field for each metric type, in validation order. */
export const sourceFields: ReadonlyMap<string, string> = new Map([
  ['Object', 'object'],
  ['External', 'external'],
  ['Pods', 'pods'],
  ['Resource', 'resource'],
  ['ContainerResource', 'containerResource'],
]);

const types = [...sourceFields.keys()].toSorted();

export function checkMetrics(metrics: unknown, path: string, errors: FieldErrors): void {
  eachAt(metrics, path, (metric, metricPath) => {
    const type = textOf(metric['type']);
    if (type === '') errors.required(`${metricPath}.type`, 'must specify a metric source type');
    // kube-apiserver reports this error twice.
    if (!types.includes(type)) errors.notSupported(`${metricPath}.type`, type, types);
    const present = [...sourceFields.values()].filter((field) => isMap(metric[field]));
    const [first] = present;
    if (first !== undefined) checkers[first]!(mapOf(metric[first]), `${metricPath}.${first}`, errors);
    const expected = sourceFields.get(type);
    if (expected === undefined) errors.notSupported(`${metricPath}.type`, type, types);
    else if (!present.includes(expected))
      errors.required(`${metricPath}.${expected}`, 'must populate information for the given metric source');
    if (present.length < 2) return;
    for (const field of present.filter((one) => one !== expected))
      errors.forbidden(`${metricPath}.${field}`, 'must populate the given metric source only');
  });
}

type Checker = (source: JsonMap, path: string, errors: FieldErrors) => void;

const checkers: Readonly<Record<string, Checker>> = {
  object(source, path, errors) {
    checkTarget(source['describedObject'], `${path}.describedObject`, 'any', errors);
    checkValues(source, path, errors);
    const { value, averageValue } = mapOf(source['target']);
    if (value === undefined && averageValue === undefined)
      errors.required(`${path}.target.averageValue`, 'must set either a target value or averageValue');
  },
  external(source, path, errors) {
    checkValues(source, path, errors);
    const { value, averageValue } = mapOf(source['target']);
    if (value === undefined && averageValue === undefined)
      errors.required(
        `${path}.target.averageValue`,
        'must set either a target value for metric or a per-pod target',
      );
    if (value !== undefined && averageValue !== undefined)
      errors.forbidden(
        `${path}.target.value`,
        'may not set both a target value for metric and a per-pod target',
      );
  },
  pods(source, path, errors) {
    checkValues(source, path, errors);
    if (mapOf(source['target'])['averageValue'] === undefined)
      errors.required(`${path}.target.averageValue`, 'must specify a positive target averageValue');
  },
  resource: checkResource,
  containerResource(source, path, errors) {
    const container = textOf(source['container']);
    checkResource(source, path, errors, () => {
      const name = textOf(source['name']);
      if (name !== '') checkContainerResource(name, `${path}.name`, errors);
      if (container === '') errors.required(`${path}.container`, 'must specify a container');
      else errors.problems(`${path}.container`, container, dnsLabelProblems(container));
    });
  },
};

function checkResource(source: JsonMap, path: string, errors: FieldErrors, checkMore?: () => void): void {
  if (textOf(source['name']) === '') errors.required(`${path}.name`, 'must specify a resource name');
  checkMore?.();
  const target = mapOf(source['target']);
  checkMetricTarget(target, `${path}.target`, errors);
  const { averageUtilization, averageValue } = target;
  if (averageUtilization === undefined && averageValue === undefined)
    errors.required(
      `${path}.target.averageUtilization`,
      'must set either a target raw value or a target utilization',
    );
  if (averageUtilization !== undefined && averageValue !== undefined)
    errors.forbidden(
      `${path}.target.averageValue`,
      'may not set both a target raw value and a target utilization',
    );
}

/** Validates the metric identifier and the target. */
function checkValues(source: JsonMap, path: string, errors: FieldErrors): void {
  const name = textOf(mapOf(source['metric'])['name']);
  if (name === '') errors.required(`${path}.metric.name`, 'must specify a metric name');
  else errors.problems(`${path}.metric.name`, name, pathSegmentProblems(name));
  checkMetricTarget(mapOf(source['target']), `${path}.target`, errors);
}

const targetTypes = new Set(['Utilization', 'Value', 'AverageValue']);

function checkMetricTarget(target: JsonMap, path: string, errors: FieldErrors): void {
  const type = textOf(target['type']);
  if (type === '') errors.required(`${path}.type`, 'must specify a metric target type');
  if (!targetTypes.has(type))
    errors.invalid(`${path}.type`, 'must be either Utilization, Value, or AverageValue', type);
  for (const field of ['value', 'averageValue']) {
    const value = target[field];
    if (value !== undefined && quantityMilliValue(mustParseQuantity(textOf(value))) <= 0)
      errors.invalid(`${path}.${field}`, 'must be positive', value);
  }
  const { averageUtilization } = target;
  if (averageUtilization !== undefined && Number(averageUtilization) < 1)
    errors.invalid(`${path}.averageUtilization`, 'must be greater than 0', averageUtilization);
}
