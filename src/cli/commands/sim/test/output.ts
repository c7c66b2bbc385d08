import { statSync } from 'node:fs';

import { patchHeader } from '../../../../../sim/application/remedies/patch-files.ts';
import { withoutCredentials } from '../../../../../sim/runner/output-guard.ts';
import { confine } from '../../../../host/files/confined-file.ts';
import { readTextIfExists } from '../../../../host/files/config-file.ts';
import { writeOutput, type Output } from '../../../../host/files/output-path.ts';
import { isFile } from '../../../../host/files/is-file.ts';

/** How the file of each flag begins. A test of a directory reads such files too, but they do not affect it. */
const beginnings: Readonly<Record<string, string>> = {
  '--junit': '<?xml version="1.0" encoding="UTF-8"?>\n<testsuites name="drydock sim test"',
  '--markdown': '## drydock sim test: ',
  '--sarif': '{\n  "$schema": "https://json.schemastore.org/sarif-',
  '--save': '# Run this scenario with --seed ',
  '--patch': patchHeader,
};

/** Describes a file that `drydock sim test` writes. @throws UserError if the path has a link of the repository */
export function testOutput(flag: string, file: string): Output & { readonly path: string } {
  const path = confine(file, 'write');
  // The caller of a --write-* flag validates the earlier content, and keeps it.
  const beginning = beginnings[flag] ?? '';
  const isEarlierResult = hasContent(file) && (readTextIfExists(file)?.startsWith(beginning) ?? false);
  // `confine` has checked the path with `..` removed, which after a link is another file.
  return {
    flag,
    path: file.split(/[/\\]/).includes('..') ? path : file,
    createsDirectory: true,
    isEarlierResult,
  };
}

/** @throws UserError */
export function writeTestOutput(flag: string, file: string, text: string): void {
  const shown = withoutCredentials(text);
  writeOutput(testOutput(flag, file), shown);
  if (flag === '--patch' && shown !== text)
    process.stderr.write(
      `${file} has placeholders instead of credentials; fill them in before you apply it, or use --include-secrets.\n`,
    );
}

export function hasContent(file: string): boolean {
  return isFile(file) && statSync(file).size > 0;
}
