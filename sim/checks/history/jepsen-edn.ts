import { functionOf, keyOf, valueOf, type HistoryEvent, type Plain } from './history-event.ts';

/**
 * Formats events as Jepsen's `history.edn` (`jepsen.store`), one map per line. Each value is a [key value]
 * tuple (jepsen.independent), so that Knossos checks each key separately. A transaction's value is a list of
 * Elle micro-operations.
 */
export function jepsenEdn(events: readonly HistoryEvent[]): string {
  return events.map((event) => `${ednLine(event)}\n`).join('');
}

function ednLine(event: HistoryEvent): string {
  const { index, timeNanos, process, type, operation } = event;
  const value = valueOf(event);
  const formatted = operation.type === 'txn' ? edn(micro(value)) : `[${edn(keyOf(operation))} ${edn(value)}]`;
  return `{:process ${process}, :type :${type}, :f :${functionOf(operation)}, :value ${formatted}, :time ${timeNanos}, :index ${index}}`;
}

/** An EDN keyword, such as `:r`. */
class Keyword {
  readonly name: string;

  constructor(name: string) {
    this.name = name;
  }
}

type Edn = Plain | Keyword | readonly Edn[];

function micro(value: Plain): Edn {
  return (value as readonly (readonly [string, Plain, Plain])[]).map(([f, key, held]) => [
    new Keyword(f),
    key,
    held,
  ]);
}

function edn(value: Edn): string {
  if (value === null) return 'nil';
  if (value instanceof Keyword) return `:${value.name}`;
  if (Array.isArray(value)) return `[${value.map(edn).join(' ')}]`;
  // EDN uses JSON's syntax for strings, numbers and booleans.
  return JSON.stringify(value);
}
