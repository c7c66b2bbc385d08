/**
 * Reads the commands in the manual. Words after `sh` in a code fence tell the tests how to run the block:
 *
 * - `exit=N`: the block must fail with that exit code.
 * - `hosts=h1,h2`: the block runs on those test hosts.
 *
 * The HTML comments `<!-- power-off HOST -->`, `<!-- power-on HOST -->`, `<!-- empty HOST -->` and
 * `<!-- copy-backup HOST -->` mark steps that the reader performs by hand.
 *
 * A `console` block takes the same words. It has one command after `$`, and then its output, with `...` for omissions.
 * With the word `real`, it runs in a copy of examples/real, after the block that builds its image.
 */
import { readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';

export const root = resolve(import.meta.dirname, '../..');

export const readPage = (page) => readFileSync(join(root, page), 'utf8');

const optionsOf = (words) => Object.fromEntries(words.split(' ').map((word) => word.split('=')));

export function readSteps(page) {
  const matches = readPage(page).matchAll(
    /^```sh\b(.*)\n([\s\S]*?)^```$|^<!-- (power-off|power-on|empty|copy-backup) (\w+) -->$/gm,
  );
  return [...matches].map(([, words = '', script, action, host]) => {
    const options = optionsOf(words);
    return {
      script,
      manual: action && { action, host },
      exitCode: Number(options.exit ?? 0),
      hosts: options.hosts?.split(','),
    };
  });
}

/** Returns the steps of the `console` blocks, each with the output that the page shows. */
export function readTranscripts(page) {
  const matches = readPage(page).matchAll(/^```console\b(.*)\n\$ ((?:.*\\\n)*.*\n)([\s\S]*?)^```$/gm);
  return [...matches].map(([, words, script, shown]) => {
    const options = optionsOf(words);
    const exitCode = Number(options.exit ?? 0);
    return { script, shown, exitCode, hosts: options.hosts?.split(','), isReal: 'real' in options };
  });
}

/** Returns the name and text of each code block whose first line is a comment with a file name. */
export function readFiles(page) {
  const matches = readPage(page).matchAll(/^```\w+\n((?:#|\/\/) ([\w-]+\.\w+)\n[\s\S]*?)^```$/gm);
  return [...matches].map(([, text, name]) => ({ name, text }));
}

/** Joins steps into one bash script that traces its commands and stops at the first unexpected exit code. */
export function joinSteps(steps) {
  const blocks = steps.map(({ script, exitCode }) =>
    exitCode === 0 ? script : `code=0\n{ ${script}} || code=$?\n[ $code = ${exitCode} ]\n`,
  );
  return `set -ex -o pipefail\n${blocks.join('')}`;
}
