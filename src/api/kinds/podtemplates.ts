import { FieldErrors } from '../validation/field-errors.ts';
import { mapOf } from '../formats/json.ts';
import { dnsSubdomainProblems } from '../validation/names.ts';
import { checkTemplate, defaultTemplate } from '../pods/template.ts';
import { podWarnings } from '../pods/warnings.ts';
import type { Resource } from '../meta/resource.ts';
import { containersTexts, labelsText, nameOf } from './cells.ts';
import { define, withParts } from './define.ts';

/** A PodTemplate is a standalone pod template. */
export const podTemplates: Resource = define('v1', 'podtemplates', {
  cells(object) {
    const template = mapOf(object['template']);
    return [
      nameOf(object),
      ...containersTexts(mapOf(template['spec'])),
      labelsText(mapOf(template['metadata'])['labels']),
    ];
  },
  nameProblems: dnsSubdomainProblems,
  countsGenerations: true,
  defaults: (object) => withParts(object, { template: defaultTemplate(object['template']) }),
  validate(object) {
    const errors = new FieldErrors();
    checkTemplate(mapOf(object['template']), 'template', errors);
    return errors.list;
  },
  warnings: (object) => podWarnings(mapOf(object['template']), 'template'),
});
