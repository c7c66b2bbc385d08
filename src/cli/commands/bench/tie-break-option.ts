import { tieBreaks, type TieBreak } from '../../../scheduler/framework.ts';
import { UserError } from '../../../base/user-error.ts';

const rules = tieBreaks.join(', ');

/** For `command.option`. */
export const tieBreakOption = [
  '--tie-break <rule>',
  `of nodes that are equally good: ${rules}; else as the policy says`,
] as const;

/** undefined when nobody says. @throws UserError, exit code 2, for a rule that there is not */
export function tieBreakNamed(rule: string | undefined): TieBreak | undefined {
  const tieBreak = tieBreaks.find((each) => each === rule);
  if (rule === undefined || tieBreak !== undefined) return tieBreak;
  throw new UserError(`--tie-break ${rule}: choose from ${rules}`, { exitCode: 2 });
}
