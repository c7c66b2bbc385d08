import type { FieldError } from '../validation/field-error.ts';
import { FieldErrors } from '../validation/field-errors.ts';
import { listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { dnsLabelProblems, qualifiedNameProblems } from '../validation/names.ts';
import { standardFinalizers } from '../meta/object-meta.ts';
import type { Resource } from '../meta/resource.ts';
import { ageOf, nameOf } from './cells.ts';
import { define, withParts } from './define.ts';

/**
 * Namespaces are deleted in two steps: DELETE marks one as Terminating, and `finalize` releases it once it is
 * empty.
 */
export const namespaces: Resource = define('v1', 'namespaces', {
  subresources: ['finalize', 'status'],
  cells: (object, nowMillis) => [
    nameOf(object),
    textOf(mapOf(object['status'])['phase']),
    ageOf(object, nowMillis),
  ],
  nameProblems: dnsLabelProblems,
  defaults(object) {
    const metadata = mapOf(object['metadata']);
    const name = textOf(metadata['name']);
    return withParts(object, {
      // This label lets selectors match a namespace by name.
      metadata:
        name === ''
          ? metadata
          : { ...metadata, labels: { ...mapOf(metadata['labels']), 'kubernetes.io/metadata.name': name } },
      status: { phase: 'Active', ...mapOf(object['status']) },
    });
  },
  prepareForCreate(object) {
    const spec = mapOf(object['spec']);
    const finalizers = listOf(spec['finalizers']);
    if (finalizers.includes('kubernetes')) return object;
    return withParts(object, { spec: { ...spec, finalizers: [...finalizers, 'kubernetes'] } });
  },
  newStatus: () => ({ phase: 'Active' }),
  validateCreate: (object) => finalizerProblems(object, () => 'spec.finalizers'),
  parts: {
    finalize: {
      take: (object, old) => withParts(object, { status: old['status'] }),
      problems: (object) => finalizerProblems(object, (index) => `spec.finalizers[${index}]`),
    },
  },
  validateStatusUpdate(object) {
    const errors = new FieldErrors();
    const { phase } = mapOf(object['status']);
    const isTerminating = mapOf(object['metadata'])['deletionTimestamp'] !== undefined;
    if (phase !== (isTerminating ? 'Terminating' : 'Active')) {
      const rule = isTerminating
        ? "'Terminating' if `deletionTimestamp` is not"
        : "'Active' if `deletionTimestamp` is";
      errors.invalid('status.Phase', `may only be ${rule} empty`, textOf(phase));
    }
    return errors.list;
  },
  // `spec.finalizers` can change only through the finalize subresource.
  prepareForUpdate: (object, old) => withParts(object, { spec: old['spec'] }),
});

function finalizerProblems(namespace: JsonMap, pathOf: (index: number) => string): readonly FieldError[] {
  const errors = new FieldErrors();
  for (const [index, name] of listOf(mapOf(namespace['spec'])['finalizers']).map(textOf).entries()) {
    errors.problems(pathOf(index), name, qualifiedNameProblems(name));
    if (name.includes('/') || standardFinalizers.has(name)) continue;
    const detail = 'name is neither a standard finalizer name nor is it fully qualified';
    errors.invalid(pathOf(index), detail, name);
  }
  return errors.list;
}
