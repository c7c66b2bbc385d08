import { ExpressionRules } from '../admission/expressions.ts';
import { checkPolicySpec, paramKindText, withPolicyDefaults } from '../admission/policies.ts';
import { nullType, bool, string } from '../cel/types.ts';
import { checkConditions } from '../meta/conditions.ts';
import { FieldErrors } from '../validation/field-errors.ts';
import { isMap, listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { dnsSubdomainProblems, qualifiedNameProblems } from '../validation/names.ts';
import { withMetadataOf } from '../meta/object-meta.ts';
import { eachAt } from '../pods/each.ts';
import type { Resource } from '../meta/resource.ts';
import { budgeted } from '../validation/work-budget.ts';
import { ageOf, nameOf } from './cells.ts';
import { define } from './define.ts';

const annotationsMax = 20;
const annotationMaxBytes = 5 * 1024;
const reasons = ['Forbidden', 'Invalid', 'RequestEntityTooLarge'];

/** A ValidatingAdmissionPolicy validates requests with CEL expressions. */
export const validatingPolicies: Resource = define(
  'admissionregistration.k8s.io/v1',
  'validatingadmissionpolicies',
  {
    subresources: ['status'],
    prepareForStatusUpdate: withMetadataOf,
    cells: (object, nowMillis) => [
      nameOf(object),
      listOf(mapOf(object['spec'])['validations']).length,
      paramKindText(object),
      ageOf(object, nowMillis),
    ],
    nameProblems: dnsSubdomainProblems,
    plainFinalizers: true,
    allowUnconditionalUpdate: false,
    countsGenerations: true,
    newStatus: () => ({}),
    defaults: withPolicyDefaults,
    validate: budgeted('spec', (object) => {
      const errors = new FieldErrors();
      const spec = mapOf(object['spec']);
      checkPolicySpec(spec, errors);
      const expressions = new ExpressionRules(isMap(spec['paramKind']), errors);
      expressions.checkConditions(spec['matchConditions'], 'spec.matchConditions');
      expressions.checkVariables(spec['variables'], 'spec.variables');
      const { validations, auditAnnotations } = spec;
      if (listOf(validations).length === 0 && listOf(auditAnnotations).length === 0) {
        const detail = 'validations or auditAnnotations must contain at least one item';
        errors.required('spec.validations', detail);
        errors.required('spec.auditAnnotations', detail);
        return errors.list;
      }
      eachAt(validations, 'spec.validations', (one, path) => checkValidation(one, path, expressions, errors));
      checkAnnotations(nameOf(object), auditAnnotations, expressions, errors);
      return errors.list;
    }),
    validateStatusUpdate(object) {
      const errors = new FieldErrors();
      const { typeChecking, conditions } = mapOf(object['status']);
      const path = 'status.typeChecking.expressionWarnings';
      eachAt(mapOf(typeChecking)['expressionWarnings'], path, ({ warning, fieldRef }, at) => {
        if (textOf(warning) === '') errors.required(`${at}.warning`);
        if (textOf(fieldRef).trim() === '') errors.required(`${at}.fieldRef`);
      });
      checkConditions(conditions, 'status.conditions', errors);
      return errors.list;
    },
  },
);

function checkValidation(
  validation: JsonMap,
  path: string,
  expressions: ExpressionRules,
  errors: FieldErrors,
): void {
  const [source = '', message = '', messageSource = ''] = ['expression', 'message', 'messageExpression'].map(
    (name) => textOf(validation[name]),
  );
  if (source.trim() === '') errors.required(`${path}.expression`, 'expression is not specified');
  else expressions.check(source, `${path}.expression`, [bool]);
  const field = `${path}.messageExpression`;
  if (messageSource !== '' && messageSource.trim() === '') {
    errors.invalid(field, 'must be non-empty if specified', messageSource);
  } else if (messageSource !== '') expressions.check(messageSource, field, [string]);
  if (message !== '' && message.trim() === '') {
    errors.invalid(`${path}.message`, 'must be non-empty if specified', message);
  } else if (/[\n\r]/.test(message.trim())) {
    errors.invalid(`${path}.message`, 'must not contain line breaks', message);
  }
  const { reason } = validation;
  if (reason !== undefined && !reasons.includes(textOf(reason)))
    errors.notSupported(`${path}.reason`, reason, reasons);
}

function checkAnnotations(
  policy: string,
  annotations: unknown,
  expressions: ExpressionRules,
  errors: FieldErrors,
): void {
  const path = 'spec.auditAnnotations';
  if (listOf(annotations).length > annotationsMax) {
    errors.invalid(path, `must not have more than ${annotationsMax} auditAnnotations`, annotations);
  }
  const keys = new Set<string>();
  eachAt(annotations, path, (annotation, at) => {
    const key = textOf(annotation['key']);
    const qualified = `${policy}/${key}`;
    errors.problems(`${at}.key`, qualified, qualifiedNameProblems(qualified));
    const source = textOf(annotation['valueExpression']).trim();
    const field = `${at}.valueExpression`;
    if (source === '') errors.required(field, 'valueExpression is not specified');
    else if (source.length > annotationMaxBytes)
      errors.required(field, `must not exceed ${annotationMaxBytes} bytes in length`);
    else expressions.check(source, field, [string, nullType]);
    if (keys.has(key)) errors.duplicate(`${at}.key`, key);
    keys.add(key);
  });
}
