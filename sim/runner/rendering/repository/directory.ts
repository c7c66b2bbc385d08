/** Renders a directory of manifests, kustomizations and charts, which may include or exclude each other. */

import { basename, join } from 'node:path';

import { quoteArgument } from '../../../../src/host/command-line.ts';
import { isDirectory } from '../../../../src/host/files/manifest-directory.ts';
import { titleOf } from '../../../manifests/manifest.ts';
import { isRepetition } from '../../../manifests/releases.ts';
import { withMetadata, type Document } from '../../../manifests/rendering.ts';
import { renderChart } from './chart.ts';
import { entriesBelow, isWithin } from './checkout.ts';
import { follow, inRelease, rendererOf } from './follow.ts';
import { kustomize } from './kustomize.ts';
import { partsBelow, toolFor, type Workspace } from './workspace.ts';

type Part = ReturnType<typeof renderPart>;

const needsContext = /execution error at|no matches for|no resource matches/;

export function helmfilesIn(input: string): readonly string[] {
  const below = isDirectory(input) ? entriesBelow(input, (path) => !basename(path).startsWith('.')) : [];
  return [input, ...below].filter((path) => /^helmfile\.(?:d|ya?ml(?:\.gotmpl)?)$/.test(basename(path)));
}

/** With `hasDeployers`, it reads `input` as Flux does, which renders neither charts nor nested kustomizations. */
export function renderDirectory(
  workspace: Workspace,
  input: string,
  namespace: string | undefined,
  hasDeployers: boolean,
): readonly Document[] {
  const store = workspace.charts.directory;
  const paths = (isDirectory(input) ? partsBelow(input, !hasDeployers) : [input]).filter(
    (path) => toolFor(path) !== 'helm' || store === undefined || !isWithin(store, path),
  );
  const parts = paths.map((path) => renderPart(workspace, path, namespace, hasDeployers));
  const included = new Set(parts.flatMap(({ includes }) => includes));
  const top = withoutAlternatives(parts.filter(({ path }) => !included.has(path)));
  // An Application may render its own chart with other values, which does not replace this rendering.
  const units = top.map(({ path, documents }) =>
    toolFor(path) === 'helm' && documents.some(rendererOf) ? { documents } : { path, documents },
  );
  const documents = follow(workspace, input, units);
  for (const { path, gaps } of top) if (!workspace.used.has(path)) workspace.unsimulated.push(...gaps);
  for (const path of helmfilesIn(input))
    workspace.gap(
      workspace.subjectAt('File', path),
      'helmfile does not run; test the output of `helmfile template` instead',
    );
  return documents;
}

/** The `gaps` of a part count only if nothing else deploys it. */
function renderPart(
  workspace: Workspace,
  path: string,
  namespace: string | undefined,
  hasDeployers: boolean,
) {
  const isChart = toolFor(path) === 'helm';
  const subject = workspace.subjectAt(isChart ? 'Chart' : 'Directory', path);
  workspace.used.clear();
  const documents = workspace.attempt(subject, () => {
    if (!isDirectory(path)) return workspace.readManifests(path);
    if (!isChart) return kustomize(workspace, path);
    if (/^type: *["']?library/m.test(workspace.read(path, 'Chart.yaml').toString())) return [];
    if (hasDeployers)
      throw new Error(
        'nothing that was rendered deploys it; name it as a path, or name only the directory of the cluster',
      );
    const name = basename(path)
      .toLowerCase()
      .replaceAll(/[^a-z\d]+/g, '-');
    const options = { release: name, namespace: namespace ?? 'default', values: [], flags: [] };
    const release = { ...subject, name, location: `${workspace.shown(join(path, 'values.yaml'))}:1` };
    return inRelease(renderChart(workspace, { path, isLocal: true }, options, release.location), release);
  });
  return {
    path,
    subject,
    documents: documents.map((one) => withMetadata(one, { namespace })),
    includes: documents.length === 0 ? [] : [...workspace.used].filter((one) => one !== path),
    // Nothing shows that this part is deployed alone, without further values or objects.
    gaps: workspace.unsimulated
      .splice(0)
      .map((one) => (needsContext.test(one.reason) ? { ...one, isRejected: false } : one)),
  };
}

/** Overlays that define an object differently are not meant for one cluster, so all but the first become gaps. */
function withoutAlternatives(parts: readonly Part[]): readonly Part[] {
  const defined = new Map<string, Document & { readonly by: string }>();
  return parts.map((part) => {
    const { path, subject, documents } = part;
    for (const one of isDirectory(path) ? documents : []) {
      const earlier = defined.get(keyOf(one));
      if (earlier === undefined || one.object.metadata.name === undefined || isRepetition(one, earlier))
        continue;
      const reason = `${earlier.by} also defines its ${titleOf(one.object)}; test it alone with \`drydock sim test ${quoteArgument(subject.name)}\``;
      return { ...part, documents: [], gaps: [{ ...subject, reason, deploysPods: true }] };
    }
    for (const one of documents) defined.set(keyOf(one), { ...one, by: subject.name });
    return part;
  });
}

function keyOf({ object }: Document): string {
  return `${object.apiVersion} ${titleOf(object)} ${object.metadata.namespace ?? 'default'}`;
}
