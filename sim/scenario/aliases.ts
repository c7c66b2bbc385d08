/** Released names that have been replaced. Scenarios accept them and JSON keeps them, but text omits them. */

import { checkerTable } from '../checks/rules/checker-table.ts';
import { withRequirement } from '../checks/rules/rule.ts';
import type { SimulationReport } from './report.ts';

/** The current name of each alias, by the field of a report in which it occurs. */
export const aliases = {
  steps: new Map([
    ['mend', 'clear-faults'],
    ['rare', 'rare-paths'],
    ['atlas', 'fault-limits'],
  ]),
  checkers: new Map([
    ['snapshots-true', 'snapshots-match'],
    ['quota-kept', 'quota-enforced'],
    ['claims-kept', 'claims-stay-bound'],
  ]),
  faults: new Map([
    ['spared', 'skipped-by-limits'],
    ['died-of-harm', 'exit-on-disk-damage'],
  ]),
} as const;

type Field = keyof typeof aliases;

export function currentName(field: Field, name: string): string {
  return aliases[field].get(name) ?? name;
}

export function aliasesOf(field: Field, name: string): readonly string[] {
  return [...aliases[field].keys()].filter((alias) => currentName(field, alias) === name);
}

/** Repeats each entry under its alias. A violation has only one name, so it keeps the released one, and gains its sentence. */
export function withAliases<R extends Pick<SimulationReport, Field | 'violations'>>(report: R): R {
  const repeat = (field: Field) =>
    Object.fromEntries(
      Object.entries(report[field]).flatMap(([name, value]) =>
        [name, ...aliasesOf(field, name)].map((key) => [key, value]),
      ),
    );
  const violations = report.violations.map((one) => ({
    // A user's assertion may have the name of an internal rule.
    ...(one.checker in checkerTable ? withRequirement(one) : one),
    checker: aliasesOf('checkers', one.checker)[0] ?? one.checker,
  }));
  return {
    ...report,
    violations,
    steps: repeat('steps'),
    checkers: repeat('checkers'),
    faults: repeat('faults'),
  };
}

export function withoutAliases<T>(field: Field, entries: Readonly<Record<string, T>>): Record<string, T> {
  return Object.fromEntries(Object.entries(entries).filter(([name]) => !aliases[field].has(name)));
}
