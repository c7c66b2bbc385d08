import { conflict, forbidden } from '../../api/meta/errors.ts';
import type { Resource } from '../../api/meta/resource.ts';
import { formatTime, parseTime } from '../../api/formats/time.ts';
import type { Namespace } from '../../api/types/core.ts';
import type { ApiObject } from '../../api/types/meta.ts';
import { must } from '../../base/assert.ts';
import type { DeleteOptions } from '../requests/delete-options.ts';
import type { Decision } from '../storage/storage.ts';

/** The namespaces that cannot be deleted (NamespaceLifecycle). */
const immortalNamespaces: ReadonlySet<string> = new Set(['default', 'kube-system', 'kube-public']);

/**
 * Go's longest duration, 292 years. A much larger value would give a timestamp that cannot be formatted or
 * parsed.
 */
const graceSecondsMax = 9_223_372_036;

/** The finalizer for each propagation policy. Background deletion needs none. */
const cascades = { Orphan: 'orphan', Foreground: 'foregroundDeletion', Background: '' } as const;

/**
 * Decides whether a DELETE removes the object, or marks it and leaves the removal to a grace period, a
 * finalizer or the namespace controller (rest.BeforeDelete).
 *
 * @throws ApiError Conflict if a precondition fails, or Forbidden for a namespace that cannot be deleted
 */
export function decideDeletion(
  resource: Resource,
  current: ApiObject,
  options: DeleteOptions,
  nowMillis: number,
): Decision {
  const { name } = current.metadata;
  checkPreconditions(resource, current, options);
  if (isNamespace(resource)) {
    if (immortalNamespaces.has(name)) throw forbidden(resource, name, 'this namespace may not be deleted');
    if (!isMarked(current))
      return { type: 'write', object: terminating(resource, current, options, nowMillis) };
    if (isBeingEmptied(current)) return { type: 'keep' };
  }
  const { gracePeriodSeconds: requested } = options;
  const previousSeconds = isMarked(current) ? (current.metadata.deletionGracePeriodSeconds ?? 0) : 0;
  // During a grace period, a DELETE has an effect only if it shortens the period.
  if (previousSeconds > 0 && (requested ?? Infinity) >= previousSeconds) return { type: 'keep' };
  const cascading = withCascade(resource, current, options.propagationPolicy);
  const wantedSeconds = resource.strategy.gracefulDeletion?.(current, requested) ?? 0;
  const marked = isMarked(current)
    ? shortenGracePeriod(cascading, requested ?? previousSeconds, nowMillis)
    : mark(cascading, resource, Math.min(wantedSeconds, graceSecondsMax), nowMillis);
  // A grace period that becomes 0 is written before the object is removed, so that watchers receive the
  // deletionTimestamp in a MODIFIED event and again in the DELETED event.
  const losesGrace =
    resource.strategy.gracefulDeletion !== undefined && (!isMarked(current) || previousSeconds > 0);
  if (isReadyForRemoval(marked) && !losesGrace) return { type: 'delete', object: current };
  return marked === current ? { type: 'keep' } : { type: 'write', object: marked };
}

/**
 * Reports whether the object can be removed: it is marked for deletion, and has no grace period and no
 * finalizers.
 */
export function isReadyForRemoval(object: ApiObject): boolean {
  if (!isMarked(object)) return false;
  const { finalizers, deletionGracePeriodSeconds } = object.metadata;
  return (
    (finalizers ?? []).length === 0 && (deletionGracePeriodSeconds ?? 0) === 0 && !isBeingEmptied(object)
  );
}

function isBeingEmptied(object: ApiObject): boolean {
  return object.kind === 'Namespace' && ((object as Namespace).spec?.finalizers ?? []).length > 0;
}

/** Marks a namespace as terminating. For namespaces, `orphanDependents: false` means foreground deletion. */
function terminating(
  resource: Resource,
  current: ApiObject,
  options: DeleteOptions,
  nowMillis: number,
): Namespace {
  const policy = options.orphanDependents === false ? 'Foreground' : options.propagationPolicy;
  const namespace = withCascade(resource, current, policy) as Namespace;
  return {
    ...namespace,
    metadata: { ...namespace.metadata, deletionTimestamp: formatTime(nowMillis) },
    status: { ...namespace.status, phase: 'Terminating' },
  };
}

/**
 * Sets the finalizer that makes the garbage collector orphan the dependents or delete them in the foreground
 * (deletionFinalizersForGarbageCollection).
 */
function withCascade(
  resource: Resource,
  current: ApiObject,
  policy: DeleteOptions['propagationPolicy'],
): ApiObject {
  const { dependents } = resource.strategy;
  if (dependents === 'none') return current;
  const { finalizers: before = [], ...metadata } = current.metadata;
  const previous = before.find(isCascadeFinalizer);
  const requested =
    policy === undefined ? (previous ?? (dependents === 'orphan' ? 'orphan' : '')) : cascades[policy];
  if (requested === (previous ?? '')) return current;
  const others = before.filter((finalizer) => !isCascadeFinalizer(finalizer));
  const finalizers = requested === '' ? others : [...others, requested];
  return { ...current, metadata: { ...metadata, ...(finalizers.length > 0 && { finalizers }) } };
}

function isCascadeFinalizer(finalizer: string): boolean {
  return finalizer === 'orphan' || finalizer === 'foregroundDeletion';
}

function isMarked(object: ApiObject): boolean {
  return object.metadata.deletionTimestamp !== undefined;
}

function isNamespace(resource: Resource): boolean {
  return resource.group === '' && resource.resource === 'namespaces';
}

function mark(before: ApiObject, resource: Resource, graceSeconds: number, nowMillis: number): ApiObject {
  const current = resource.strategy.prepareForDelete?.(before, nowMillis) ?? before;
  const { generation } = current.metadata;
  return {
    ...current,
    metadata: {
      ...current.metadata,
      // A deletion changes the desired state.
      ...(generation !== undefined && { generation: generation + 1 }),
      deletionTimestamp: formatTime(nowMillis + graceSeconds * 1000),
      deletionGracePeriodSeconds: graceSeconds,
    },
  };
}

/** Applies a second DELETE, which can only shorten the grace period. */
function shortenGracePeriod(current: ApiObject, graceSeconds: number, nowMillis: number): ApiObject {
  const { deletionGracePeriodSeconds: previous = 0 } = current.metadata;
  if (graceSeconds >= previous) return current;
  const deadlineMillis = must(
    parseTime(must(current.metadata.deletionTimestamp)),
    'deletionTimestamp must be a valid time',
  );
  // The period counts from the first request, but the deadline is never moved into the past.
  const startMillis = deadlineMillis - previous * 1000;
  const deadline = Math.max(startMillis + graceSeconds * 1000, Math.min(nowMillis, deadlineMillis));
  return {
    ...current,
    metadata: {
      ...current.metadata,
      deletionTimestamp: formatTime(deadline),
      deletionGracePeriodSeconds: graceSeconds,
    },
  };
}

/** Throws ApiError Conflict if the UID or resourceVersion precondition fails. */
export function checkPreconditions(resource: Resource, current: ApiObject, options: DeleteOptions): void {
  const { name, uid, resourceVersion } = current.metadata;
  // kube-apiserver names the kind here, not the resource.
  const kind = { group: resource.group, resource: resource.kind };
  if (options.uid !== undefined && options.uid !== uid) {
    throw conflict(
      kind,
      name,
      `the UID in the precondition (${options.uid}) does not match the UID in record (${uid}). The object might have been deleted and then recreated`,
    );
  }
  if (options.resourceVersion !== undefined && options.resourceVersion !== resourceVersion) {
    throw conflict(
      kind,
      name,
      `the ResourceVersion in the precondition (${options.resourceVersion}) does not match the ResourceVersion in record (${resourceVersion}). The object might have been modified`,
    );
  }
}
