import { checkConfiguration, checkSelectors } from '../devices/claim.ts';
import { checkEach } from '../devices/names.ts';
import { FieldErrors } from '../validation/field-errors.ts';
import { mapOf, textOf } from '../formats/json.ts';
import { dnsSubdomainProblems } from '../validation/names.ts';
import type { Resource } from '../meta/resource.ts';
import { isExtendedResource } from '../validation/resource-names.ts';
import { budgeted } from '../validation/work-budget.ts';
import { ageOf, nameOf } from './cells.ts';
import { define } from './define.ts';

const configurationsMax = 32;

/** A DeviceClass defines a category of devices by selectors. */
export const deviceClasses: Resource = define('resource.k8s.io/v1', 'deviceclasses', {
  cells: (object, nowMillis) => [nameOf(object), ageOf(object, nowMillis)],
  nameProblems: dnsSubdomainProblems,
  countsGenerations: true,
  validate: budgeted('spec', (object) => {
    const errors = new FieldErrors();
    const { selectors, config, extendedResourceName: name } = mapOf(object['spec']);
    checkSelectors(selectors, 'spec.selectors', errors);
    checkEach(config, configurationsMax, 'spec.config', errors, (one, path) =>
      checkConfiguration(one, path, errors),
    );
    if (name !== undefined && !isExtendedResource(textOf(name))) {
      errors.invalid('spec.extendedResourceName', 'must be a valid extended resource name', name);
    }
    return errors.list;
  }),
});
