import { invalid } from '../../api/meta/errors.ts';
import type { FieldError } from '../../api/validation/field-error.ts';
import type { FieldValidation } from '../../api/schema/decode.ts';
import { memoized } from '../../base/memo.ts';
import { superuser } from '../authentication/user.ts';
import type { User } from '../authentication/user.ts';
import type { Fence } from '../storage/fence.ts';
import { isTrue } from './request-info.ts';
import { runAtOnce } from '../../platform/step-pacer.ts';
import type { StepRunner } from '../../platform/step-pacer.ts';

/** The user and the options of a write. */
export interface WriteOptions extends RequestObserver {
  /** Runs every step except the write to the store. */
  readonly dryRun: boolean;
  readonly user: User;
  /** The name under which managedFields record the write. */
  readonly fieldManager: string;
  /** The request's query, for admission webhooks and policies. */
  readonly query?: URLSearchParams | undefined;
  /** The name in the request's path, which was used for authorization. A POST has none. */
  readonly pathName?: string | undefined;
  /** Adds a message to the Warning header. */
  readonly warn: (message: string) => void;
  /**
   * Skips admission, for example because it has already run on the subresource request that causes this
   * write.
   */
  readonly isAdmitted?: true;
  /** The leadership term that this write is conditional on. */
  readonly fence?: Fence | undefined;
}

/** Connects the handling of a request to flow control, the audit log and the metrics. */
export interface RequestObserver {
  /** Runs each step whose time grows with the size of an object. */
  readonly runStep: StepRunner;
  /** Adds an annotation to the request's audit events. */
  readonly annotate: (key: string, value: string) => void;
  /** Reports the monotonic times at which an admission webhook was called and responded. */
  readonly onWebhookCall?: ((fromMillis: number, untilMillis: number) => void) | undefined;
}

/** The options for the server's own writes. */
export const ownWrites: WriteOptions = {
  dryRun: false,
  user: superuser,
  fieldManager: 'kube-apiserver',
  warn: () => {},
  annotate: () => {},
  runStep: runAtOnce,
};

/** The query parameters of a write: meta/v1 CreateOptions, UpdateOptions and PatchOptions. */
export interface WriteParameters {
  readonly dryRun: boolean;
  /** Empty if not specified. */
  readonly fieldManager: string;
  readonly fieldValidation: FieldValidation;
  /** Takes ownership of conflicting fields. Only for server-side apply. */
  readonly force: boolean;
}

/** Parses the query of a write. `isApply` is set for a server-side apply. Throws ApiError Invalid. */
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
    // Warn is kube-apiserver's default.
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

/** Validates the values of `dryRun`. */
export function dryRunProblems(values: readonly unknown[]): FieldError[] {
  if (values.every((value) => value === 'All')) return [];
  return [{ type: 'NotSupported', field: 'dryRun', value: values, detail: 'supported values: "All"' }];
}

/** Returns the default field manager, which is the User-Agent up to its first slash (managerOrUserAgent). */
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
