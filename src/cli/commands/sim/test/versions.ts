/** Reads the tested version of an application, and that of `--from` or `--since`. */

import { relative, resolve } from 'node:path';

import { parseBaseline } from '../../../../../sim/application/findings/baseline.ts';
import type { History } from '../../../../../sim/application/change/inventory.ts';
import { filesOfPart } from '../../../../../sim/application/runner/part-files.ts';
import { ApplicationInput } from '../../../../../sim/application/runner/application-input.ts';
import { Revision } from '../../../../../sim/application/runner/revision.ts';
import { helmTimeoutMillis } from '../../../../../sim/manifests/helm.ts';
import { UserError } from '../../../../base/user-error.ts';
import { readConfinedInput } from '../../../../host/files/confined-file.ts';
import type { TestOptions } from './options.ts';

type Flags = TestOptions & { readonly reportsRejected?: boolean };
type Loaded = ReturnType<typeof loadVersion>;

export function loadVersions(
  input: ApplicationInput,
  oldInput: ApplicationInput,
  options: TestOptions,
  isExport: boolean,
): readonly [current: Loaded, old?: Loaded, history?: History] {
  if (options.since !== undefined) return loadSince(input.paths, new Revision(options.since), options);
  const current = loadVersion(
    input,
    { ...options, upgrade: options.from !== undefined, reportsRejected: !isExport },
    isExport,
  );
  return options.from === undefined ? [current] : [current, loadVersion(oldInput, options, isExport)];
}

function loadSince(
  paths: readonly string[],
  revision: Revision,
  options: TestOptions,
): readonly [Loaded, Loaded, History] {
  const { values, charts, cache = revision.cache } = options;
  // Both versions are rendered alike, so that only the change makes them differ.
  const common = { ...options, upgrade: true, cache: resolve(cache) };
  const load = (names: readonly string[], flags: Flags = common): Loaded => {
    const input = new ApplicationInput();
    input.paths.push(...names);
    return loadVersion(input, flags, false);
  };
  const inRevision = (names: readonly string[]) => names.flatMap((name) => revision.pathOf(name) ?? []);
  try {
    revision.extract(paths);
    let current = load(
      paths.map((path) => relative('.', path) || '.'),
      { ...common, reportsRejected: true },
    );
    const oldPaths = inRevision(paths);
    const flags = {
      ...common,
      ...(values && { values: inRevision(values) }),
      ...(charts !== undefined && { charts: revision.pathOf(charts) ?? resolve(charts) }),
    };
    let old: Loaded;
    try {
      old = revision.read(() => load(oldPaths, flags));
    } catch (error) {
      if (!(error instanceof UserError)) throw error;
      const notice = `Everything counts as new, because ${options.since} cannot be read: ${error.message}`;
      [current, old] = [{ ...current, notices: [notice, ...current.notices] }, load([])];
    }
    const [baseline] = inRevision(
      [options.baseline ?? options.writeBaseline ?? []].flat().filter((one) => revision.has(one)),
    );
    const accepted = parseBaseline((baseline && revision.read(() => readConfinedInput(baseline))) ?? '');
    revision.requireComplete();
    const changedFiles = changedFilesOf(current, revision, options);
    return [current, old, { changedFiles, accepted: accepted.ok ? accepted.value : [] }];
  } finally {
    revision.remove();
  }
}

function changedFilesOf(
  { unsimulated, report }: Loaded,
  revision: Revision,
  options: TestOptions,
): History['changedFiles'] {
  const { values = [], baseline, writeBaseline, markdown, junit, sarif } = options;
  const outputs = [baseline, writeBaseline, markdown, junit, sarif].flatMap((one) =>
    one === undefined ? [] : relative('.', one),
  );
  return new Map(
    unsimulated.map((part) => {
      const read = () =>
        filesOfPart(
          part,
          report,
          values.map((one) => relative('.', one)),
          outputs,
        );
      const [now, before] = [read(), revision.read(read)];
      const names = [...new Set([...now.keys(), ...before.keys()])].filter(
        (one) => now.get(one) !== before.get(one),
      );
      return [part, new Map(names.map((name) => [name, now.get(name)]))];
    }),
  );
}

function loadVersion(input: ApplicationInput, options: Flags, isExport: boolean) {
  const loaded = input.load(options, {
    hasStandIns: true,
    reportsInvalid: !isExport,
    hasDriver: true,
    hookTimeoutMillis: helmTimeoutMillis,
  });
  const all = input.withNamedFiles(loaded.catalog.versions);
  // An exported scenario outlives the copy of a pipe. An object with two Helm hooks has two manifests.
  const isInline = isExport && input.hasCopies;
  return {
    ...loaded,
    manifests: all,
    sources: loaded.catalog.sources,
    unapplied: [...loaded.catalog.foreign, ...loaded.catalog.experiments],
    objects: isInline ? [...new Set(all.map(({ object }) => object))] : loaded.references,
  };
}
