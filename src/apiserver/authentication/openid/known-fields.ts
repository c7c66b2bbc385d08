import { mapOf } from '../../../api/formats/json.ts';

/** The known fields of an object, or of each item of a list. */
interface Shape {
  readonly [field: string]: Shape;
}

const plain = (...fields: readonly string[]): Shape => Object.fromEntries(fields.map((field) => [field, {}]));
const mapping = plain('claim', 'prefix', 'expression');

const configuration: Shape = {
  ...plain('apiVersion', 'kind'),
  anonymous: { ...plain('enabled'), conditions: plain('path') },
  jwt: {
    issuer: plain(
      'url',
      'discoveryURL',
      'certificateAuthority',
      'audiences',
      'audienceMatchPolicy',
      'egressSelectorType',
    ),
    claimValidationRules: plain('claim', 'requiredValue', 'expression', 'message'),
    claimMappings: {
      username: mapping,
      groups: mapping,
      uid: plain('claim', 'expression'),
      extra: plain('key', 'valueExpression'),
    },
    userValidationRules: plain('expression', 'message'),
  },
};

/**
 * Returns the paths of unknown fields in an AuthenticationConfiguration, so that a misspelled rule is not
 * silently ignored.
 */
export function unknownFields(value: unknown, shape = configuration, at = ''): readonly string[] {
  if (Array.isArray(value)) return value.flatMap((item, i) => unknownFields(item, shape, `${at}[${i}]`));
  return Object.entries(mapOf(value)).flatMap(([field, inner]) => {
    const path = at === '' ? field : `${at}.${field}`;
    return Object.hasOwn(shape, field) ? unknownFields(inner, shape[field], path) : [path];
  });
}
