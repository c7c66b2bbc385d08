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

/** Templates that controllers make pods from, and the selectors by which they know them again. */

const noOwner = { isPod: false, podName: '' };

export function defaultTemplate(template: unknown): unknown {
  if (!isMap(template)) return template;
  return { ...template, spec: defaultTemplateSpec(mapOf(template['spec'])) };
}

/** `template` at `path` (core's `ValidatePodTemplateSpec`). */
export function checkTemplate(template: JsonMap, path: string, errors: FieldErrors): void {
  const metadata = mapOf(template['metadata']);
  const spec = mapOf(template['spec']);
  // The real server reports these beside the metadata, not in it.
  checkLabels(metadata['labels'], `${path}.labels`, errors);
  if (metadata['annotations'] !== undefined) {
    errors.addAll(validateAnnotations(metadata['annotations'], `${path}.annotations`));
    checkPodAnnotations(metadata['annotations'], spec, `${path}.annotations`, errors);
  }
  checkPodSpec(spec, `${path}.spec`, noOwner, errors);
  if (spec['ephemeralContainers'] !== undefined)
    errors.forbidden(`${path}.spec.ephemeralContainers`, 'ephemeral containers not allowed in pod template');
}

/** Pods that are replaced when they end must not be ones that may end. */
export function checkRunsForever(spec: JsonMap, path: string, kind: string, errors: FieldErrors): void {
  if (spec['restartPolicy'] !== 'Always')
    errors.notSupported(`${path}.restartPolicy`, spec['restartPolicy'] ?? '', ['Always']);
  if (spec['activeDeadlineSeconds'] !== undefined)
    errors.forbidden(`${path}.activeDeadlineSeconds`, `activeDeadlineSeconds in ${kind} is not Supported`);
}

/**
 * `selector` of a controller, which must select something and, of its own template, all pods. `broken` completes the
 * refusal of a selector that cannot be asked. Returns whether it could be.
 */
export function checkOwnSelector(
  selector: unknown,
  path: string,
  words: { readonly empty: string; readonly broken: string },
  errors: FieldErrors,
): boolean {
  if (!isMap(selector)) {
    errors.required(`${path}.selector`);
    return true;
  }
  checkLabelSelector(selector, `${path}.selector`, errors);
  if (isEmptySelector(selector)) errors.invalid(`${path}.selector`, words.empty, selector);
  if (selects(selector, {}) !== 'broken') return true;
  errors.invalid(`${path}.selector`, words.broken, selector);
  return false;
}

/** Pods that their controller does not select would be made for ever. */
export function checkSelected(selector: unknown, template: JsonMap, path: string, errors: FieldErrors): void {
  if (isMap(selector) && isEmptySelector(selector)) return;
  const { labels = null } = mapOf(template['metadata']);
  if (selects(selector, labels) !== true)
    errors.invalid(`${path}.metadata.labels`, '`selector` does not match template `labels`', labels);
}

/**
 * Warnings for a controller at its template, when it is made or its spec changes. `namesUse` says what its own name is
 * used for, where a name with dots would surprise.
 */
export function templateWarnings(object: JsonMap, old: JsonMap | undefined, namesUse?: string): string[] {
  const metadata = mapOf(object['metadata']);
  const warnings: string[] = [];
  if (old === undefined) warnings.push(...nameWarnings(metadata['name'], namesUse));
  else if (metadata['generation'] === mapOf(old['metadata'])['generation']) return [];
  return [...warnings, ...podWarnings(mapOf(mapOf(object['spec'])['template']), 'spec.template')];
}

/** A name that becomes a hostname had better be one. */
export function nameWarnings(name: unknown, namesUse: string | undefined): string[] {
  const problems = namesUse === undefined ? [] : dnsLabelProblems(textOf(name));
  if (problems.length === 0) return [];
  return [
    `metadata.name: this is used in ${namesUse}, which can result in surprising behavior; a DNS label is recommended: [${problems.join(' ')}]`,
  ];
}

/** Whose pods they are, a controller is told once. */
export function validateSameSelector(object: JsonMap, old: JsonMap): readonly FieldError[] {
  const errors = new FieldErrors();
  errors.immutable('spec.selector', mapOf(object['spec'])['selector'], mapOf(old['spec'])['selector']);
  return errors.list;
}
