/** The files that `drydock sim test` writes for an application. Each function throws a UserError with exit code 2. */

import { basename, extname, isAbsolute, relative, sep } from 'node:path';
import { pathToFileURL } from 'node:url';

import { baselineText } from '../../../../../sim/application/findings/baseline.ts';
import { junitText } from '../../../../../sim/application/junit.ts';
import type { Change } from '../../../../../sim/application/remedies/draft.ts';
import { patchFiles } from '../../../../../sim/application/remedies/patch-files.ts';
import { renderMarkdown } from '../../../../../sim/application/runner/application-markdown.ts';
import { sarifText } from '../../../../../sim/application/sarif.ts';
import type { TestReport } from '../../../../../sim/application/test-report.ts';
import { printable } from '../../../../base/printable.ts';
import { isWithin, readConfinedInput, realPathOf } from '../../../../host/files/confined-file.ts';
import { isFile } from '../../../../host/files/is-file.ts';
import { usageError } from '../../../../host/options.ts';
import { previousBaseline } from './baseline.ts';
import type { TestOptions } from './options.ts';
import { hasContent, testOutput, writeTestOutput } from './output.ts';
import { checkOutputs } from '../../../../host/files/output-path.ts';
import { recordInput } from '../../../../host/files/recorded-inputs.ts';

/** Rejects, before the runs, a path that cannot be written or that would replace a file of the user. */
export function checkTestOutputs(paths: readonly string[], options: TestOptions): void {
  const { junit, sarif, patch, writeBaseline } = options;
  const { sarifSource } = options;
  if (sarifSource !== undefined && sarif === undefined) throw usageError('--sarif-source requires --sarif');
  if (sarifSource !== undefined && !isStoredFile(sarifSource))
    throw usageError(`invalid --sarif-source ${JSON.stringify(sarifSource)}: expected an existing file`);
  const patchPaths = patch === undefined ? [] : [patch, resourcesPathOf(patch)];
  const outputs = [
    ['--write-baseline', writeBaseline],
    ['--write-behaviours', options.writeBehaviours],
    ['--junit', junit],
    ['--markdown', options.markdown],
    ['--sarif', sarif],
    ...patchPaths.map((file) => ['--patch', file]),
  ].filter((output): output is [string, string] => output[1] !== undefined);
  if (sarifSource !== undefined) recordInput(sarifSource);
  checkOutputs(...outputs.map(([flag, file]) => testOutput(flag, file)));
  // A kustomization under test may use the patches of an earlier test, which the new ones would not repeat.
  const usersPatch = patchPaths.find(
    (file) =>
      hasContent(file) &&
      (!testOutput('--patch', file).isEarlierResult ||
        paths.some((one) => isWithin(realPathOf(one), realPathOf(file)))),
  );
  if (usersPatch !== undefined)
    throw usageError(`invalid --patch: it would overwrite ${usersPatch}; choose another path`);
  if (writeBaseline !== undefined) previousBaseline('--write-baseline', writeBaseline);
}

/** An existing file may have the user's corrections, so it is never replaced. */
export function writeBehaviours(file: string, text: string): void {
  if (hasContent(file) && readConfinedInput(file) !== text)
    throw usageError(
      `invalid --write-behaviours: it would overwrite ${file}; move it away, or choose another path`,
    );
  writeTestOutput('--write-behaviours', file, text);
}

/** `anyObject` is one of the user's objects. */
export function writeOutputs(
  report: TestReport,
  changes: readonly Change[],
  anyObject: object,
  options: TestOptions,
  digestOf?: (id: string) => string,
): void {
  const { junit, sarif, patch, writeBaseline } = options;
  if (options.markdown !== undefined) writeTestOutput('--markdown', options.markdown, renderMarkdown(report));
  if (junit !== undefined) writeTestOutput('--junit', junit, junitText(report));
  if (sarif !== undefined) writeSarif(sarif, report, options.sarifSource);
  if (writeBaseline !== undefined)
    writeTestOutput(
      '--write-baseline',
      writeBaseline,
      baselineText(
        report.findings,
        previousBaseline('--write-baseline', writeBaseline),
        report.untested,
        digestOf,
      ),
    );
  if (patch === undefined) return;
  const resources = resourcesPathOf(patch);
  const findings = [...report.findings, ...(report.verification?.followUps ?? [])];
  const texts = patchFiles(
    changes,
    { patches: basename(patch), resources: basename(resources) },
    anyObject,
    findings,
  );
  writeTestOutput('--patch', patch, texts.patches);
  writeTestOutput('--patch', resources, texts.resources);
  process.stderr.write(
    changes.length === 0
      ? `No remedy was verified, so ${patch} changes nothing.\n`
      : `Wrote the patches to ${patch} and new objects to ${resources}. Their first lines show how to apply them, and under which conditions.\n`,
  );
}

/** Code scanning shows a result only at a file of the repository, so `source` stands for piped manifests. */
function writeSarif(path: string, report: TestReport, source: string | undefined): void {
  const unplaced = new Set<string>();
  const text = sarifText(report, (file, line) => {
    if (isStoredFile(file)) return { uri: uriOf(file), line };
    if (source !== undefined) return { uri: uriOf(source), line: 1 };
    unplaced.add(file);
    return { uri: file === '<stdin>' ? 'stdin' : uriOf(file), line };
  });
  writeTestOutput('--sarif', path, text);
  if (unplaced.size > 0)
    process.stderr.write(
      `The SARIF results for ${printable([...unplaced].join(', '))} point to no file; name one with --sarif-source.\n`,
    );
}

function isStoredFile(file: string): boolean {
  return !/^\/dev\/(?:stdin$|fd\/)/.test(file) && isFile(file);
}

function resourcesPathOf(patch: string): string {
  return `${patch.slice(0, patch.length - extname(patch).length)}.resources.yaml`;
}

/** Code scanning resolves a relative URI against the checkout, which is usually the working directory. */
function uriOf(file: string): string {
  const path = relative('.', file);
  const steps = path.split(sep);
  return steps[0] === '..' || isAbsolute(path)
    ? pathToFileURL(file).href
    : steps.map(encodeURIComponent).join('/');
}
