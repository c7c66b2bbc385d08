import { dictionary } from '../../base/dictionary.ts';
import { FieldErrors } from '../validation/field-errors.ts';
import { equalJson, isMap, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { dnsSubdomainProblems } from '../validation/names.ts';
import { withMetadataOf } from '../meta/object-meta.ts';
import type { Resource } from '../meta/resource.ts';
import { internalForm } from '../schema/internal-form.ts';
import { ageOf, nameOf, none } from './cells.ts';
import { define, withParts } from './define.ts';
import { conditionProblems } from './flowschemas.ts';

const group = 'flowcontrol.apiserver.k8s.io/v1';
const queuesMax = 10_000_000;
/** The number of bits in a flow's hash that are available for shuffle sharding. */
const hashBits = 60;

/** The fixed specs of the two mandatory priority levels. */
const fixedSpecs = dictionary<JsonMap>({
  exempt: { type: 'Exempt', exempt: { nominalConcurrencyShares: 0, lendablePercent: 0 } },
  'catch-all': {
    type: 'Limited',
    limited: { nominalConcurrencyShares: 5, limitResponse: { type: 'Reject' }, lendablePercent: 0 },
  },
});

/**
 * A PriorityLevelConfiguration limits concurrent requests, and specifies whether excess ones are queued or
 * rejected.
 */
export const priorityLevelConfigurations: Resource = define(group, 'prioritylevelconfigurations', {
  subresources: ['status'],
  prepareForStatusUpdate: withMetadataOf,
  cells(object, nowMillis) {
    const { type, limited } = mapOf(object['spec']);
    const { nominalConcurrencyShares, limitResponse } = mapOf(limited);
    const { queues, handSize, queueLengthLimit } = mapOf(mapOf(limitResponse)['queuing']);
    const numbers = [nominalConcurrencyShares, queues, handSize, queueLengthLimit];
    return [
      nameOf(object),
      textOf(type),
      ...numbers.map((number) => number ?? none),
      ageOf(object, nowMillis),
    ];
  },
  nameProblems: dnsSubdomainProblems,
  countsGenerations: true,
  newStatus: () => ({}),
  defaults(object) {
    const spec = mapOf(object['spec']);
    const { exempt, limited } = spec;
    const exemptDefaults = { nominalConcurrencyShares: 0, lendablePercent: 0 };
    return withParts(object, {
      spec: {
        ...spec,
        ...(isMap(exempt) ? { exempt: { ...exemptDefaults, ...exempt } } : {}),
        ...(isMap(limited) ? { limited: withLimits(limited) } : {}),
      },
    });
  },
  validate(object) {
    const errors = new FieldErrors();
    const spec = mapOf(object['spec']);
    const name = nameOf(object);
    checkSpec(name, spec, errors);
    const fixed = fixedSpecs[name];
    const compared = name === 'exempt' ? { ...spec, exempt: fixed?.['exempt'] } : spec;
    if (fixed !== undefined && !equalJson(compared, fixed)) {
      const which = name === 'exempt' ? " except the 'spec.exempt' field" : '';
      const shown = internalForm(spec, `${group}.PriorityLevelConfigurationSpec`);
      errors.invalid('spec', `spec of '${name}'${which} must equal the fixed value`, shown);
    }
    return errors.list;
  },
  validateStatusUpdate: conditionProblems,
});

function withLimits(limited: JsonMap): JsonMap {
  const response = mapOf(limited['limitResponse']);
  const { queuing } = response;
  const counts = mapOf(queuing);
  const queues = {
    queues: Number(counts['queues'] ?? 0) || 64,
    handSize: Number(counts['handSize'] ?? 0) || 8,
    queueLengthLimit: Number(counts['queueLengthLimit'] ?? 0) || 50,
  };
  return {
    lendablePercent: 0,
    ...limited,
    nominalConcurrencyShares: limited['nominalConcurrencyShares'] ?? 30,
    limitResponse: isMap(queuing) ? { ...response, queuing: queues } : response,
  };
}

function checkSpec(name: string, spec: JsonMap, errors: FieldErrors): void {
  const { type, exempt, limited } = spec;
  if ((name === 'exempt') !== (type === 'Exempt')) {
    errors.invalid('spec.type', "must be 'Exempt' if and only if `name` is 'exempt'", textOf(type));
  }
  if (type === 'Exempt') {
    if (limited !== undefined) errors.forbidden('spec.limited', 'must be nil if the type is not Limited');
    if (!isMap(exempt)) return;
    checkShares(exempt, 'spec.exempt', errors);
    checkPercent(exempt['lendablePercent'], 'spec.exempt.lendablePercent', errors);
  } else if (type === 'Limited') {
    if (exempt !== undefined) errors.forbidden('spec.exempt', 'must be nil if the type is Limited');
    if (isMap(limited)) checkLimited(limited, errors);
    else errors.required('spec.limited', 'must not be empty when type is Limited');
  } else errors.oneOf('spec.type', type, ['Exempt', 'Limited']);
}

function checkShares({ nominalConcurrencyShares: shares }: JsonMap, path: string, errors: FieldErrors): void {
  if (Number(shares) >= 0) return;
  errors.invalid(`${path}.nominalConcurrencyShares`, 'must be a non-negative integer', shares);
}

function checkLimited(limited: JsonMap, errors: FieldErrors): void {
  checkShares(limited, 'spec.limited', errors);
  const { lendablePercent, borrowingLimitPercent, limitResponse } = limited;
  checkResponse(mapOf(limitResponse), 'spec.limited.limitResponse', errors);
  checkPercent(lendablePercent, 'spec.limited.lendablePercent', errors);
  if (borrowingLimitPercent !== undefined && Number(borrowingLimitPercent) < 0) {
    const detail = 'if specified, must be a non-negative integer';
    errors.invalid('spec.limited.borrowingLimitPercent', detail, borrowingLimitPercent);
  }
}

function checkPercent(percent: unknown, field: string, errors: FieldErrors): void {
  if (Number(percent) >= 0 && Number(percent) <= 100) return;
  errors.invalid(field, 'must be between 0 and 100, inclusive', percent);
}

function checkResponse({ type, queuing }: JsonMap, path: string, errors: FieldErrors): void {
  const field = `${path}.queuing`;
  if (type === 'Reject') {
    const detail = 'must be nil if limited.limitResponse.type is not Limited';
    if (queuing !== undefined) errors.forbidden(field, detail);
  } else if (type === 'Queue') {
    if (isMap(queuing)) checkQueuing(queuing, field, errors);
    else errors.required(field, 'must not be empty if limited.limitResponse.type is Limited');
  } else errors.oneOf(`${path}.type`, type, ['Queue', 'Reject']);
}

function checkQueuing(queuing: JsonMap, path: string, errors: FieldErrors): void {
  const { queues, handSize, queueLengthLimit: length } = queuing;
  if (Number(length) <= 0) errors.invalid(`${path}.queueLengthLimit`, 'must be positive', length);
  if (Number(queues) <= 0) errors.invalid(`${path}.queues`, 'must be positive', queues);
  else if (Number(queues) > queuesMax) {
    errors.invalid(`${path}.queues`, `must not be greater than ${queuesMax}`, queues);
  }
  const bits = Math.ceil(Math.log2(Number(queues)) * Number(handSize));
  const field = `${path}.handSize`;
  if (Number(handSize) <= 0) errors.invalid(field, 'must be positive', handSize);
  else if (Number(handSize) > Number(queues)) {
    errors.invalid(field, `should not be greater than queues (${String(queues)})`, handSize);
  } else if (bits > hashBits) {
    const what = `deckSize ${String(queues)} and handSize ${String(handSize)}`;
    errors.invalid(
      field,
      `required entropy bits of ${what} should not be greater than ${hashBits}`,
      handSize,
    );
  }
}
