import { FieldErrors } from '../validation/field-errors.ts';
import { equalJson, listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { dnsSubdomainProblems } from '../validation/names.ts';
import { eachAt } from '../pods/each.ts';
import type { Resource } from '../meta/resource.ts';
import { ageOf, nameOf, none } from './cells.ts';
import { define, withParts } from './define.ts';

const tokenMinSeconds = 10 * 60;
const tokenMaxSeconds = 2 ** 32;
const updatePeriodMinSeconds = 10;
const modes = ['Persistent', 'Ephemeral'];

/** A CSIDriver describes the capabilities of a storage driver and the information that it needs. */
export const csiDrivers: Resource = define('storage.k8s.io/v1', 'csidrivers', {
  cells(object, nowMillis) {
    const spec = mapOf(object['spec']);
    const audiences = listOf(spec['tokenRequests']).map((request) => textOf(mapOf(request)['audience']));
    return [
      nameOf(object),
      spec['attachRequired'] ?? true,
      spec['podInfoOnMount'] ?? false,
      spec['storageCapacity'] ?? false,
      audiences.length === 0 ? '<unset>' : audiences.join(','),
      spec['requiresRepublish'] ?? false,
      listOf(spec['volumeLifecycleModes']).join(',') || none,
      ageOf(object, nowMillis),
    ];
  },
  nameProblems: dnsSubdomainProblems,
  allowUnconditionalUpdate: false,
  defaults(object) {
    const spec = mapOf(object['spec']);
    const given = listOf(spec['volumeLifecycleModes']);
    return withParts(object, {
      spec: {
        attachRequired: true,
        podInfoOnMount: false,
        storageCapacity: false,
        fsGroupPolicy: 'ReadWriteOnceWithFSType',
        requiresRepublish: false,
        seLinuxMount: false,
        ...spec,
        volumeLifecycleModes: given.length === 0 ? ['Persistent'] : given,
      },
    });
  },
  prepareForCreate: withoutGatedFields,
  prepareForUpdate(object, old) {
    const result = withoutGatedFields(object);
    if (equalJson(result['spec'], old['spec'])) return result;
    // A new CSIDriver has no generation. The first change sets it to 1.
    const generation = Number(mapOf(old['metadata'])['generation'] ?? 0) + 1;
    return withParts(result, { metadata: { ...mapOf(result['metadata']), generation } });
  },
  validate: (object) => specProblems(mapOf(object['spec'])).list,
  validateUpdate(object, old) {
    const errors = new FieldErrors();
    const spec = mapOf(object['spec']);
    const before = mapOf(old['spec']);
    errors.immutable('spec.attachedRequired', spec['attachRequired'], before['attachRequired']);
    const field = 'spec.volumeLifecycleModes';
    errors.immutable(field, spec['volumeLifecycleModes'], before['volumeLifecycleModes']);
    return errors.list;
  },
  warnings(object, old) {
    const { tokenRequests, serviceAccountTokenInSecrets } = mapOf(object['spec']);
    const isOld = old !== undefined && equalJson(tokenRequests, mapOf(old['spec'])['tokenRequests']);
    if (listOf(tokenRequests).length === 0 || serviceAccountTokenInSecrets !== undefined || isOld) return [];
    return [
      'spec.serviceAccountTokenInSecrets is unset; if supported by this CSI driver, set to true to prevent possible logging of tokens in volume attributes',
    ];
  },
});

/** Drops the field whose feature gate is disabled in Kubernetes 1.36. */
function withoutGatedFields(object: JsonMap): JsonMap {
  const { preventPodSchedulingIfMissing, ...spec } = mapOf(object['spec']);
  return preventPodSchedulingIfMissing === undefined ? object : withParts(object, { spec });
}

function specProblems(spec: JsonMap): FieldErrors {
  const errors = new FieldErrors();
  const { fsGroupPolicy, tokenRequests, nodeAllocatableUpdatePeriodSeconds: period } = spec;
  const policies = ['File', 'None', 'ReadWriteOnceWithFSType'];
  if (!policies.includes(textOf(fsGroupPolicy))) {
    errors.notSupported('spec.fsGroupPolicy', fsGroupPolicy, policies);
  }
  const audiences = new Set<string>();
  eachAt(tokenRequests, 'spec.tokenRequests', ({ audience, expirationSeconds }, path) => {
    const name = textOf(audience);
    if (audiences.has(name)) return errors.duplicate(`${path}.audience`, name);
    audiences.add(name);
    if (expirationSeconds === undefined) return;
    const field = `${path}.expirationSeconds`;
    if (Number(expirationSeconds) < tokenMinSeconds)
      errors.invalid(field, 'may not specify a duration less than 10 minutes', expirationSeconds);
    if (Number(expirationSeconds) > tokenMaxSeconds)
      errors.invalid(field, 'may not specify a duration larger than 2^32 seconds', expirationSeconds);
  });
  for (const mode of listOf(spec['volumeLifecycleModes'])) {
    if (!modes.includes(textOf(mode))) errors.notSupported('spec.volumeLifecycleModes', mode, modes);
  }
  if (period !== undefined && Number(period) < updatePeriodMinSeconds) {
    const detail = `must be greater than or equal to ${updatePeriodMinSeconds} seconds`;
    errors.invalid('spec.nodeAllocatableUpdatePeriodSeconds', detail, period);
  }
  const inSecrets = spec['serviceAccountTokenInSecrets'];
  if (inSecrets !== undefined && listOf(tokenRequests).length === 0) {
    const detail = 'serviceAccountTokenInSecrets is set but no tokenRequests are specified';
    errors.invalid('spec.serviceAccountTokenInSecrets', detail, inSecrets);
  }
  return errors;
}
