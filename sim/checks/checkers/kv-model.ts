import type {
  KvCall,
  KvFound,
  KvOperation,
  KvOutcome,
  KvPair,
  KvStep,
  KvStepResult,
  KvWrite,
} from '../../cluster/kv-history.ts';

/** A read-only view of the keyspace. */
export interface KvView {
  get(key: string): KvFound | undefined;
  /** Returns the pairs in [key, rangeEnd), in order. A `rangeEnd` of '\0' means the end of the keyspace. */
  range(key: string, rangeEnd: string): readonly KvPair[];
}

/** An operation's expected response (without the revision) and its writes, in a given state. */
export interface KvEffect {
  readonly response: KvResponse;
  readonly writes: readonly KvWrite[];
}

export type KvResponse = {
  [type in KnownOutcome['type']]: Omit<KnownOutcome & { readonly type: type }, 'revision'>;
}[KnownOutcome['type']];
type KnownOutcome = Exclude<KvOutcome, { readonly type: 'unknown' | 'refused' }>;

const notFound: KvFound = { value: undefined, modRevision: 0 };

/**
 * The reference model of the store: returns the response and writes of `operation` in `state`. It shares no
 * code with the store under test. `revision` is the revision that the operation would create.
 */
export function effectOf(state: KvView, operation: KvOperation, revision = 0): KvEffect {
  switch (operation.type) {
    case 'get':
      return { response: { type: 'got', ...(state.get(operation.key) ?? notFound) }, writes: [] };
    case 'put':
      return { response: { type: 'put' }, writes: [{ key: operation.key, value: operation.value }] };
    case 'cas': {
      const { key, from, to } = operation;
      const succeeded = state.get(key)?.value === from;
      return { response: { type: 'cas', succeeded }, writes: succeeded ? [{ key, value: to }] : [] };
    }
    case 'delete': {
      const { key } = operation;
      if (state.get(key) === undefined) return { response: { type: 'deleted', count: 0 }, writes: [] };
      return { response: { type: 'deleted', count: 1 }, writes: [{ key, value: undefined }] };
    }
    case 'range': {
      const all = state.range(operation.key, operation.rangeEnd);
      const limit = operation.limit || all.length;
      const pairs = operation.countOnly === true ? [] : all.slice(0, limit);
      const more = operation.countOnly !== true && limit < all.length;
      return { response: { type: 'ranged', pairs, count: all.length, more }, writes: [] };
    }
    case 'txn': {
      const { compare, success, failure } = operation;
      const succeeded = compare.every(({ key, value }) => state.get(key)?.value === value);
      const { results, writes } = runSteps(state, succeeded ? success : failure, revision);
      return { response: { type: 'txn', succeeded, results }, writes };
    }
  }
}

/** Runs the steps of a transaction. Each step sees the effects of the earlier ones. */
function runSteps(
  state: KvView,
  steps: readonly KvStep[],
  revision: number,
): { readonly results: readonly KvStepResult[]; readonly writes: readonly KvWrite[] } {
  const written = new Map<string, KvFound | undefined>();
  const writes: KvWrite[] = [];
  const now = (key: string): KvFound | undefined => (written.has(key) ? written.get(key) : state.get(key));
  const results = steps.map((step): KvStepResult => {
    const { key } = step;
    switch (step.type) {
      case 'get':
        return { type: 'got', ...(now(key) ?? notFound) };
      case 'put':
        written.set(key, { value: step.value, modRevision: revision });
        writes.push({ key, value: step.value });
        return { type: 'put' };
      case 'delete': {
        if (now(key) === undefined) return { type: 'deleted', count: 0 };
        written.set(key, undefined);
        writes.push({ key, value: undefined });
        return { type: 'deleted', count: 1 };
      }
    }
  });
  return { results, writes };
}

/**
 * Describes how an outcome differs from the expected response, or returns undefined if it matches. If
 * `withRevisions` is false, only values are compared.
 */
export function checkResponse(
  expected: KvResponse,
  { outcome }: Pick<KvCall, 'outcome'>,
  withRevisions: boolean,
): string | undefined {
  switch (outcome.type) {
    case 'got':
      return expected.type === 'got' ? checkFound(expected, outcome, withRevisions) : wrongKind;
    case 'put':
      return expected.type === 'put' ? undefined : wrongKind;
    case 'cas':
      if (expected.type !== 'cas') return wrongKind;
      return checkSuccess(expected.succeeded, outcome.succeeded);
    case 'deleted':
      if (expected.type !== 'deleted') return wrongKind;
      return outcome.count === expected.count
        ? undefined
        : `it deleted ${outcome.count} keys instead of ${expected.count}`;
    case 'ranged':
      return expected.type === 'ranged' ? checkRange(expected, outcome, withRevisions) : wrongKind;
    case 'txn': {
      if (expected.type !== 'txn') return wrongKind;
      const problem = checkSuccess(expected.succeeded, outcome.succeeded);
      if (problem !== undefined) return problem;
      if (outcome.results.length !== expected.results.length) return wrongKind;
      for (const [i, result] of outcome.results.entries()) {
        const stepProblem = checkStepResult(expected.results[i]!, result, withRevisions);
        if (stepProblem !== undefined) return `in step ${i + 1}, ${stepProblem}`;
      }
      return undefined;
    }
    default:
      return undefined;
  }
}

const wrongKind = 'the response type does not match the request';

function checkFound(expected: KvFound, got: KvFound, withRevisions: boolean): string | undefined {
  if (got.value === expected.value && (!withRevisions || got.modRevision === expected.modRevision))
    return undefined;
  return `it returned ${showFound(got)} instead of ${showFound(expected)}`;
}

function checkSuccess(expected: boolean, got: boolean): string | undefined {
  if (expected === got) return undefined;
  return got ? 'it succeeded although its condition did not hold' : 'it failed although its condition held';
}

function checkRange(
  expected: KvResponse & { readonly type: 'ranged' },
  got: KvOutcome & { readonly type: 'ranged' },
  withRevisions: boolean,
): string | undefined {
  if (got.count !== expected.count) return `it counted ${got.count} keys instead of ${expected.count}`;
  if (got.more !== expected.more) return `it returned more=${got.more} instead of more=${expected.more}`;
  for (let i = 0; i < Math.max(got.pairs.length, expected.pairs.length); i++) {
    const actualPair = got.pairs[i];
    const expectedPair = expected.pairs[i];
    const same =
      actualPair !== undefined &&
      expectedPair !== undefined &&
      actualPair.key === expectedPair.key &&
      actualPair.value === expectedPair.value &&
      (!withRevisions || actualPair.modRevision === expectedPair.modRevision);
    if (!same)
      return `it returned ${showPair(actualPair)} as pair ${i + 1} instead of ${showPair(expectedPair)}`;
  }
  return undefined;
}

function checkStepResult(
  expected: KvStepResult,
  got: KvStepResult,
  withRevisions: boolean,
): string | undefined {
  if (got.type === 'got' && expected.type === 'got') return checkFound(expected, got, withRevisions);
  if (got.type === 'deleted' && expected.type === 'deleted') {
    return got.count === expected.count
      ? undefined
      : `it deleted ${got.count} keys instead of ${expected.count}`;
  }
  return got.type === expected.type ? undefined : wrongKind;
}

function showFound({ value, modRevision }: KvFound): string {
  if (value === undefined) return 'nothing';
  return modRevision > 0 ? `"${value}" of revision ${modRevision}` : `"${value}"`;
}

function showPair(pair: KvPair | undefined): string {
  return pair === undefined ? 'nothing' : `${pair.key} = ${showFound(pair)}`;
}
