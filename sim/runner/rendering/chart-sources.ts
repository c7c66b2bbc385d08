/** Reads the templates of a chart, so that a finding can point to them. */

import { readdirSync } from 'node:fs';
import { dirname, join } from 'node:path';

import { unpack } from '../../../src/host/files/chart-archive.ts';
import { confine, forbiddenLink, readConfined } from '../../../src/host/files/confined-file.ts';
import { readInputBytes } from '../../../src/host/files/input-file.ts';
import type { Manifest } from '../../manifests/manifest.ts';
import { templateLocation, type Sources } from '../../manifests/template-location.ts';
import { readManifestText } from './manifest-text.ts';

const directoriesMax = 2000;
const isTemplate = (file: string): boolean =>
  /\b(?:templates|files|crds)[/\\].*\.(?:ya?ml|tpl)$|\bvalues\.schema\.json$/.test(file);

/** `root` is the name of `path` in messages. The files of a packaged dependency get the paths that Helm prints. */
export function chartSources(root: string, path: string): Sources {
  const files = root.endsWith('.tgz')
    ? templatesIn(path).map(([file, text]) => [file.slice(file.indexOf('/')), text] as const)
    : [...filesBelow(path)].flatMap((file) => {
        if (isTemplate(file)) return [[file, searchableText(join(path, file))] as const];
        const packed = /\bcharts[/\\][^/\\]+\.tgz$/.test(file) ? templatesIn(join(path, file)) : [];
        return packed.map(([name, text]) => [join(dirname(file), name), text] as const);
      });
  return Object.fromEntries(files.map(([file, text]) => [join(root, file), text]));
}

/** Helm accepts any bytes in a template's comments. The text only serves to find lines, so they do no harm. */
function searchableText(path: string): string {
  return readInputBytes(confine(path))?.toString() ?? '';
}

/** Yields relative paths, the nearest first. */
function* filesBelow(root: string): Iterable<string> {
  const directories = ['.'];
  for (const directory of directories) {
    try {
      for (const entry of readdirSync(join(root, directory), { withFileTypes: true })) {
        const path = join(directory, entry.name);
        if (entry.isSymbolicLink() && forbiddenLink(join(root, path)) !== undefined) continue;
        if (!entry.isDirectory()) yield path;
        else if (!/^\.|^node_modules$/.test(entry.name) && directories.length < directoriesMax)
          directories.push(path);
      }
    } catch {
      // An unreadable directory only makes locations less precise.
    }
  }
}

function templatesIn(archive: string): readonly (readonly [file: string, text: string])[] {
  return [...unpack(readConfined(archive))]
    .filter(([file]) => isTemplate(file))
    .map(([file, content]) => [file, content.toString()]);
}

/**
 * Locates the objects in the output of `helm template` by its `# Source:` comments. If their chart is not below the
 * current directory, only the objects of a pipe are moved, because a saved file has more useful lines.
 */
export function inTemplates(
  manifests: readonly Manifest[],
  file: string,
  isPipe: boolean,
): readonly Manifest[] {
  const lines = (readManifestText(confine(file)) ?? '').split('\n');
  const charts = new Map<string, ReturnType<typeof findChart>>();
  return manifests.map((manifest) => {
    if (!manifest.location.startsWith(`${file}:`)) return manifest;
    const before = lines.slice(0, Number(manifest.location.slice(file.length + 1)));
    const comment = before.findLast((line) => /^(?:---|# Source: )/.test(line)) ?? '';
    const [, name, rest = ''] = /^# Source: ([^/]+)\/(.+)/.exec(comment) ?? [];
    if (name === undefined) return manifest;
    if (!charts.has(name)) charts.set(name, findChart(name));
    const { root = name, sources = {} } = charts.get(name) ?? {};
    const template = join(root, rest);
    if (!isPipe && !(template in sources)) return { ...manifest, renderedBy: 'helm' };
    const locate: Manifest['locate'] = (path) =>
      templateLocation(sources, template, manifest.object.kind, path);
    return { ...manifest, locate, renderedBy: 'helm' };
  });
}

function findChart(name: string): { readonly root: string; readonly sources: Sources } | undefined {
  for (const file of filesBelow('.'))
    if (file.endsWith('Chart.yaml') && /^name: *["']?([\w.-]+)/m.exec(searchableText(file))?.[1] === name)
      return { root: dirname(file), sources: chartSources(dirname(file), dirname(file)) };
  return undefined;
}
