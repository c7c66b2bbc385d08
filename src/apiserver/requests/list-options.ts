import { badRequest, invalid } from '../../api/meta/errors.ts';
import type { FieldError } from '../../api/validation/field-error.ts';
import { FieldErrors } from '../../api/validation/field-errors.ts';
import type { Resource } from '../../api/meta/resource.ts';
import { fieldPinOf, parseFieldSelector, parseLabelSelector } from '../../api/meta/selector.ts';
import type { FieldPin, Selectable } from '../../api/meta/selector.ts';
import type { ApiObject } from '../../api/types/meta.ts';
import { integerParameter } from './query-parameters.ts';
import { isTrue } from './request-info.ts';

/** A watch evaluates its selectors for every event, and a list for every object. */
const selectorTermsMax = 1_000;

/** The validated meta/v1 ListOptions of a list or a watch. */
export interface ListOptions {
  /**
   * Combines the name and the selectors. Undefined if all objects match, so that none needs to be decoded.
   */
  readonly matches: ((object: ApiObject) => boolean) | undefined;
  /** Set if `matches` requires one field to have one value. */
  readonly pin: FieldPin | undefined;
  readonly namespace: string | undefined;
  /** 0 means no limit. */
  readonly limit: number;
  readonly continueToken: string | undefined;
  /** Undefined means the most recent state, and 0 means any. For other values, see `resourceVersionMatch`. */
  readonly resourceVersion: number | undefined;
  readonly resourceVersionMatch: 'NotOlderThan' | 'Exact' | undefined;
  readonly sendInitialEvents: boolean | undefined;
  readonly allowWatchBookmarks: boolean;
  readonly timeoutSeconds: number | undefined;
}

/**
 * Parses the query of a list or a watch. Throws ApiError BadRequest or Invalid, with kube-apiserver's
 * messages.
 */
export function parseListOptions(
  query: URLSearchParams,
  resource: Selectable & Pick<Resource, 'namespaced'>,
  place: { readonly namespace?: string | undefined; readonly name?: string | undefined },
  verb: 'list' | 'watch',
): ListOptions {
  const labelText = query.get('labelSelector') ?? '';
  const fieldText = query.get('fieldSelector') ?? '';
  if (`${labelText},${fieldText}`.split(',').filter((term) => term !== '').length > selectorTermsMax)
    throw badRequest(`selectors may have at most ${selectorTermsMax} requirements and values in total`);
  const labels = parseLabelSelector(labelText);
  if (!labels.ok) throw badRequest(labels.error);
  const fields = parseFieldSelector(fieldText, resource);
  if (!fields.ok) throw badRequest(fields.error);
  const { namespace, name } = place;
  const limit = integerOf(query, 'limit') ?? 0;
  const timeoutSeconds = integerOf(query, 'timeoutSeconds');
  const start = startOf(query, verb);
  const errors = verb === 'list' ? listProblems(start) : watchProblems(start);
  if (errors.length > 0) throw invalid({ group: 'meta.k8s.io', kind: 'ListOptions' }, '', errors);
  const pin = fieldPinOf(fieldText, resource);
  const pinnedName = pin?.field === 'metadata.name' ? pin.value : undefined;
  if (name !== undefined && fieldText !== '' && pinnedName !== name)
    throw badRequest("fieldSelector metadata.name doesn't match requested name");
  return {
    matches:
      labelText.trim() === '' && fieldText === '' && name === undefined
        ? undefined
        : (object) =>
            (name === undefined || object.metadata.name === name) &&
            labels.value(object.metadata.labels) &&
            fields.value(object),
    pin,
    namespace,
    // A name selects at most one object, so avoid returning a continue token for it.
    limit:
      limit === 1 && pinnedName !== undefined && (namespace !== undefined || !resource.namespaced)
        ? 2
        : limit,
    continueToken: start.continueToken || undefined,
    resourceVersion: resourceVersionOf(start.version),
    resourceVersionMatch: versionMatches.find((one) => one === start.match),
    sendInitialEvents: start.sendInitialEvents,
    allowWatchBookmarks: query.has('allowWatchBookmarks') && isTrue(query.get('allowWatchBookmarks')),
    timeoutSeconds,
  };
}

/** Parses a client's resourceVersion. Throws ApiError BadRequest. */
export function resourceVersionOf(text: string | null | undefined): number | undefined {
  if (text === null || text === undefined || text === '') return undefined;
  if (!/^\d+$/.test(text)) {
    throw badRequest(
      `invalid resource version: resourceVersion: Invalid value: "${text}": strconv.ParseUint: parsing "${text}": invalid syntax`,
    );
  }
  // No store ever reaches a larger revision.
  return Math.min(Number(text), Number.MAX_SAFE_INTEGER);
}

/** Negative values are treated as 0. */
function integerOf(query: URLSearchParams, name: string): number | undefined {
  const value = integerParameter(query, name);
  return value === undefined ? undefined : Math.max(0, value);
}

const versionMatches = ['Exact', 'NotOlderThan'] as const;

/** The raw parameters that select where a list or a watch starts. An empty string means unset. */
interface Start {
  readonly version: string;
  readonly match: string;
  readonly continueToken: string;
  readonly sendInitialEvents: boolean | undefined;
}

function startOf(query: URLSearchParams, verb: 'list' | 'watch'): Start {
  const start = {
    version: query.get('resourceVersion') ?? '',
    match: query.get('resourceVersionMatch') ?? '',
    continueToken: query.get('continue') ?? '',
    sendInitialEvents: query.has('sendInitialEvents') ? isTrue(query.get('sendInitialEvents')) : undefined,
  };
  // A plain watch without a resourceVersion starts with the current objects, as if it set sendInitialEvents
  // (SetListOptionsDefaults).
  const isPlain = start.match === '' && start.sendInitialEvents === undefined;
  return verb === 'watch' && isPlain && /^0?$/.test(start.version)
    ? { ...start, match: 'NotOlderThan', sendInitialEvents: true }
    : start;
}

/** Implements apimachinery's ValidateListOptions for a list. */
function listProblems({ version, match, continueToken, sendInitialEvents }: Start): readonly FieldError[] {
  const errors = new FieldErrors();
  if (match !== '') {
    if (version === '')
      errors.forbidden(matchField, `${matchField} is forbidden unless resourceVersion is provided`);
    if (continueToken !== '')
      errors.forbidden(matchField, `${matchField} is forbidden when continue is provided`);
    errors.optionalOneOf(matchField, match, [...versionMatches, '']);
    if (match === 'Exact' && version === '0')
      errors.forbidden(matchField, `${matchField} "exact" is forbidden for resourceVersion "0"`);
  }
  if (sendInitialEvents !== undefined)
    errors.forbidden('sendInitialEvents', 'sendInitialEvents is forbidden for list');
  return errors.list;
}

/** Implements apimachinery's ValidateListOptions for a watch. */
function watchProblems({ match, continueToken, sendInitialEvents }: Start): readonly FieldError[] {
  const errors = new FieldErrors();
  if (sendInitialEvents !== undefined && match !== 'NotOlderThan')
    errors.forbidden(matchField, `sendInitialEvents requires setting ${matchField} to NotOlderThan`);
  if (match !== '') {
    if (sendInitialEvents === undefined)
      errors.forbidden(
        matchField,
        `${matchField} is forbidden for watch unless sendInitialEvents is provided`,
      );
    errors.optionalOneOf(matchField, match, ['NotOlderThan']);
    if (continueToken !== '')
      errors.forbidden(matchField, `${matchField} is forbidden when continue is provided`);
  }
  return errors.list;
}

const matchField = 'resourceVersionMatch';
