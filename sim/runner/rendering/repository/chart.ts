/** Collects the files of a chart and of its missing dependencies, and traces its objects to what the user can edit. */

import { join, relative, resolve } from 'node:path';

import { listOf, mapOf, textOf } from '../../../../src/api/formats/json.ts';
import { decodeText } from '../../../../src/base/decode-text.ts';
import { unpack } from '../../../../src/host/files/chart-archive.ts';
import { belongsTo, confine, readConfined, repositoryOf } from '../../../../src/host/files/confined-file.ts';
import { isDirectory } from '../../../../src/host/files/manifest-directory.ts';
import { repeatedKey } from '../../../manifests/notices.ts';
import type { Document } from '../../../manifests/rendering.ts';
import { chartSources } from '../chart-sources.ts';
import { satisfies, chartsBelow, UnavailableChart, type RemoteChart } from './chart-store.ts';
import { entriesBelow } from './checkout.ts';
import { helmTemplate, type TemplateOptions } from './helm-template.ts';
import { Rejection, type Files } from './tools.ts';
import { parseMaps, type Workspace } from './workspace.ts';
import { MissingDependencies } from './missing-dependencies.ts';

const dependenciesMax = 100;
/** Helm's limit. */
const chartBytesMax = 100 * 1024 ** 2;

export interface Chart {
  readonly path: string;
  /** Whether it is in the repository, as opposed to the directory of `--charts`. */
  readonly isLocal: boolean;
  /** Replaces the text of the chart's `values.yaml`. */
  readonly defaults?: string;
}

/** `location` is where the input names the chart. */
export function remoteChart(
  workspace: Workspace,
  wanted: RemoteChart,
  location: string,
): Chart & { readonly version: string } {
  const { path, version, problem } = workspace.charts.find(wanted);
  const subject = { kind: 'Chart', namespace: 'default', name: wanted.name, location };
  if (problem !== undefined)
    workspace.gap(subject, `version ${version} is rendered instead: ${problem}`, false);
  return { path, version, isLocal: false };
}

/** The directory of `--charts` may be part of the repository, so the paths that its charts name stay in that. */
function inStore(chart: string, name: string): string {
  const path = resolve(chart, name);
  if (!belongsTo(repositoryOf(chart) ?? '/', path))
    throw new Error(`${name} is outside the repository or in .git`);
  return path;
}

/** Returns a file that a remote chart contains. */
export function fileOfChart({ path }: Chart, name: string): string {
  const wanted = join('/', name);
  if (isDirectory(path)) return decodeText(name, readConfined(inStore(path, `.${wanted}`)));
  const found = [...unpack(readConfined(path))].find(([file]) => file.slice(file.indexOf('/')) === wanted);
  if (found === undefined) throw new Rejection(`${name} does not exist in the chart`, true);
  return decodeText(name, found[1]);
}

/** `location` is where the values are. Objects point there if their template is not in the repository. */
export function renderChart(
  workspace: Workspace,
  chart: Chart,
  options: TemplateOptions,
  location: string,
): readonly Document[] {
  const { files, added, missing } = collect(workspace, chart, location);
  if (chart.defaults !== undefined) replaceDefaults(files, chart.defaults);
  const root = workspace.shown(chart.path);
  if ([...workspace.placeholders].some((one) => options.values.join().includes(one))) workspace.lacks();
  if (chart.isLocal) Object.assign(workspace.sources, chartSources(root, chart.path));
  const flags = [...options.flags, ...[...workspace.apiVersions].map((one) => `--api-versions=${one}`)];
  const { documents, notice, repeatedKeys } = missing.render(() =>
    helmTemplate(workspace.tools, files, { ...options, flags }),
  );
  if (notice !== '') workspace.notices.add(`${chart.isLocal ? root : location}: ${notice}`);
  for (const at of repeatedKeys)
    workspace.notices.add(repeatedKey(chart.isLocal ? join(root, at) : `${location}: ${at}`));
  return documents.map((one) => {
    const dependency = added.find((name) => one.file.startsWith(`charts/${name}/`));
    const key = /^Application(?:Set)?$/.test(one.object.kind) ? one.object.metadata.name : dependency;
    const entry = entryOf(key, options.values.at(-1) ?? String(files.get('chart/values.yaml')), location);
    if (entry !== undefined) return { ...one, location: entry };
    const isEditable = chart.isLocal && dependency === undefined;
    return { ...one, file: join(root, one.file), ...(!isEditable && { location }) };
  });
}

function replaceDefaults(files: Files, text: string): void {
  const archive = files.get('chart.tgz');
  files.delete('chart.tgz');
  for (const [name, content] of archive === undefined ? [] : unpack(Buffer.from(archive)))
    if (/^[^/]+\/.*[^/]$/.test(name))
      files.set(join('chart', join('/', name.slice(name.indexOf('/')))), content);
  files.set('chart/values.yaml', text);
}

/** A values file usually has an entry for each dependency, and for each Application of a chart of them. */
function entryOf(name: string | undefined, values: string, location: string): string | undefined {
  if (name === undefined || !location.endsWith(':1')) return undefined;
  const entries = values
    .split('\n')
    .flatMap((line, i) =>
      [`- name: ${name}`, `${name}:`].includes(line.trim())
        ? { number: i + 1, indent: line.search(/\S/) }
        : [],
    );
  const [outermost] = entries.toSorted((a, b) => a.indent - b.indent);
  return outermost && location.replace(/1$/, String(outermost.number));
}

/** Does the work of `helm dependency build` on a copy. `added` has the names of the dependencies that it adds. */
function collect(
  workspace: Workspace,
  main: Chart,
  location: string,
): { files: Files; added: string[]; missing: MissingDependencies } {
  const missing = new MissingDependencies();
  const files: Files = new Map();
  const added: string[] = [];
  const charts = [{ ...main, target: 'chart' }];
  let bytes = 0;
  for (const { path, isLocal, target } of charts) {
    workspace.used.add(path);
    for (const file of isDirectory(path) ? entriesBelow(path, () => true) : [path]) {
      if (isDirectory(confine(file))) continue;
      const content = isLocal ? workspace.read(path, relative(path, file)) : readConfined(file);
      bytes += content.length;
      if (bytes > chartBytesMax) throw new Error(`the chart is larger than ${chartBytesMax / 1024 ** 2} MiB`);
      files.set(file === path ? `${target}.tgz` : join(target, relative(path, file)), content);
    }
    const parse = (name: string) => parseMaps(String(files.get(join(target, name)) ?? ''), name)[0] ?? {};
    const list = files.has(join(target, 'requirements.yaml')) ? 'requirements' : 'Chart';
    const [metadata, lock] = [parse(`${list}.yaml`), parse(`${list}.lock`)];
    const present = new Set(chartsBelow(join(path, 'charts')).map(({ name }) => name));
    const [count, fileCount] = [charts.length, files.size];
    const dependencies = listOf(metadata['dependencies'])
      .map(mapOf)
      .map((dependency) => {
        const [name, url] = [textOf(dependency['name']), textOf(dependency['repository'])];
        if (present.has(name)) return dependency;
        const range = String(dependency['version'] ?? '');
        const locked = listOf(lock['dependencies'])
          .map(mapOf)
          .find((one) => one['name'] === name && satisfies(textOf(one['version']), range));
        const sibling = /^file:\/\/(.*)/.exec(url)?.[1];
        const find = (): Chart & { readonly version: string } =>
          sibling === undefined
            ? remoteChart(workspace, { name, url, version: textOf(locked?.['version'] ?? range) }, location)
            : {
                path: isLocal ? workspace.checkout.resolve(path, sibling) : inStore(path, sibling),
                isLocal,
                version: range,
              };
        let found: ReturnType<typeof find>;
        try {
          found = find();
        } catch (error) {
          if (
            !(error instanceof UnavailableChart) ||
            (dependency['condition'] ?? dependency['tags']) === undefined
          )
            throw error;
          return { ...dependency, version: missing.add(files, target, name, error) };
        }
        const { version, ...chart } = found;
        if (added.push(textOf(dependency['alias'] ?? name)) > dependenciesMax)
          throw new Error(`the chart has more than ${dependenciesMax} dependencies, or they form a cycle`);
        if (!charts.slice(count).some((one) => one.path === chart.path))
          charts.push({ ...chart, target: join(target, 'charts', `added-${charts.length}`) });
        return { ...dependency, version };
      });
    // Helm ignores the alias and the condition of a dependency whose version differs.
    if (charts.length > count || files.size > fileCount)
      files.set(join(target, `${list}.yaml`), JSON.stringify({ ...metadata, dependencies }));
  }
  return { files, added, missing };
}
