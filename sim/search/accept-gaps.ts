/** The text with which the reports of `drydock sim test` show the command that accepts their gaps. */

export const acceptText = 'Not everything was tested. Close the gaps, or accept them with this command:';

export function acceptCommandLines(command: string | undefined): readonly string[] {
  return command === undefined ? [] : [acceptText, `  ${command}`];
}
