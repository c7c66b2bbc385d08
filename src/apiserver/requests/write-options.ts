import { invalid } from '../../api/meta/errors.ts';
import type { FieldError } from '../../api/validation/field-error.ts';
import type { FieldValidation } from '../../api/schema/decode.ts';
import { memoized } from '../../base/memo.ts';
import { superuser } from '../authentication/user.ts';
import type { User } from '../authentication/user.ts';
import type { Fence } from '../storage/fence.ts';
import { isTrue } from './request-info.ts';

/** On whose behalf something is written, and how. */
export interface WriteOptions {
  /** Everything but the writing. */
  readonly dryRun: boolean;
  readonly user: User;
  /** By this name managedFields remember what he wrote. */
  readonly fieldManager: string;
  /** Of the request, for those who are told what it said. */
  readonly query?: URLSearchParams | undefined;
  /** The name in the request's path, by which it was authorized. A POST has none. */
  readonly pathName?: string | undefined;
  /** Takes a sentence for a Warning header. */
  readonly warn: (sentence: string) => void;
  readonly annotate: Annotate;
  /** Plugins have judged already what this comes of: the object that was sent to a subresource. */
  readonly isAdmitted?: true;
  /** The turn of a leader that this write belongs to. */
  readonly fence?: Fence | undefined;
}

/** Takes what the audit log is to say of a request. */
export type Annotate = (key: string, value: string) => void;

/** What the server writes of its own accord. */
export const ownWrites: WriteOptions = {
  dryRun: false,
  user: superuser,
  fieldManager: 'kube-apiserver',
  warn: () => {},
  annotate: () => {},
};

/** What the query of a write may say: meta/v1 CreateOptions, UpdateOptions and PatchOptions. */
export interface WriteParameters {
  readonly dryRun: boolean;
  /** '' = nothing was said. */
  readonly fieldManager: string;
  readonly fieldValidation: FieldValidation;
  /** Takes over what others own; applying only. */
  readonly force: boolean;
}

/** Of a request by that verb; `isApply`: the patch is one of server-side apply. @throws ApiError Invalid */
export function writeParametersOf(
  query: URLSearchParams,
  verb: 'create' | 'update' | 'patch',
  isApply = false,
): WriteParameters {
  const fieldManager = query.get('fieldManager') ?? '';
  const fieldValidation = query.get('fieldValidation') ?? '';
  const force = query.get('force');
  const dryRun = query.getAll('dryRun');
  const errors: FieldError[] = [];
  if (verb === 'patch' && !isApply && force !== null) {
    const detail = 'may not be specified for non-apply patch';
    errors.push({ type: 'Forbidden', field: 'force', detail });
  }
  if (isApply && fieldManager === '') {
    errors.push({ type: 'Required', field: 'fieldManager', detail: 'is required for apply patch' });
  }
  errors.push(...fieldManagerProblems(fieldManager), ...dryRunProblems(dryRun));
  if (!fieldValidations.includes(fieldValidation)) {
    errors.push({
      type: 'NotSupported',
      field: 'fieldValidation',
      value: fieldValidation,
      detail: `supported values: ${fieldValidations.map((value) => JSON.stringify(value)).join(', ')}`,
    });
  }
  if (errors.length > 0) {
    const kind = { create: 'CreateOptions', update: 'UpdateOptions', patch: 'PatchOptions' }[verb];
    throw invalid({ group: 'meta.k8s.io', kind }, '', errors);
  }
  return {
    dryRun: dryRun.length > 0,
    fieldManager,
    // Warn is what the real server does when nothing is said.
    fieldValidation: (fieldValidation || 'Warn') as FieldValidation,
    force: isTrue(force),
  };
}

const fieldValidations: readonly string[] = ['', 'Ignore', 'Strict', 'Warn'];

const fieldManagerMax = 128;

function fieldManagerProblems(name: string): FieldError[] {
  const field = 'fieldManager';
  const errors: FieldError[] = [];
  if (name.length > fieldManagerMax) {
    errors.push({ type: 'TooLong', field, detail: `may not be more than ${fieldManagerMax} bytes` });
  }
  for (const [position, character] of [...name].entries()) {
    if (isPrintable(character)) continue;
    const code = character.codePointAt(0)!.toString(16).toUpperCase().padStart(4, '0');
    const detail = `invalid character U+${code} (at position ${position})`;
    errors.push({ type: 'Invalid', field, value: name, detail });
  }
  return errors;
}

/** What is wrong with the values of `dryRun`. */
export function dryRunProblems(values: readonly unknown[]): FieldError[] {
  if (values.every((value) => value === 'All')) return [];
  return [{ type: 'NotSupported', field: 'dryRun', value: values, detail: 'supported values: "All"' }];
}

/** Who writes when he does not say: the first word of his User-Agent, up to the slash (managerOrUserAgent). */
export function managerOf(userAgent: string | undefined): string {
  return firstWordOf(userAgent ?? '');
}

const firstWordOf = memoized({ textsMax: 256, lengthMax: 256 }, (userAgent) => {
  const [word = ''] = userAgent.split('/', 1);
  return [...word].filter(isPrintable).join('').slice(0, fieldManagerMax) || 'unknown';
});

function isPrintable(character: string): boolean {
  return character === ' ' || !/[\p{C}\p{Z}]/u.test(character);
}
