import { createColors } from 'picocolors';

/** Enables colors only if `stream` is a terminal and NO_COLOR (no-color.org) is not set. */
function colorsFor(stream: NodeJS.WriteStream): ReturnType<typeof createColors> {
  return createColors(stream.isTTY === true && (process.env['NO_COLOR'] ?? '') === '');
}

export const stdoutColors = colorsFor(process.stdout);
export const stderrColors = colorsFor(process.stderr);
