import { dictionary } from '../../base/dictionary.ts';
import { FieldErrors } from '../validation/field-errors.ts';
import { equalJson, isMap, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { dnsSubdomainProblems, pathSegmentProblems, qualifiedNameProblems } from '../validation/names.ts';
import { must } from '../../base/assert.ts';
import { validateObjectMeta, validateObjectMetaUpdate } from '../meta/object-meta.ts';
import type { Resource } from '../meta/resource.ts';
import { goName, internalForm } from '../schema/internal-form.ts';
import type { ApiObject } from '../types/meta.ts';
import { nameOf, sinceText } from './cells.ts';
import { defineVersion } from './define-version.ts';
import { define, textAt } from './define.ts';

const shortFieldMaxLength = 128;
const messageMaxLength = 1024;

/** core/v1 Events, which report what happened to an object. The server expires them. */
export const events: Resource = define('v1', 'events', {
  dependents: 'none',
  fields: {
    source: (event) => textAt(event, 'source.component') || textOf(event['reportingComponent']),
  },
  cells: eventCells,
  nameProblems: pathSegmentProblems,
  plainFinalizers: true,
  allowCreateOnUpdate: true,
  validate: (event) => commonProblems(event, 'reportingComponent').list,
});

/** Maps the field names of events.k8s.io/v1 to those of core/v1, which is the storage version. */
const storedNames = dictionary<string>({
  regarding: 'involvedObject',
  note: 'message',
  reportingController: 'reportingComponent',
  deprecatedSource: 'source',
  deprecatedFirstTimestamp: 'firstTimestamp',
  deprecatedLastTimestamp: 'lastTimestamp',
  deprecatedCount: 'count',
});
const newNames = Object.fromEntries(Object.entries(storedNames).map(([name, stored]) => [stored, name]));

function renamed(object: JsonMap, names: Readonly<Record<string, string>>): JsonMap {
  return Object.fromEntries(Object.entries(object).map(([name, value]) => [names[name] ?? name, value]));
}

const newEvents = defineVersion('events.k8s.io/v1', events, {
  toStored: (object) => renamed(object, storedNames),
  fromStored: (object) => renamed(object, newNames),
});

/** events.k8s.io/v1 Events: the same objects with newer field names and stricter validation. */
export const eventsV1: Resource = {
  ...newEvents,
  fieldReader(label) {
    const [first = '', ...rest] = label.split('.');
    const read = events.fieldReader([storedNames[first] ?? first, ...rest].join('.'));
    const isKnown = label.startsWith('metadata.') || newEvents.selectableFields.includes(label);
    return isKnown && read ? (object) => read(stored(object) as unknown as ApiObject) : undefined;
  },
  strategy: {
    ...newEvents.strategy,
    validate: (object) => createProblems(stored(object)).list,
    validateUpdate: (object, old) => updateProblems(stored(object), stored(old)).list,
  },
};

function stored(object: ApiObject): JsonMap {
  return must(newEvents.storedAs).toStored(object) as unknown as JsonMap;
}

/** Validation shared by both versions. Events that have an `eventTime` must meet additional requirements. */
function commonProblems(event: JsonMap, controllerField: string): FieldErrors {
  const errors = new FieldErrors();
  const namespace = textOf(mapOf(event['metadata'])['namespace']);
  const involved = textOf(mapOf(event['involvedObject'])['namespace']);
  const isNew = typeof event['eventTime'] === 'string';
  // Events about cluster-scoped objects live in the default namespace.
  const isInSystemNamespace =
    involved === '' && (namespace === 'default' || (isNew && namespace === 'kube-system'));
  if (!isInSystemNamespace && (isNew ? involved === '' : involved !== namespace)) {
    errors.invalid('involvedObject.namespace', 'does not match event.namespace', involved);
  }
  if (!isNew) return errors;
  const controller = textOf(event['reportingComponent']);
  if (controller === '') errors.required(controllerField);
  errors.problems(controllerField, controller, qualifiedNameProblems(controller));
  for (const name of ['reportingInstance', 'action', 'reason']) {
    const text = textOf(event[name]);
    if (text === '') errors.required(name);
    checkLength(text, name, shortFieldMaxLength, errors);
  }
  checkLength(textOf(event['message']), 'message', messageMaxLength, errors);
  return errors;
}

function checkLength(text: string, field: string, max: number, errors: FieldErrors): void {
  if (text.length > max) errors.invalid(field, `can have at most ${max} characters`, '');
}

const metaRules = { namespaced: true, nameProblems: dnsSubdomainProblems };

function createProblems(event: JsonMap): FieldErrors {
  const errors = commonProblems(event, 'reportingController');
  errors.addAll(validateObjectMeta(event, metaRules));
  checkSeries(event['series'], errors);
  if (typeof event['eventTime'] !== 'string') errors.required('eventTime');
  const type = textOf(event['type']);
  if (type !== 'Normal' && type !== 'Warning') errors.invalid('type', `has invalid value: ${type}`, '');
  const { component, host } = mapOf(event['source']);
  const old = {
    firstTimestamp: event['firstTimestamp'],
    lastTimestamp: event['lastTimestamp'],
    count: event['count'],
    source: component ?? host,
  };
  for (const [field, value] of Object.entries(old)) {
    if (value) errors.invalid(field, 'needs to be unset', '');
  }
  return errors;
}

function checkSeries(series: unknown, errors: FieldErrors): void {
  if (!isMap(series)) return;
  if (Number(series['count'] ?? 0) < 2) errors.invalid('series.count', 'should be at least 2', '');
  if (typeof series['lastObservedTime'] !== 'string') errors.required('series.lastObservedTime');
}

/** Validates an update, which may change only `series`. */
function updateProblems(event: JsonMap, old: JsonMap): FieldErrors {
  const errors = commonProblems(event, 'reportingController');
  errors.addAll(validateObjectMetaUpdate(event, old, metaRules));
  if (!equalJson(event['series'], old['series'])) checkSeries(event['series'], errors);
  const fixed =
    'involvedObject reason message source firstTimestamp lastTimestamp count type eventTime action related reportingComponent reportingInstance';
  const shown = mapOf(internalForm(event, 'v1.Event'));
  for (const name of fixed.split(' ')) {
    const field = name === 'reportingComponent' ? 'reportingController' : name;
    errors.immutable(field, event[name], old[name], shown[goName(name)]);
  }
  return errors;
}

function eventCells(event: JsonMap, nowMillis: number): readonly unknown[] {
  const involved = mapOf(event['involvedObject']);
  const source = mapOf(event['source']);
  const series = event['series'];
  const first = event['firstTimestamp'] ?? event['eventTime'];
  const last = isMap(series) ? series['lastObservedTime'] : (event['lastTimestamp'] ?? first);
  const component = textOf(source['component']) || textOf(event['reportingComponent']);
  const host = textOf(source['host']) || textOf(event['reportingInstance']);
  const kind = textOf(involved['kind']).toLowerCase();
  const object = textOf(involved['name']);
  return [
    sinceText(last, nowMillis),
    textOf(event['type']),
    textOf(event['reason']),
    object === '' ? kind : `${kind}/${object}`,
    textOf(involved['fieldPath']),
    host === '' ? component : `${component}, ${host}`,
    textOf(event['message']).trim(),
    sinceText(first, nowMillis),
    Number(isMap(series) ? (series['count'] ?? 0) : (event['count'] ?? 1)),
    nameOf(event),
  ];
}
