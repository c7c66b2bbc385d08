import type { KvFound, KvOperation, KvOutcome, KvStep, KvStepResult } from '../../cluster/kv-history.ts';

/**
 * Exports histories for external checkers: client operations as `history.jsonl`, Jepsen's EDN and Porcupine's
 * operations, and Raft steps for etcd-raft's trace validation.
 *
 * This directory only converts observations to these formats. It checks nothing, and no other directory
 * depends on the formats.
 *
 * Invariants:
 * - H1: Events are in the order in which they happened, and `index` numbers them without gaps.
 * - H2: A process has at most one outstanding operation. After an unknown outcome, its number is never
 *   reused.
 * - H3: `ok` took effect, `fail` did not, and `info` may have or may later. An invocation without a return is
 *   open.
 */
export interface HistoryEvent {
  readonly index: number;
  readonly timeNanos: number;
  readonly process: number;
  readonly type: 'invoke' | 'ok' | 'fail' | 'info';
  readonly operation: KvOperation;
  /** Unset for invocations. */
  readonly outcome?: KvOutcome;
  readonly node?: string;
}

/** Returns Jepsen's name (`:f`) for an operation. */
export function functionOf({ type }: KvOperation): string {
  switch (type) {
    case 'get':
      return 'read';
    case 'put':
      return 'write';
    default:
      return type;
  }
}

/** A value that both JSON and EDN can represent. */
export type Plain = null | boolean | number | string | readonly Plain[];

/** Returns an operation's key: both ends for a range, and null for a transaction. */
export function keyOf(operation: KvOperation): Plain {
  switch (operation.type) {
    case 'txn':
      return null;
    case 'range':
      return [operation.key, operation.rangeEnd];
    default:
      return operation.key;
  }
}

/** Returns an event's value: the operation's arguments or its result. */
export function valueOf({ type, operation, outcome }: HistoryEvent): Plain {
  switch (operation.type) {
    case 'get':
      return type === 'ok' && outcome?.type === 'got' ? plainFound(outcome) : null;
    case 'put':
      return operation.value;
    case 'cas':
      return [operation.from ?? null, operation.to];
    case 'delete':
      return type === 'ok' && outcome?.type === 'deleted' ? outcome.count : null;
    case 'range':
      return type === 'ok' && outcome?.type === 'ranged'
        ? outcome.pairs.map(({ key, value }) => [key, value])
        : null;
    case 'txn': {
      const result = type === 'ok' && outcome?.type === 'txn' ? outcome : undefined;
      const steps = result?.succeeded === false ? operation.failure : operation.success;
      return steps.map((step, i) => microOperation(step, result?.results[i]));
    }
  }
}

/** Returns Elle's micro-operation, `["r", key, value]` or `["w", key, value]`. A delete writes null. */
export function microOperation(step: KvStep, result: KvStepResult | undefined): Plain {
  switch (step.type) {
    case 'get':
      return ['r', step.key, result?.type === 'got' ? plainFound(result) : null];
    case 'put':
      return ['w', step.key, step.value];
    case 'delete':
      return ['w', step.key, null];
  }
}

function plainFound({ value }: KvFound): Plain {
  return value ?? null;
}
