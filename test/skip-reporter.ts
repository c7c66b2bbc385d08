/**
 * A vitest reporter that ends a run with the skipped tests and how to enable them. With DRYDOCK_STRICT_TESTS=1,
 * which .ci/run sets, a skipped test fails the run unless strict-mode.ts exempts all its unmet requirements.
 */
import type { Reporter, TestModule, Vitest } from 'vitest/node';

import { isRoot, requirements, unmetRequirementsOf, type Requirement } from './requirements.ts';
import { strictModeExemptions } from './strict-mode.ts';
import { isThorough } from './thorough.ts';

interface SkippedTest {
  readonly file: string;
  readonly name: string;
  /** Empty if the test was skipped by something other than `requires`. */
  readonly unmet: readonly Requirement[];
}

const listedItemsMax = 5;
const isStrict = process.env['DRYDOCK_STRICT_TESTS'] === '1';
const exemptions = isStrict ? strictModeExemptions(isRoot, isThorough) : {};
// A workflow names the requirements that its machines must meet.
for (const name of process.env['DRYDOCK_REQUIRE']?.match(/[\w-]+/g) ?? []) {
  if (!Object.hasOwn(requirements, name))
    throw new Error(`DRYDOCK_REQUIRE names the unknown requirement ${name}`);
  delete exemptions[name as Requirement];
}

export function isForbidden({ unmet }: SkippedTest): boolean {
  return isStrict && (unmet.length === 0 || !unmet.every((name) => name in exemptions));
}

export class SkipReporter implements Reporter {
  #vitest!: Vitest;

  onInit(vitest: Vitest): void {
    this.#vitest = vitest;
  }

  onTestRunEnd(modules: readonly TestModule[]): void {
    // `vitest -t` skips every test that does not match, which is not worth listing.
    const isFiltered = !isStrict && this.#vitest.config.testNamePattern !== undefined;
    const skipped = modules.flatMap(findSkipped).filter(({ unmet }) => !isFiltered || unmet.length > 0);
    if (isFiltered && skipped.length === 0) return;
    const lines = skipped.length === 0 ? ['No tests were skipped.'] : summarize(skipped);
    const rejected = skipped.filter(isForbidden);
    if (rejected.length > 0) {
      lines.push('', `FAIL: strict mode does not allow skipping ${countTests(rejected)}:`);
      lines.push(...abbreviate(rejected.map(({ file, name }) => `${file} > ${name}`)));
      process.exitCode = 1;
    }
    this.#vitest.logger.log(lines.join('\n'));
  }
}

export function findSkipped({ children, relativeModuleId: file }: TestModule): SkippedTest[] {
  // A skipped suite may define no tests at all, and then stands in for them.
  const emptySuites = [...children.allSuites()].filter(
    (suite) => suite.children.size === 0 && suite.state() === 'skipped',
  );
  return [...children.allTests('skipped'), ...emptySuites].map((test) => ({
    file,
    name: test.fullName,
    unmet: unmetRequirementsOf(test.meta()),
  }));
}

function summarize(skipped: readonly SkippedTest[]): string[] {
  const lines = [`Skipped ${countTests(skipped)}.`];
  for (const name of new Set(skipped.flatMap(({ unmet }) => unmet).toSorted())) {
    const tests = skipped.filter(({ unmet }) => unmet.includes(name));
    const { description, remedy } = requirements[name];
    lines.push('', `Requires ${description} (${countTests(tests)}). To enable: ${remedy}.`);
    if (name in exemptions) lines.push(`Allowed in strict mode: ${exemptions[name]}.`);
    lines.push(...abbreviate([...new Set(tests.map(({ file }) => file))].toSorted()));
  }
  const undeclared = skipped.filter(({ unmet }) => unmet.length === 0);
  if (undeclared.length > 0) {
    lines.push(
      '',
      `No declared requirement (${countTests(undeclared)}). Fix the earlier failure, or use test/requirements.ts.`,
    );
    lines.push(...abbreviate(undeclared.map(({ file, name }) => `${file} > ${name}`)));
  }
  return lines;
}

function countTests({ length }: readonly SkippedTest[]): string {
  return length === 1 ? '1 test' : `${length} tests`;
}

function abbreviate(items: readonly string[]): string[] {
  const listed = items.slice(0, listedItemsMax);
  if (items.length > listed.length) listed.push(`and ${items.length - listed.length} more`);
  return listed.map((item) => `  ${item}`);
}
