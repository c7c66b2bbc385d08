import { UserError } from '../../base/user-error.ts';
import type { ApiType } from './api-package.ts';
import { markerValues, type GoField } from './go-declarations.ts';

/** Returns the name of a field in JSON, or else in Go. It is undefined for an inlined struct. */
export function jsonNameOf({ name, tags }: GoField): string | undefined {
  const tagged = tags.get('json')?.split(',')[0] ?? '';
  return tagged === '' || tagged === '-' ? name : tagged;
}

/** Returns the flags of a field's row. For types that OpenAPI omits, tags and markers supply the same facts. */
export function fieldFlags(owner: ApiType, field: GoField): readonly string[] {
  const { markers, tags } = field;
  const name = jsonNameOf(field);
  const property = owner.schema?.properties?.[name ?? ''];
  const options = tags.get('json')?.split(',').slice(1) ?? [];
  const marker = (key: string): string | undefined => markerValues(markers, key).join(',') || undefined;
  const isOptional = markers.includes('optional') || options.some((option) => option.startsWith('omit'));
  const isRequired =
    property === undefined
      ? markers.includes('required') || !isOptional
      : owner.schema?.required?.includes(name ?? '');
  // OpenAPI also lists Go's zero values as defaults, so the marker decides whether a field has one.
  const defaultText = marker('default') && (JSON.stringify(property?.default) ?? marker('default'));
  if (/\s|^ref\(/.test(defaultText ?? '')) {
    throw new UserError(`failed to generate ${owner.name}.${name}: unsupported default ${defaultText}`);
  }
  return [
    ...flag('pointer', field.type.startsWith('*')),
    ...flag('omitempty', options.includes('omitempty')),
    ...flag('omitzero', options.includes('omitzero')),
    ...flag('required', name !== undefined && isRequired),
    ...flag('nullable', markers.includes('nullable')),
    ...flag('default', defaultText),
    ...flag('strategy', property?.['x-kubernetes-patch-strategy'] ?? tags.get('patchStrategy')),
    ...flag('key', property?.['x-kubernetes-patch-merge-key'] ?? tags.get('patchMergeKey')),
    ...flag('list', property?.['x-kubernetes-list-type'] ?? marker('listType')),
    ...flag('keys', property?.['x-kubernetes-list-map-keys']?.join(',') ?? marker('listMapKey')),
    ...flag('map', marker('mapType')),
    ...flag('struct', marker('structType')),
    ...flag('gate', marker('featureGate')),
    ...flag('discriminator', markers.includes('unionDiscriminator')),
    ...flag('oneof', marker('oneOf') ?? marker('zeroOrOneOf')),
    ...rulesOf(field).map((rule) => `@${rule}`),
  ];
}

/** Returns `name=value` for a string, `name` for true, and otherwise nothing. */
export function flag(name: string, value: string | boolean | undefined): readonly string[] {
  if (typeof value === 'string') return [`${name}=${value}`];
  return value === true ? [name] : [];
}

/**
 * Returns the declarative validation rules, such as `immutable`, `maxItems=32` or `subfield(name)=optional`.
 * Rules that other flags cover are omitted, and so are directives for Kubernetes' code generators.
 */
function rulesOf({ markers }: GoField): readonly string[] {
  return markers
    .filter((marker) => marker.startsWith('k8s:'))
    .map((marker) => marker.replace(/^k8s:(\w+\(since: ?"[^"]*"\)=)?/, '').replaceAll(/\+k8s:|[ "]/g, ''))
    .filter((rule) => !['required', 'optional', 'discriminator'].includes(rule))
    .filter((rule) => !/^(listType|listMapKey|deprecated|[\w-]+-gen)=/.test(rule))
    .toSorted();
}
