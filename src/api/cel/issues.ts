import { characterCount } from './values.ts';

/** A compile error and its position. */
export interface Issue {
  /** An offset in the source. */
  readonly at: number;
  readonly message: string;
}

/** A compile error that aborts compilation. */
export class SyntaxIssue extends Error {
  override readonly name = 'SyntaxIssue';
  readonly issue: Issue;

  constructor(at: number, message: string) {
    super(message);
    this.issue = { at, message };
  }
}

export function tooComplex(): SyntaxIssue {
  return new SyntaxIssue(0, 'expression is too complex');
}

/** Limits on the error text, because each issue repeats its source line. */
const shownIssuesMax = 100;
const shownLineLengthMax = 16_384;

/**
 * Formats issues in source order, as cel-go does:
 *
 *     ERROR: <input>:1:6: undefined field 'foo'
 *      | self.foo
 *      | .....^
 */
export function issueText(source: string, issues: readonly Issue[]): string {
  const lines = source.split('\n');
  const shown = issues
    .slice(0, shownIssuesMax)
    .toSorted((a, b) => a.at - b.at)
    .map(({ at, message }) => {
      const before = source.slice(0, at).split('\n');
      const column = characterCount(before.at(-1)!);
      const line = lines[before.length - 1]!;
      const heading = `ERROR: <input>:${before.length}:${column + 1}: ${message}`;
      if (line.length > shownLineLengthMax) return heading;
      return `${heading}\n | ${line.replaceAll('\t', ' ')}\n | ${'.'.repeat(column)}^`;
    });
  if (issues.length > shown.length) shown.push(`${issues.length - shown.length} more errors were truncated`);
  return shown.join('\n');
}
