/** Removes what programs have printed from the recording of a real run, because it can have any credential. */

import type { Recording } from '../scenario/recording/recording.ts';

/** The start of a quotation from a command, a probe, a hook or a termination message. It may reach to the end. */
const quotation =
  /(exited with (?:code )?-?\d+|probe (?:failed|warning)|`timeout` of [^:]+|failed \([^)]*\))(?:: | \(\w+: ).*/s;
const notice =
  'The logs, events and output of programs are omitted, because they can have credentials; --include-secrets keeps them.';

export function withoutOutput({ scenario, outputs = [], ...rest }: Recording): Recording {
  const cut = JSON.parse(JSON.stringify(rest), (_key, value: unknown) =>
    typeof value === 'string' ? value.replace(quotation, '$1 [output omitted]') : value,
  ) as typeof rest;
  return {
    ...cut,
    scenario,
    report: { ...cut.report, notices: [...cut.report.notices, notice] },
    outputs: outputs.map((one) => ({ ...one, omitted: one.omitted + one.lines.length, lines: [] })),
  };
}
