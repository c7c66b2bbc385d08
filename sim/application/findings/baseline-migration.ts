/** Converts the IDs in the baselines of earlier releases. */

import { withoutVersion } from '../../manifests/reader-report.ts';

/** The causes that have been split off from another one, by that one's name. */
const splitCauses: ReadonlyMap<string, string> = new Map([
  ['missing-reference', 'security-context'],
  ['job-never-ends', 'job-blocks-schedule'],
]);

/** In 0.4.0, the gap of a remote resource had its whole URL. */
export function migrateId(id: string): string {
  return id.startsWith('untested/Resource/') ? withoutVersion(id) : id;
}

/** Returns the other finding that an ID may name. The file cannot be converted, because both causes still exist. */
export function splitIdOf(id: string): string {
  return id.replace(/^[^/]+/, (cause) => splitCauses.get(cause) ?? cause);
}
