/**
 * Hides credentials in everything that a `drydock sim` command prints or writes. A run itself has the real values.
 *
 * The readers of scenarios and manifests record their input here. `guardOutputs` filters the standard streams, and a
 * command passes the text of each file through `withoutCredentials`.
 */

import { assert } from '../../src/base/assert.ts';
import { Redaction, type RedactionInput } from '../manifests/redaction.ts';
import { scenarioSchema } from '../scenario/scenario-schema.ts';

/** Undefined in a worker thread, in the library, and with `--include-secrets`. */
let guard: { readonly redaction: Redaction; readonly pending: RedactionInput[] } | undefined;

/** Call it before the command reads its input. */
export function guardOutputs(): void {
  assert(guard === undefined, 'a process runs one command');
  guard = { redaction: new Redaction(scenarioSchema), pending: [] };
  for (const stream of [process.stdout, process.stderr]) {
    const write = stream.write.bind(stream) as (...args: readonly unknown[]) => boolean;
    // Only the forwarded output of another drydock process is binary, and that process has its own guard.
    stream.write = (chunk: unknown, ...rest: readonly unknown[]) =>
      write(typeof chunk === 'string' ? withoutCredentials(chunk) : chunk, ...rest);
  }
}

/** The input is examined at the next output, when the names in the rest of it are known too. */
export function recordCredentials(input: RedactionInput): void {
  guard?.pending.push(input);
}

export function withoutCredentials(text: string): string {
  if (guard === undefined) return text;
  guard.redaction.learn(...guard.pending.splice(0));
  return guard.redaction.text(text);
}
