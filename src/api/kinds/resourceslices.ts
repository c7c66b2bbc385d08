import { checkCounters, checkDevice, checkNodes } from '../devices/device.ts';
import { checkEach, checkPoolName, checkUnique } from '../devices/names.ts';
import { FieldErrors } from '../validation/field-errors.ts';
import { listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { dnsSubdomainProblems } from '../validation/names.ts';
import { checkDriverName } from '../pods/volume-sources.ts';
import type { Resource } from '../meta/resource.ts';
import { formatTime } from '../formats/time.ts';
import { ageOf, nameOf } from './cells.ts';
import { define, withParts } from './define.ts';

const devicesMax = 128;
/** The lower limit that applies if any device has taints, counters or list attributes. */
const richDevicesMax = 64;
const counterSetsMax = 8;

/** A ResourceSlice lists some devices of a driver, and the nodes that can access them. */
export const resourceSlices: Resource = define('resource.k8s.io/v1', 'resourceslices', {
  cells(object, nowMillis) {
    const { nodeName, driver, pool } = mapOf(object['spec']);
    const poolName = textOf(mapOf(pool)['name']);
    return [nameOf(object), textOf(nodeName), textOf(driver), poolName, ageOf(object, nowMillis)];
  },
  nameProblems: dnsSubdomainProblems,
  countsGenerations: true,
  prepareForCreate(object, { nowMillis }) {
    const spec = mapOf(object['spec']);
    const { devices } = spec;
    if (!Array.isArray(devices)) return object;
    const timeAdded = formatTime(nowMillis);
    const stamped = devices.map((item) => {
      const device = mapOf(item);
      const { taints } = device;
      if (!Array.isArray(taints)) return device;
      return { ...device, taints: taints.map((taint) => ({ timeAdded, ...mapOf(taint) })) };
    });
    return withParts(object, { spec: { ...spec, devices: stamped } });
  },
  validate: (object) => specProblems(mapOf(object['spec'])).list,
  validateUpdate(object, old) {
    const errors = new FieldErrors();
    const spec = mapOf(object['spec']);
    const before = mapOf(old['spec']);
    errors.immutable('spec.pool.name', mapOf(spec['pool'])['name'], mapOf(before['pool'])['name']);
    errors.immutable('spec.driver', spec['driver'], before['driver']);
    errors.immutable('spec.nodeName', spec['nodeName'], before['nodeName']);
    return errors.list;
  },
});

function specProblems(spec: JsonMap): FieldErrors {
  const errors = new FieldErrors();
  const { driver, pool, devices, sharedCounters } = spec;
  checkDriverName(textOf(driver), 'spec.driver', errors);
  const { name, resourceSliceCount, generation } = mapOf(pool);
  checkPoolName(textOf(name), 'spec.pool.name', errors);
  if (Number(resourceSliceCount) <= 0) {
    errors.invalid('spec.pool.resourceSliceCount', 'must be greater than zero', resourceSliceCount);
  }
  if (Number(generation) < 0) {
    errors.invalid('spec.pool.generation', 'must be greater than or equal to zero', generation);
  }
  checkNodeSelection(spec, errors);
  if (sharedCounters !== undefined && devices !== undefined) {
    errors.invalid('spec', 'only one of `sharedCounters` or `devices` is allowed', '');
  }
  const isRich = listOf(devices).map(mapOf).some(isRichDevice);
  const perDeviceNodeSelection = spec['perDeviceNodeSelection'] === true;
  checkEach(devices, isRich ? richDevicesMax : devicesMax, 'spec.devices', errors, (device, path) =>
    checkDevice(device, perDeviceNodeSelection, path, errors),
  );
  const namesOf = (list: unknown): readonly string[] => listOf(list).map((one) => textOf(mapOf(one)['name']));
  checkUnique(namesOf(devices), 'spec.devices', errors);
  checkEach(sharedCounters, counterSetsMax, 'spec.sharedCounters', errors, (set, path) =>
    checkCounters(textOf(set['name']), 'name', set['counters'], path, errors),
  );
  checkUnique(namesOf(sharedCounters), 'spec.sharedCounters', errors);
  return errors;
}

function isRichDevice({ taints, consumesCounters, attributes }: JsonMap): boolean {
  const lists = ['bools', 'ints', 'strings', 'versions'];
  return (
    listOf(taints).length > 0 ||
    listOf(consumesCounters).length > 0 ||
    Object.values(mapOf(attributes)).some((one) => lists.some((name) => mapOf(one)[name] !== undefined))
  );
}

const nodeSelectionFields = ['nodeName', 'nodeSelector', 'allNodes', 'perDeviceNodeSelection'];

function checkNodeSelection(spec: JsonMap, errors: FieldErrors): void {
  checkNodes(textOf(spec['nodeName']), spec['nodeSelector'], 'spec', errors);
  if (spec['nodeName'] === '') {
    errors.invalid('spec.nodeName', 'must be either unset or set to a non-empty string', '');
  }
  const terms = mapOf(spec['nodeSelector'])['nodeSelectorTerms'];
  if (listOf(terms).length > 1) {
    const detail = 'must have exactly one node selector term';
    errors.invalid('spec.nodeSelector.nodeSelectorTerms', detail, terms);
  }
  for (const name of ['allNodes', 'perDeviceNodeSelection']) {
    if (spec[name] === false) errors.invalid(`spec.${name}`, 'must be either unset or set to true', false);
  }
  const given = nodeSelectionFields.filter(
    (name) => spec[name] !== undefined && spec[name] !== '' && spec[name] !== false,
  );
  const detail = `exactly one of ${nodeSelectionFields.map((name) => `\`${name}\``).join(', ')} is required`;
  if (given.length === 0) errors.required('spec', detail);
  if (given.length > 1) {
    const shown = `{${given.map((name) => `\`${name}\``).join(', ')}}`;
    errors.invalid('spec', `${detail}, but multiple fields are set`, shown);
  }
}
