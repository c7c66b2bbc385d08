import { parseLocatedManifests } from '../../src/api/manifests/manifest.ts';
import { err, ok, type Result } from '../../src/base/result.ts';
import { newestVersions } from './dumps/items.ts';
import type { Unsimulated } from './manifest.ts';
import { repeatedKey, type Notices } from './notices.ts';
import { dropUnknownFields, parseDump, valuesIn } from './read-dump.ts';
import { hasKind, isTemplate, whyUnreadable } from './reader-report.ts';
import { renderedObjects, type Rendering, type SourceObject } from './rendering.ts';
import { UserError } from '../../src/base/user-error.ts';
import type { ClusterDump } from './dumps/cluster-dump.ts';
import { readDumpFiles, type DumpFile } from './dumps/dump-files.ts';

export interface RenderOptions {
  /** Applies to the objects that have no namespace, like `kubectl -n`. */
  readonly namespace?: string;
  /** A chart's values files, `--set` assignments and release name. */
  readonly values?: readonly string[];
  readonly set?: readonly string[];
  readonly release?: string;
  /** Renders a chart as `helm upgrade` does. */
  readonly upgrade?: boolean;
  /** The directory that has the remote charts. */
  readonly charts?: string;
  /** The version of the user's cluster, such as `1.37`. Charts see it, and newer fields are invalid. */
  readonly kubeVersion?: string;
  /** Follows the objects of Flux and Argo CD, and reports what cannot be rendered instead of throwing. */
  readonly follows?: boolean;
  /** Returns, instead of the path's content, a JSON list of those images that are on the machine, each with its digest. */
  readonly digests?: DigestQuery;
}

export interface DigestQuery {
  readonly images: readonly string[];
  /** They come before the store of local clusters. `name` selects or renames one image. */
  readonly archives: readonly { readonly path: string; readonly name?: string }[];
}

/** Returns a key that is equal for two reads with the same result. */
export function readKeyOf(
  path: string,
  { namespace, values, set, release, upgrade, charts, follows, kubeVersion, digests }: RenderOptions = {},
): string {
  return JSON.stringify([
    path,
    namespace,
    values,
    set,
    release,
    upgrade,
    charts,
    follows,
    kubeVersion,
    ...(digests ? [digests] : []),
  ]);
}

/**
 * Reads a path that is relative to the scenario. For a file it returns the text. For a directory it returns
 * the manifest files below it, sorted and relative to that directory. It renders a chart or a kustomization.
 *
 * @throws an Error with the cause and a remedy
 */
export type ReadFile = (path: string, options?: RenderOptions) => string | readonly string[] | Rendering;

/** Where a scenario's manifests come from. */
export interface ManifestFiles {
  readonly readFile: ReadFile;
  /** The prefix of relative paths in messages: the scenario's directory with a trailing slash, or ''. */
  readonly directory: string;
  /** Reports a malformed manifest instead of failing, even if there is no other. */
  readonly reportsMalformed?: boolean;
}

/** Parses a file, or all files of a directory. `location` is where the scenario names the path. */
export function readFiles(
  { file: path, ...options }: RenderOptions & { readonly file: string },
  location: string,
  { readFile, directory, reportsMalformed = false }: ManifestFiles,
  notices: Notices,
  onUnsimulated: (part: Unsimulated) => void,
): Result<readonly SourceObject[], string> {
  const shown = (file: string): string => (file.startsWith('/') ? file : `${directory}${file}`);
  const at = location === '' ? '' : `${location}: `;
  const contents = readContents(path, options, readFile);
  if (!contents.ok) return err(`${at}${contents.error}`);
  const objects: SourceObject[] = [];
  let hasGaps = false;
  let firstError: string | undefined;
  for (const [file, content] of contents.value) {
    if (typeof content === 'string') {
      const parsed = parseLocatedManifests(content, shown(file), (where) => notices.add(repeatedKey(where)));
      const found = parsed.ok ? parsed.value : parseDump(content, shown(file));
      objects.push(...(found ?? []));
      if (parsed.ok || found !== undefined) continue;
      const [name, unreadable] = [shown(file).replace(/^\.\//, ''), whyUnreadable(content)];
      const reason = unreadable ?? `${parsed.error}${remedyFor(file, content)}`;
      firstError ??= unreadable === undefined ? reason : `${name}: ${reason}`;
      // The baseline of a test may be in the directory that it tests.
      if (/^accepted:/m.test(content) && !hasKind(content)) continue;
      if (options.follows !== true) return err(firstError);
      // A file without a kind has another purpose, and a template is the input of a tool.
      const isRejected = unreadable === undefined && hasKind(content) && !isTemplate(content);
      onUnsimulated({
        kind: 'File',
        namespace: 'default',
        name,
        location: `${name}:1`,
        reason,
        deploysPods: false,
        isRejected,
      });
      hasGaps ||= unreadable !== undefined || (isRejected && reportsMalformed);
      continue;
    }
    for (const text of content.notices) notices.add(shown(text));
    for (const note of content.notes) notices.addNote({ ...note, location: shown(note.location) });
    for (const part of content.unsimulated) onUnsimulated({ ...part, location: shown(part.location) });
    for (const one of content.findings) notices.findings.push({ ...one, location: shown(one.location) });
    for (const { from, ...wanted } of content.references)
      notices.references.push({ ...wanted, from: { ...from, location: shown(from.location) } });
    notices.defined.push(...content.defined);
    hasGaps = content.unsimulated.length + content.findings.length > 0;
    objects.push(...renderedObjects(content, shown));
  }
  for (const object of objects) dropUnknownFields(object, (text) => notices.add(text));
  if (objects.length > 0 || hasGaps) return ok(newestVersions(objects));
  return err(
    firstError ??
      `${at}${shown(path)} contains no objects; put one Kubernetes object in each of its YAML documents`,
  );
}

/** Reads a file, or all files of a directory, as the dump of a cluster. */
export function readWholeDump(
  path: string,
  { readFile, directory }: ManifestFiles,
): Result<ClusterDump, string> {
  const contents = readContents(path, {}, readFile);
  if (!contents.ok) return contents;
  const files: DumpFile[] = [];
  for (const [name, text] of contents.value) {
    const file = name.startsWith('/') ? name : `${directory}${name}`;
    if (typeof text !== 'string') return err(`${file} is a chart or a kustomization; list it in \`objects\``);
    files.push({
      name: file,
      linePrefix: `${file}:`,
      isNamed: name === path,
      values: () => valuesIn(text, file),
      head: () => text,
    });
  }
  let dump: ClusterDump;
  try {
    dump = readDumpFiles(files, { isWhole: true });
  } catch (error) {
    if (error instanceof UserError) return err(error.message);
    throw error;
  }
  const [invalid] = dump.invalid;
  if (invalid !== undefined)
    return err(`cannot use the ${invalid.kind || 'value at'} ${invalid.origin}: ${invalid.message}`);
  return ok(dump);
}

function readContents(
  path: string,
  options: RenderOptions,
  readFile: ReadFile,
): Result<readonly (readonly [file: string, content: string | Rendering])[], string> {
  try {
    const found = readFile(path, options);
    if (typeof found === 'string' || 'documents' in found) return ok([[path, found] as const]);
    const files = found.map((name) => `${path.replace(/\/$/, '')}/${name}`);
    return ok(files.map((file) => [file, readFile(file) as string] as const));
  } catch (error) {
    return err((error as Error).message);
  }
}

/** Returns a hint if a file that cannot be parsed is the input of a tool that renders manifests. */
function remedyFor(file: string, text: string): string {
  const name = file.slice(file.lastIndexOf('/') + 1);
  return /^values.*\.ya?ml$/.test(name) || isTemplate(text)
    ? "; if this is part of a Helm chart, name the chart's directory, or use the output of `helm template`"
    : '';
}
