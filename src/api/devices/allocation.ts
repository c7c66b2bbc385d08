import { checkConditions } from '../meta/conditions.ts';
import type { FieldErrors } from '../validation/field-errors.ts';
import { parseCidr } from '../formats/ip.ts';
import { equalJson, isMap, listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { dnsLabelProblems } from '../validation/names.ts';
import { utf8Length } from '../meta/object-meta.ts';
import { checkNodeSelector } from '../pods/affinity.ts';
import { eachAt } from '../pods/each.ts';
import { checkDriverName } from '../pods/volume-sources.ts';
import { internalForm } from '../schema/internal-form.ts';
import {
  checkConfiguration,
  checkObject,
  checkReference,
  checkReferences,
  checkToleration,
  requestNames,
} from './claim.ts';
import { checkBindings } from './device.ts';
import { checkEach, checkPoolName, checkUnique } from './names.ts';

/** Validates the `status` of a ResourceClaim: its allocation and its consumers. */

const consumersMax = 256;
const resultsMax = 32;
const configurationsMax = 64;
const conditionsMax = 8;
const addressesMax = 16;
const interfaceNameMaxBytes = 256;
const hardwareAddressMaxBytes = 128;

export function checkClaimStatus(claim: JsonMap, old: JsonMap, errors: FieldErrors): void {
  const status = mapOf(claim['status']);
  const before = mapOf(old['status']);
  const { reservedFor, allocation, devices } = status;
  const field = 'status.reservedFor';
  checkEach(reservedFor, consumersMax, field, errors, (user, path) => {
    for (const name of ['resource', 'name', 'uid']) {
      if (textOf(user[name]) === '') errors.required(`${path}.${name}`);
    }
  });
  const users = listOf(reservedFor).map(mapOf);
  checkUnique(
    users.map(({ uid }) => textOf(uid)),
    field,
    errors,
  );
  const results = listOf(mapOf(mapOf(allocation)['devices'])['results']).map(mapOf);
  checkDevices(devices, new Set(results.map(deviceId)), errors);
  if (users.length > 0 && !isMap(allocation)) {
    errors.forbidden(field, 'may not be specified when `allocated` is not set');
  } else if (mapOf(claim['metadata'])['deletionTimestamp'] !== undefined) {
    const known = listOf(before['reservedFor']);
    if (!users.every((user) => known.some((one) => equalJson(one, user)))) {
      const detail =
        'new entries may not be added while `deallocationRequested` or `deletionTimestamp` are set';
      errors.forbidden(field, detail);
    }
  }
  if (!isMap(allocation)) return;
  if (isMap(before['allocation'])) {
    const shown = internalForm(allocation, 'resource.k8s.io/v1.AllocationResult');
    errors.immutable('status.allocation', allocation, before['allocation'], shown);
  } else checkAllocation(allocation, requestNames(mapOf(claim['spec'])['devices']), errors);
}

function deviceId({ driver, pool, device, shareID }: JsonMap): string {
  const share = textOf(shareID);
  return `${textOf(driver)}/${textOf(pool)}/${textOf(device)}${share === '' ? '' : `/${share}`}`;
}

function checkDeviceName(device: JsonMap, path: string, errors: FieldErrors): void {
  const name = textOf(device['device']);
  checkDriverName(textOf(device['driver']), `${path}.driver`, errors);
  checkPoolName(textOf(device['pool']), `${path}.pool`, errors);
  errors.problems(`${path}.device`, name, dnsLabelProblems(name));
  const { shareID } = device;
  if (typeof shareID === 'string') errors.problems(`${path}.shareID`, shareID, uuidProblems(shareID));
}

/** Go parses UUIDs in four forms, each with a different length. Only the canonical form is valid here. */
function uuidProblems(text: string): readonly string[] {
  if (/^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/.test(text)) return [];
  const length = utf8Length(text);
  if (![32, 36, 38, 45].includes(length)) return [`error validating uid: invalid UUID length: ${length}`];
  if (!/^[\da-f]{32}$|[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}/i.test(text))
    return ['error validating uid: invalid UUID format'];
  return [
    'uid must be in RFC 4122 normalized form, `xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx` with lowercase hexadecimal characters',
  ];
}

function checkAllocation(allocation: JsonMap, names: ReadonlySet<string>, errors: FieldErrors): void {
  const { devices, nodeSelector } = allocation;
  const { results, config } = mapOf(devices);
  const field = 'status.allocation.devices';
  checkEach(results, resultsMax, `${field}.results`, errors, (result, path) => {
    checkReference(textOf(result['request']), names, `${path}.request`, errors);
    checkDeviceName(result, path, errors);
    checkBindings(result, path, errors);
    eachAt(result['tolerations'], `${path}.tolerations`, (one, at) => checkToleration(one, at, errors));
  });
  checkEach(config, configurationsMax, `${field}.config`, errors, (one, path) => {
    errors.oneOf(`${path}.source`, one['source'], ['FromClaim', 'FromClass']);
    checkReferences(one['requests'], names, `${path}.requests`, errors);
    checkConfiguration(one, path, errors);
  });
  if (isMap(nodeSelector)) checkNodeSelector(nodeSelector, 'status.allocation.nodeSelector', errors);
}

/** Validates the status that drivers report for allocated devices. */
function checkDevices(devices: unknown, allocated: ReadonlySet<string>, errors: FieldErrors): void {
  const field = 'status.devices';
  eachAt(devices, field, (device, path) => {
    checkDeviceName(device, path, errors);
    const id = deviceId(device);
    if (!allocated.has(id)) errors.invalid(path, 'must be an allocated device in the claim', id);
    const { conditions, data, networkData } = device;
    const { length } = listOf(conditions);
    if (length > conditionsMax) errors.tooMany(`${path}.conditions`, length, conditionsMax);
    checkConditions(conditions, `${path}.conditions`, errors);
    if (data !== undefined) checkObject(data, `${path}.data`, errors);
    if (isMap(networkData)) checkNetwork(networkData, `${path}.networkData`, errors);
  });
  checkUnique(listOf(devices).map(mapOf).map(deviceId), field, errors);
}

function checkNetwork(
  { interfaceName, hardwareAddress, ips }: JsonMap,
  path: string,
  errors: FieldErrors,
): void {
  if (utf8Length(textOf(interfaceName)) > interfaceNameMaxBytes) {
    errors.tooLong(`${path}.interfaceName`, interfaceNameMaxBytes);
  }
  if (utf8Length(textOf(hardwareAddress)) > hardwareAddressMaxBytes) {
    errors.tooLong(`${path}.hardwareAddress`, hardwareAddressMaxBytes);
  }
  const addresses = listOf(ips).map(textOf);
  const field = `${path}.ips`;
  if (addresses.length > addressesMax) return errors.tooMany(field, addresses.length, addressesMax);
  for (const [index, address] of addresses.entries()) {
    if (parseCidr(address) !== undefined) continue;
    const detail = 'must be a valid address in CIDR form, (e.g. 10.9.8.7/24 or 2001:db8::1/64)';
    errors.invalid(`${field}[${index}]`, detail, address);
  }
  checkUnique(addresses, field, errors);
}
