/** `--baseline` and `--accept` of `drydock sim test`. Errors are UserErrors with exit code 2. */

import type { DigestOf } from '../../../../../sim/application/change/acceptance.ts';
import {
  formatBaseline,
  parseBaseline,
  type Baseline,
} from '../../../../../sim/application/findings/baseline.ts';
import { classifyGaps, failsForGaps, type GapLevel } from '../../../../../sim/search/fail-on.ts';
import { commandLine } from '../../../../host/command-line.ts';
import { readConfinedInput } from '../../../../host/files/confined-file.ts';
import { usageError } from '../../../../host/options.ts';
import type { TestOptions } from './options.ts';
import { hasContent, testOutput, writeTestOutput } from './output.ts';
import { hasEssential, type Gap } from '../../../../../sim/manifests/gap.ts';

/** The file that a printed command names if the test has no baseline. */
const suggestedFile = 'accepted.yaml';

export class BaselineFile {
  readonly #file: string | undefined;
  readonly #stored: Baseline;
  readonly #added: readonly string[];

  constructor({ baseline, accept = [] }: Pick<TestOptions, 'baseline' | 'accept'>) {
    const finding = accept.find((id) => !id.startsWith('untested/'));
    if (finding !== undefined)
      throw usageError(
        `invalid --accept ${JSON.stringify(finding)}: expected the ID of a gap, which starts with untested/; accept findings with --write-baseline`,
      );
    this.#file = baseline;
    this.#added = accept;
    if (baseline === undefined) {
      if (accept.length > 0) throw usageError('--accept requires --baseline');
      this.#stored = [];
    } else if (accept.length === 0) this.#stored = loadBaseline('--baseline', baseline);
    else this.#stored = previousBaseline('--baseline', testOutput('--baseline', baseline).path);
  }

  /** Returns the stored entries and those of `--accept`. With `digestOf`, the latter apply only to this change. */
  entries(digestOf?: DigestOf): Baseline {
    return this.#with(this.#added, digestOf);
  }

  /** Stores the IDs of `--accept` that the test has, so that a typing error is not stored. Returns the others. */
  save(gaps: readonly Partial<Gap>[], digestOf?: DigestOf): readonly string[] {
    if (this.#file === undefined || this.#added.length === 0) return [];
    const ids = this.#added.filter((id) => gaps.some((gap) => gap.id === id && gap.isEssential !== true));
    writeTestOutput('--baseline', this.#file, formatBaseline(this.#with(ids, digestOf)));
    return this.#added.filter((id) => !ids.includes(id));
  }

  /** Returns a report's field `accept` if the open gaps fail the test. `command` repeats the test. */
  acceptField(command: string, open: readonly Gap[], level: GapLevel): { readonly accept?: string } {
    if (hasEssential(open) || !failsForGaps(classifyGaps(open), level)) return {};
    const ids = [...new Set(open.map(({ id }) => id))];
    const words = ['--baseline', this.#file ?? suggestedFile, ...ids.flatMap((id) => ['--accept', id])];
    return { accept: `${command.trimEnd()} ${commandLine(words)}` };
  }

  #with(ids: readonly string[], digestOf: DigestOf | undefined): Baseline {
    const added = ids.map((id) => {
      const note = this.#stored.find((one) => one.id === id)?.note;
      return { id, ...(digestOf && { change: digestOf(id) }), ...(note !== undefined && { note }) };
    });
    return [...added, ...this.#stored];
  }
}

/** Returns the entries of a file that is about to be written, and need not exist. */
export function previousBaseline(flag: string, file: string): Baseline {
  return hasContent(file) ? loadBaseline(flag, file) : [];
}

export function loadBaseline(flag: string, file: string): Baseline {
  const invalid = (reason: string) => usageError(`invalid ${flag} ${JSON.stringify(file)}: ${reason}`);
  const text = readConfinedInput(file);
  if (text === undefined) throw invalid('the file does not exist; create it with --write-baseline');
  const parsed = parseBaseline(text);
  if (!parsed.ok) throw invalid(parsed.error);
  return parsed.value;
}
