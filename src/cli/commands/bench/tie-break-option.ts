import { tieBreaks, type TieBreak } from '../../../scheduler/framework.ts';
import { UserError } from '../../../base/user-error.ts';

const rules = tieBreaks.join(', ');

/** The arguments of `command.option`. */
export const tieBreakOption = [
  '--tie-break <rule>',
  `how to choose among nodes with equal scores: ${rules} (default: the policy's rule)`,
] as const;

/** Returns undefined if the flag is absent. @throws UserError (exit code 2) for an unknown rule */
export function parseTieBreak(rule: string | undefined): TieBreak | undefined {
  const tieBreak = tieBreaks.find((each) => each === rule);
  if (rule === undefined || tieBreak !== undefined) return tieBreak;
  throw new UserError(`invalid --tie-break ${JSON.stringify(rule)}: expected one of ${rules}`, {
    exitCode: 2,
  });
}
