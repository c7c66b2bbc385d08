import { FieldErrors } from '../validation/field-errors.ts';
import { mapOf, textOf } from '../formats/json.ts';
import { dnsSubdomainProblems, qualifiedNameProblems } from '../validation/names.ts';
import type { Resource } from '../meta/resource.ts';
import { ageOf, nameOf } from './cells.ts';
import { define } from './define.ts';

/** Leases are used for leader election and node heartbeats. */
export const leases: Resource = define('coordination.k8s.io/v1', 'leases', {
  cells: (object, nowMillis) => [
    nameOf(object),
    textOf(mapOf(object['spec'])['holderIdentity']),
    ageOf(object, nowMillis),
  ],
  nameProblems: dnsSubdomainProblems,
  plainFinalizers: true,
  allowCreateOnUpdate: true,
  // Every update must be based on the current version of the lease.
  allowUnconditionalUpdate: false,
  validate(object) {
    const errors = new FieldErrors();
    const spec = mapOf(object['spec']);
    const { leaseDurationSeconds: duration, strategy, preferredHolder } = spec;
    if (duration !== undefined && Number(duration) <= 0) {
      errors.invalid('spec.leaseDurationSeconds', 'must be greater than 0', duration);
    }
    errors.notNegative('spec.leaseTransitions', spec['leaseTransitions']);
    if (strategy !== undefined) checkStrategy(textOf(strategy), errors);
    if (textOf(preferredHolder) !== '' && textOf(strategy) === '') {
      const detail = 'may only be specified when `strategy` is defined';
      errors.forbidden('spec.preferredHolder', detail);
    }
    return errors.list;
  },
});

/** Validates a lease strategy. Only built-in strategies have no domain prefix. */
function checkStrategy(strategy: string, errors: FieldErrors): void {
  const field = 'spec.strategy';
  if (strategy.includes('/')) errors.problems(field, strategy, qualifiedNameProblems(strategy));
  else if (strategy !== 'OldestEmulationVersion') {
    errors.notSupported(field, strategy, ['OldestEmulationVersion']);
  }
}
