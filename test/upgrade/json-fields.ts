import { expect } from 'vitest';

/** These maps are keyed by what happened in the run, which depends on the trace. */
const counters = new Set(['steps', 'faults', 'points', 'branches', 'probes']);

/** The changelog lists this as the earlier name of a checker. The release prints it beside the current name. */
const earlierName = '.checkers.snapshots-true';

/** Returns the path and type of every value, with all items of a list under one path. */
function fieldsOf(value, path = '') {
  if (Array.isArray(value)) return [`${path}: list`, ...value.flatMap((item) => fieldsOf(item, `${path}[]`))];
  if (typeof value !== 'object' || value === null) return [`${path}: ${typeof value}`];
  return Object.entries(value).flatMap(([key, item]) =>
    fieldsOf(counters.has(key) && typeof item === 'object' ? true : item, `${path}.${key}`),
  );
}

/** Runs a command with `--json` in both builds, and expects the current output to have every released field. */
export async function expectReleasedFields(workspace, ...args) {
  const readFields = async (build) => fieldsOf(JSON.parse(await workspace.run(build, ...args, '--json')));
  const [current, released] = await Promise.all([readFields('current'), readFields('released')]);
  expect(released.length).toBeGreaterThan(1);
  expect(released.filter((field) => !current.includes(field) && !field.startsWith(earlierName))).toEqual([]);
}
