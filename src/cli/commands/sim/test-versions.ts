/** Reads the tested version of an application, and that of `--from` or `--since`. */

import { relative, resolve } from 'node:path';

import { ApplicationInput } from '../../../../sim/runner/application/application-input.ts';
import { Revision } from '../../../../sim/runner/application/revision.ts';
import { helmTimeoutMillis } from '../../../../sim/manifests/helm.ts';
import { UserError } from '../../../base/user-error.ts';
import type { TestOptions } from './test-options.ts';

type Loaded = ReturnType<typeof loadVersion>;

export function loadVersions(
  input: ApplicationInput,
  oldInput: ApplicationInput,
  options: TestOptions,
  isExport: boolean,
): readonly [current: Loaded, old?: Loaded] {
  if (options.since !== undefined) return loadSince(input.paths, new Revision(options.since), options);
  const current = loadVersion(input, { ...options, upgrade: options.from !== undefined }, isExport);
  return options.from === undefined ? [current] : [current, loadVersion(oldInput, options, isExport)];
}

function loadSince(
  paths: readonly string[],
  revision: Revision,
  options: TestOptions,
): readonly [Loaded, Loaded] {
  const { values, charts, cache = revision.cache } = options;
  // Both versions are rendered alike, so that only the change makes them differ.
  const common = { ...options, upgrade: true, cache: resolve(cache) };
  const load = (names: readonly string[], flags: TestOptions = common): Loaded => {
    const input = new ApplicationInput();
    input.paths.push(...names);
    return loadVersion(input, flags, false);
  };
  const inRevision = (names: readonly string[]) => names.flatMap((name) => revision.pathOf(name) ?? []);
  try {
    revision.extract(paths);
    const current = load(paths.map((path) => relative('.', path) || '.'));
    const oldPaths = inRevision(paths);
    const flags = {
      ...common,
      ...(values && { values: inRevision(values) }),
      ...(charts !== undefined && { charts: revision.pathOf(charts) ?? resolve(charts) }),
    };
    try {
      return [current, revision.read(() => load(oldPaths, flags))];
    } catch (error) {
      if (!(error instanceof UserError)) throw error;
      const notice = `Everything counts as new, because ${options.since} cannot be read: ${error.message}`;
      return [{ ...current, notices: [notice, ...current.notices] }, load([])];
    }
  } finally {
    revision.remove();
  }
}

function loadVersion(input: ApplicationInput, options: TestOptions, isExport: boolean) {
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
