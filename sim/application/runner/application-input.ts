/** Reads the manifests and behaviours of `drydock sim test`. */

import { createReadStream, existsSync, mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { confine, readConfinedInput } from '../../../src/host/files/confined-file.ts';
import { isDirectory } from '../../../src/host/files/manifest-directory.ts';
import { usageError } from '../../../src/host/options.ts';
import { findStaleImages } from '../../cluster/containers/measured-images.ts';
import { testGap, type Untested } from '../findings/coverage.ts';
import { parseBehaviours } from '../../scenario/parse-behaviours.ts';
import type { Behaviour } from '../../cluster/containers/behaviour.ts';
import type { Manifest, Unsimulated } from '../../manifests/manifest.ts';
import { kubeVersionPattern } from '../../manifests/newer-api.ts';
import { ObjectCatalog, type FileReference } from '../../manifests/object-catalog.ts';
import { noticeOf } from '../../manifests/releases.ts';
import { formatErrors } from '../../scenario/parse-scenario.ts';
import { fileReader } from '../../runner/rendering/manifest-files.ts';
import type { ObjectNote } from '../../manifests/notices.ts';
import type { RenderOptions } from '../../manifests/read-files.ts';
import type { ReaderReport } from '../../manifests/reader-report.ts';
import { toolFor } from '../../runner/rendering/render-manifests.ts';
import type { HostOptions } from '../../runner/rendering/repository/workspace.ts';
import { inTemplates } from '../../runner/rendering/chart-sources.ts';
import { recordInput } from '../../../src/host/files/recorded-inputs.ts';

const streamBytesMax = 64 * 1024 ** 2;

/** The manifests on a command line. Pipes can be read only once, so they are copied to temporary files. */
export class ApplicationInput {
  /** The paths from which the manifests can be read again. */
  readonly paths: string[] = [];
  /** The name in messages of each copy. */
  readonly #copies = new Map<string, string>();
  #directory: string | undefined;

  get hasCopies(): boolean {
    return this.#directory !== undefined;
  }

  /** `path` is `-` for standard input. @throws UserError (exit code 2) */
  async add(path: string): Promise<void> {
    if (path !== '-') confine(path);
    recordInput(path === '-' ? '/dev/stdin' : path);
    if (path !== '-' && !existsSync(path))
      throw usageError(
        `cannot read ${path}: it does not exist; name a file or directory of manifests, or - for standard input`,
      );
    if (
      path !== '-' &&
      (statSync(path).isDirectory() || statSync(path).isFile()) &&
      !path.startsWith('/dev/')
    ) {
      this.paths.push(path);
      return;
    }
    if (path === '-' && process.stdin.isTTY)
      throw usageError(
        'standard input is a terminal; pipe manifests into it, as in `helm template . | drydock sim test -`',
      );
    const name = path === '-' ? '<stdin>' : path;
    const bytes = await readAll(path === '-' ? process.stdin : createReadStream(path), name);
    // Only the user can read this directory, because manifests may contain Secrets.
    this.#directory ??= mkdtempSync(join(tmpdir(), 'drydock-test-'));
    const copy = join(this.#directory, `input-${this.#copies.size + 1}.yaml`);
    writeFileSync(copy, bytes);
    this.#copies.set(copy, name);
    this.paths.push(copy);
  }

  /** Parses and validates the manifests. @throws UserError (exit code 2) with the file and line */
  load(
    {
      namespace,
      values,
      set,
      release,
      upgrade,
      charts,
      kubeVersion,
      pullCharts,
      cache,
      reportsRejected,
      since,
    }: RenderOptions & HostOptions,
    options?: ConstructorParameters<typeof ObjectCatalog>[1],
  ): {
    readonly references: readonly FileReference[];
    readonly catalog: ObjectCatalog;
    readonly notices: readonly string[];
    readonly notes: readonly ObjectNote[];
    readonly unsimulated: readonly Unsimulated[];
    readonly report: ReaderReport;
  } {
    if (pullCharts === true && charts === undefined)
      throw usageError('--pull-charts needs a directory for the charts; add --charts DIR');
    if (charts !== undefined && !isDirectory(charts) && (pullCharts !== true || existsSync(charts)))
      throw usageError(
        `invalid --charts ${JSON.stringify(charts)}: expected an existing directory of charts, or a new one with --pull-charts`,
      );
    if (kubeVersion !== undefined && !new RegExp(kubeVersionPattern).test(kubeVersion))
      throw usageError(`invalid --kube-version ${JSON.stringify(kubeVersion)}: expected 1.MINOR[.PATCH]`);
    const chart = {
      ...(values && { values }),
      ...(set && { set }),
      ...(release !== undefined && { release }),
      ...(upgrade === true && { upgrade }),
    };
    const references = this.paths.map((file) => ({
      file,
      ...(namespace !== undefined && { namespace }),
      ...(charts !== undefined && { charts }),
      ...(kubeVersion !== undefined && { kubeVersion }),
      ...(toolFor(file) === 'helm' && chart),
    }));
    const catalog = new ObjectCatalog(
      {
        readFile: fileReader(process.cwd(), {
          sharesRenderings: true,
          pullCharts,
          cache,
          reportsRejected,
          since,
        }),
        directory: '',
        reportsMalformed: since !== undefined,
      },
      options,
    );
    const added = catalog.add(references.map((item) => ({ item, locate: () => '' })));
    const named = (text: string): string => this.#withNames(text);
    if (!added.ok) throw usageError(formatErrors(added.error.map(({ text }) => named(text))));
    const gaps = new Set(catalog.unsimulated.map(noticeOf));
    const { report } = catalog;
    const located = <T extends { readonly location: string }>(one: T): T => ({
      ...one,
      location: named(one.location),
    });
    return {
      references,
      catalog,
      notices: catalog.notices.filter((notice) => !gaps.has(notice)).map(named),
      unsimulated: catalog.unsimulated.map(located),
      notes: catalog.notes.map(located),
      report: {
        ...report,
        findings: report.findings.map(located),
        references: report.references.map((one) => ({ ...one, from: located(one.from) })),
      },
    };
  }

  /** Returns manifests whose locations name a chart's template, or a pipe instead of its copy. */
  withNamedFiles(manifests: readonly Manifest[]): readonly Manifest[] {
    return this.paths
      .filter((path) => toolFor(path) === undefined && statSync(path).isFile())
      .reduce((all, path) => inTemplates(all, path, this.#copies.has(path)), manifests)
      .map((manifest) => this.#withNamedFile(manifest));
  }

  #withNamedFile(manifest: Manifest): Manifest {
    const { location, locate } = manifest;
    return {
      ...manifest,
      location: this.#withNames(location),
      locate: (path) => this.#withNames(locate?.(path) ?? location),
    };
  }

  /** Replaces the paths of the temporary copies in a message or a location. */
  #withNames(text: string): string {
    return [...this.#copies].reduce((result, [copy, name]) => result.replaceAll(copy, name), text);
  }

  removeCopies(): void {
    if (this.#directory !== undefined) rmSync(this.#directory, { recursive: true, force: true });
  }
}

async function readAll(stream: AsyncIterable<Buffer>, name: string): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of stream) {
    bytes += chunk.length;
    if (bytes > streamBytesMax)
      throw usageError(`cannot read ${name}: it is larger than ${streamBytesMax / 1024 ** 2} MiB`);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}

/** Reads the file of `--behaviours`. @throws UserError (exit code 2) with the file and line */
export function loadBehaviours(file: string, catalog: ObjectCatalog): readonly Behaviour[] {
  const text = readConfinedInput(file);
  if (text === undefined)
    throw usageError(`invalid --behaviours ${JSON.stringify(file)}: the file does not exist`);
  const parsed = parseBehaviours(text, file, catalog);
  if (!parsed.ok) throw usageError(formatErrors(parsed.error));
  return parsed.value;
}

/** Returns a gap for each image that the measured entries of `--behaviours` may not describe. @throws UserError */
export function checkMeasured(
  path: string | undefined,
  behaviours: readonly Behaviour[],
  catalog: ObjectCatalog,
): { readonly gaps: readonly Untested[]; readonly notices: readonly string[] } {
  if (path === undefined) return { gaps: [], notices: [] };
  try {
    const evidence = { readFile: fileReader(process.cwd()), path, archives: [] };
    const { stale, notices } = findStaleImages(behaviours, catalog.versions, evidence);
    return {
      gaps: stale.map(({ image, ...parts }) =>
        testGap('object', { id: `untested/measured/${image}`, location: path, ...parts }),
      ),
      notices: notices.map((notice) => `${path}: ${notice}`),
    };
  } catch (error) {
    throw usageError(`invalid --behaviours ${JSON.stringify(path)}: ${(error as Error).message}`);
  }
}
