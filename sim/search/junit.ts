/**
 * Formats test cases as JUnit XML.
 *
 * Invariant: the output is well-formed XML 1.0, whatever characters the names and messages have.
 */

import { acceptCommandLines } from './accept-gaps.ts';

export interface TestCase {
  readonly name: string;
  readonly outcome?: { readonly element: 'failure' | 'error' | 'skipped'; readonly message: string };
  readonly lines: readonly string[];
}

/** Returns a test for the parts of a test that did not happen, if there are any. */
export function completenessCases(
  gaps: readonly string[],
  isFailure: boolean,
  accept?: string,
): readonly TestCase[] {
  const [message] = gaps;
  if (message === undefined) return [];
  const element = isFailure ? 'failure' : 'skipped';
  return [
    {
      name: 'the test is complete',
      outcome: { element, message },
      lines: [...gaps, ...acceptCommandLines(accept)],
    },
  ];
}

export function junitOf(cases: readonly TestCase[]): string {
  const count = (element: string): number =>
    cases.filter(({ outcome }) => outcome?.element === element).length;
  const counts = `tests="${cases.length}" failures="${count('failure')}" errors="${count('error')}"`;
  return [
    '<?xml version="1.0" encoding="UTF-8"?>',
    `<testsuites name="drydock sim test" ${counts}>`,
    `  <testsuite name="drydock sim test" ${counts} skipped="${count('skipped')}">`,
    ...cases.map(caseText),
    '  </testsuite>',
    '</testsuites>\n',
  ].join('\n');
}

function caseText({ name, outcome, lines }: TestCase): string {
  const text = escaped(lines.join('\n'));
  const body =
    outcome === undefined
      ? text && `<system-out>${text}</system-out>`
      : `<${outcome.element} message="${escaped(outcome.message)}">${text}</${outcome.element}>`;
  return `    <testcase classname="drydock.sim.test" name="${escaped(name)}">${body}</testcase>`;
}

/** Escapes markup, and replaces the characters that XML 1.0 cannot contain. */
function escaped(text: string): string {
  return text
    .replaceAll(/[^\t\n\r -\ud7ff\ue000-\ufffd\u{10000}-\u{10ffff}]/gu, '\ufffd')
    .replaceAll(/[<>&"]/g, (character) => `&#${character.codePointAt(0)};`);
}
