import type { FieldError } from '../validation/field-error.ts';
import { FieldErrors } from '../validation/field-errors.ts';
import { isMap, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { checkLabelSelector, checkLabels, isEmptySelector, selects } from '../meta/label-selector.ts';
import { dnsLabelProblems } from '../validation/names.ts';
import { validateAnnotations } from '../meta/object-meta.ts';
import { checkPodAnnotations } from './annotations.ts';
import { defaultTemplateSpec } from './defaults.ts';
import { checkPodSpec } from './spec.ts';
import { podWarnings } from './warnings.ts';

/** Defaults and validates the pod templates of workloads, and the selectors that match their pods. */

const noOwner = { isPod: false, podName: '' };

export function defaultTemplate(template: unknown): unknown {
  if (!isMap(template)) return template;
  return { ...template, spec: defaultTemplateSpec(mapOf(template['spec'])) };
}

/** Validates the pod template at `path` (core's `ValidatePodTemplateSpec`). */
export function checkTemplate(template: JsonMap, path: string, errors: FieldErrors): void {
  const metadata = mapOf(template['metadata']);
  const spec = mapOf(template['spec']);
  // kube-apiserver omits `metadata` from these paths.
  checkLabels(metadata['labels'], `${path}.labels`, errors);
  if (metadata['annotations'] !== undefined) {
    errors.addAll(validateAnnotations(metadata['annotations'], `${path}.annotations`));
    checkPodAnnotations(metadata['annotations'], spec, `${path}.annotations`, errors);
  }
  checkPodSpec(spec, `${path}.spec`, noOwner, errors);
  if (spec['ephemeralContainers'] !== undefined)
    errors.forbidden(`${path}.spec.ephemeralContainers`, 'ephemeral containers not allowed in pod template');
}

/** Checks that the pods of a long-running workload always restart and have no deadline. */
export function checkRunsForever(spec: JsonMap, path: string, kind: string, errors: FieldErrors): void {
  if (spec['restartPolicy'] !== 'Always')
    errors.notSupported(`${path}.restartPolicy`, spec['restartPolicy'] ?? '', ['Always']);
  if (spec['activeDeadlineSeconds'] !== undefined)
    errors.forbidden(`${path}.activeDeadlineSeconds`, `activeDeadlineSeconds in ${kind} is not Supported`);
}

/**
 * Validates the selector of a workload, which must be present and not empty. `messages` holds the errors for
 * an empty and an invalid selector. Returns false if the selector is invalid.
 */
export function checkOwnSelector(
  selector: unknown,
  path: string,
  messages: { readonly empty: string; readonly broken: string },
  errors: FieldErrors,
): boolean {
  if (!isMap(selector)) {
    errors.required(`${path}.selector`);
    return true;
  }
  checkLabelSelector(selector, `${path}.selector`, errors);
  if (isEmptySelector(selector)) errors.invalid(`${path}.selector`, messages.empty, selector);
  if (selects(selector, {}) !== 'broken') return true;
  errors.invalid(`${path}.selector`, messages.broken, selector);
  return false;
}

/** Checks that the selector matches the template. Otherwise the controller would create pods endlessly. */
export function checkSelected(selector: unknown, template: JsonMap, path: string, errors: FieldErrors): void {
  if (isMap(selector) && isEmptySelector(selector)) return;
  const { labels = null } = mapOf(template['metadata']);
  if (selects(selector, labels) !== true)
    errors.invalid(`${path}.metadata.labels`, '`selector` does not match template `labels`', labels);
}

/**
 * Returns the template warnings of a workload on create, or when its spec changes. `namesUse` describes what
 * its name is used in, if that requires a DNS label.
 */
export function templateWarnings(object: JsonMap, old: JsonMap | undefined, namesUse?: string): string[] {
  const metadata = mapOf(object['metadata']);
  const warnings: string[] = [];
  if (old === undefined) warnings.push(...nameWarnings(metadata['name'], namesUse));
  else if (metadata['generation'] === mapOf(old['metadata'])['generation']) return [];
  return [...warnings, ...podWarnings(mapOf(mapOf(object['spec'])['template']), 'spec.template')];
}

/** Warns if a name that becomes part of a hostname is not a DNS label. */
export function nameWarnings(name: unknown, namesUse: string | undefined): string[] {
  const problems = namesUse === undefined ? [] : dnsLabelProblems(textOf(name));
  if (problems.length === 0) return [];
  return [
    `metadata.name: this is used in ${namesUse}, which can result in surprising behavior; a DNS label is recommended: [${problems.join(' ')}]`,
  ];
}

/** Checks that the selector of a workload is unchanged. */
export function validateSameSelector(object: JsonMap, old: JsonMap): readonly FieldError[] {
  const errors = new FieldErrors();
  errors.immutable('spec.selector', mapOf(object['spec'])['selector'], mapOf(old['spec'])['selector']);
  return errors.list;
}
