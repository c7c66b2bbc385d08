/** Checks the OCI runtime that an agent uses for known container escapes. */

import { describeEscapes, findEscapes } from '../../kubelet/runtime/oci/oci-versions.ts';
import type { Finding } from '../admin/finding.ts';

/**
 * Checks the runtime that the description of an isolation level names, if any. The description is the input because
 * a Node has only that.
 */
export function checkOciRuntime(description: string): Finding | undefined {
  const [, program, name = '', version = ''] =
    /^containers run through ((\S+) (\S*).*) and have /.exec(description) ?? [];
  if (program === undefined) return undefined;
  const what = 'OCI runtime';
  const escapes = findEscapes(name, version);
  if (escapes.length === 0)
    return { what, verdict: 'good', found: `${program} has no container escape that this release knows of` };
  return {
    what,
    verdict: 'lacking',
    found: `${program} has ${describeEscapes(escapes)}`,
    remedy: `before you run untrusted pods, install a fixed ${name} in /usr/local/sbin, and restart the agent`,
  };
}
