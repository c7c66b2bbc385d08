/** Converts between `--parameter NAME=VALUE` flags and the values of parameters. */

import { appended } from '../../src/base/lists.ts';
import { usageError } from '../../src/host/options.ts';
import type { ParameterValues } from '../scenario/parameters.ts';

/** Returns the values of each name in `--parameter` flags. @throws UserError (exit code 2) */
export function parseAssignments(
  assignments: readonly string[] = [],
): ReadonlyMap<string, readonly string[]> {
  const values = new Map<string, string[]>();
  for (const assignment of assignments) {
    const [, name, value] = /^([^=]+)=\s*(\S.*)$/s.exec(assignment) ?? [];
    if (name === undefined)
      throw usageError(
        `invalid --parameter ${JSON.stringify(assignment)}: expected NAME=VALUE, such as members=5`,
      );
    if (values.get(name)?.includes(value!) === true)
      throw usageError(`--parameter ${assignment} is given twice; remove one`);
    values.set(name, appended(values.get(name), value!));
  }
  return values;
}

/** The inverse of `parseAssignments`, for one value of each name. */
export function assignmentsOf(values: ParameterValues): readonly string[] {
  return Object.entries(values).map(([name, value]) => `${name}=${value}`);
}

/** Returns the one value of each name. @throws UserError (exit code 2) */
export function parametersOf(assignments: readonly string[] | undefined): ParameterValues {
  const entries = Array.from(parseAssignments(assignments), ([name, [value, second]]) => {
    if (second === undefined) return [name, value!] as const;
    throw usageError(
      `--parameter ${name} has several values; give one, or compare them with \`drydock bench sweep\``,
    );
  });
  return Object.fromEntries(entries);
}
