/** Finds the errors from which a controller does not recover, in its log and in the responses to its writes. */

interface Occurrences {
  readonly message: string;
  readonly count: number;
  readonly lastAtMillis: number;
}

const distinctMax = 100;
const lineCharactersMax = 4000;
const messageCharactersMax = 300;
/** After this many failures, an exponential backoff can delay the next one beyond the end of the wait. */
const backedOffCount = 10;

const reconcileWord = /reconcil|\bsync(ing)?\b|re-?queu/i;
/** A word in a sentence, a log level, or the prefix of klog. Names of fields, as in `failed=0`, do not count. */
const failureWord = /\b(error|failed|unable)\b(?!"?=|":|: (0|null|<nil>))|^E\d{4} /i;
/** The first level in a line of zap, slog, logrus, pino or klog. */
const levelField =
  /(?:^|[\s[])(TRACE|DEBUG|INFO|WARN|ERROR)\b|(?:^|\t|level"?[=:] ?"?)(trace|debug|info|warn|error|[1-6]0\b)|^([IWE])\d{4} /;
const errorField = /\berr(?:or)?"?(?:: ?|=)"((?:[^"\\]|\\.)*)"/;
/** Conflicts are part of optimistic concurrency, and a retry resolves them. */
const conflict = 'the object has been modified';

export class ReconcileErrors {
  /** By the message without its numbers and IDs, most recent last. */
  readonly #errors = new Map<string, Occurrences>();

  logged(text: string, atMillis: number): void {
    const line = text.slice(0, lineCharactersMax);
    if (/^\s/.test(line) || !reconcileWord.test(line) || !failureWord.test(line) || line.includes(conflict))
      return;
    const error = errorField.exec(line)?.[1]?.replaceAll('\\"', '"');
    const level = levelField.exec(line)?.slice(1).join('') ?? '';
    // An informational line may only mention errors, so it counts only if it has one in a field.
    if (error === undefined && (/^[tdi1-3]/i.test(level) || line.includes('Warning: Reconciler returned')))
      return;
    this.add(error ?? line, atMillis);
  }

  add(text: string, atMillis: number): void {
    const message = text.slice(0, messageCharactersMax);
    const key = errorKeyOf(message);
    const count = (this.#errors.get(key)?.count ?? 0) + 1;
    this.#errors.delete(key);
    this.#errors.set(key, { message, count, lastAtMillis: atMillis });
    if (this.#errors.size > distinctMax) this.#errors.delete(this.#errors.keys().next().value!);
  }

  /** Returns the errors that went on after the objects had stopped changing. */
  persistent(quietSinceMillis: number, nowMillis: number): readonly string[] {
    // With a backoff that doubles, the last failure is in the second half of the wait.
    const lateMillis = quietSinceMillis + (nowMillis - quietSinceMillis) / 4;
    return [...this.#errors.values()]
      .filter(
        ({ count, lastAtMillis }) =>
          count > 1 && lastAtMillis >= (count < backedOffCount ? lateMillis : quietSinceMillis),
      )
      .map(({ message }) => message);
  }

  clear(): void {
    this.#errors.clear();
  }
}

/** Returns a text that is equal for the repetitions of one error. */
export function errorKeyOf(message: string): string {
  return message.replaceAll(/[\w-]+/g, (word) => (/\d/.test(word) ? '0' : word));
}
