import type { ApiObject } from '../../../../src/api/types/meta.ts';
import { actorOf, controllerUser, operationOf, type ApiRequest } from '../../../cluster/api-request.ts';
import { objectLabel, type ClusterState } from '../../../cluster/cluster-state.ts';
import { retentionMillis } from '../../../cluster/object-history.ts';
import type {
  Checker,
  FactType,
  InvolvedOperation,
  Observation,
  Violation,
} from '../../../cluster/observations.ts';
import { AuthorView } from './author-view.ts';
import { controllerUidOf, isSameObject, isTerminating } from './objects.ts';

/** A stored change and the request that caused it. */
export interface Write<T extends ApiObject = ApiObject> {
  readonly object: T;
  /** Undefined for a creation. */
  readonly previous: T | undefined;
  readonly isRemoval: boolean;
  /** Whether this change begins the object's deletion. */
  readonly isDeletion: boolean;
  readonly request: ApiRequest;
  readonly view: AuthorView;
  readonly state: ClusterState;
}

/** What is wrong with a write, as the rest of a sentence whose subject is its author, or undefined if nothing is. */
export type Problem = string | undefined;

/** The number of earlier writes that a violation lists. */
const earlierOperationsMax = 6;

/** A checker that validates each write when it takes effect. */
export abstract class WorkloadChecker implements Checker {
  abstract readonly name: string;
  readonly factTypes: readonly FactType[] = ['object-changed'];
  exercised = false;

  /** Validates one write, and sets `exercised` if the write could have broken a rule. */
  protected abstract check(write: Write): Problem;

  observe(observation: Observation, state: ClusterState): Violation | undefined {
    if (observation.type !== 'object-changed' || observation.request === undefined) return undefined;
    const { object, previous, request, atMillis } = observation;
    // The API server changes some objects in another's transaction, such as the IPAddress of a Service.
    if (request.verb === 'delete' && request.name !== object.metadata.name) return undefined;
    if (request.verb === 'deletecollection' && request.namespace !== object.metadata.namespace)
      return undefined;
    const isRemoval = observation.change === 'DELETED';
    const isDeletion =
      previous !== undefined && !isTerminating(previous) && (isRemoval || isTerminating(object));
    const view = new AuthorView(state.history, request);
    const wasExercised = this.exercised;
    const write = { object, previous, isRemoval, isDeletion, request, view, state };
    const problem = unlessAny(intentionsOf(write), (one) => this.check(one));
    const isOld = !state.history.isComplete && request.decidedAfterMillis < atMillis - retentionMillis;
    const isUnknown = view.isIncomplete || isOld;
    if (isUnknown || view.isUnbounded) this.exercised = wasExercised;
    if (problem === undefined || isUnknown) return undefined;
    const ownerUid = controllerUidOf(object);
    const owner = state.history.track(ownerUid ?? '')?.at(-1)?.object;
    return {
      checker: this.name,
      atMillis,
      message: `${actorOf(request)} ${problem}`,
      objects: [object, ...(owner === undefined ? [] : [owner])].map(objectLabel),
      operations: [
        ...earlierOperations(state, ownerUid ?? object.metadata.uid, request),
        operationOf(request, objectLabel(object)),
      ].toSorted((a, b) => a.atMillis - b.atMillis),
    };
  }
}

/**
 * Yields the write, and then the writes that its author can have intended instead. Kubernetes' controllers delete
 * by name, so a guest's deletion may be meant for a predecessor that its cache still shows.
 */
function* intentionsOf(write: Write): Generator<Write> {
  yield write;
  const { object, isDeletion, request, view, state } = write;
  if (!isDeletion || request.guest === undefined || request.deletion?.preconditions?.uid !== undefined)
    return;
  for (const track of state.history.ofKind(object.kind)) {
    const other = track[0]!.object;
    if (isSameObject(other, object) || objectLabel(other) !== objectLabel(object)) continue;
    const seen = view.versionsOf({ kind: object.kind, resource: request.resource }, track).find(Boolean);
    if (seen !== undefined) yield { ...write, object: seen, previous: seen };
  }
}

/** Reports whether a controller with one of these service accounts sent the request. */
export function isFrom({ user }: ApiRequest, ...accounts: readonly string[]): boolean {
  return accounts.some((account) => user === controllerUser(account));
}

/**
 * Returns undefined if `check` accepts any of the states, and otherwise its result for the first one. `ifNone`
 * is the result if there are no states.
 */
export function unlessAny<T>(states: Iterable<T>, check: (state: T) => Problem, ifNone?: string): Problem {
  let first: Problem;
  for (const state of states) {
    const problem = check(state);
    if (problem === undefined) return undefined;
    first ??= problem;
  }
  return first ?? ifNone;
}

/** Returns the latest writes to an object and its dependents, except for status updates and bindings. */
function earlierOperations({ history }: ClusterState, uid: string, last: ApiRequest): InvolvedOperation[] {
  const versions = [history.track(uid) ?? [], ...history.ownedBy(uid)].flat();
  const operations = new Map<ApiRequest, InvolvedOperation>();
  for (const { request, object } of versions.toSorted((a, b) => a.revision - b.revision)) {
    if (request === undefined || request === last) continue;
    if (request.subresource !== 'status' && request.subresource !== 'binding')
      operations.set(request, operationOf(request, objectLabel(object)));
  }
  return [...operations.values()].slice(-earlierOperationsMax);
}
