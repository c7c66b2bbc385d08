/** Renders a path of the user: a chart, a kustomization, or manifests with objects of Flux or Argo CD. */

import { existsSync, statSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';

import { parseLocatedManifests } from '../../../src/api/manifests/manifest.ts';
import { InvalidTextError } from '../../../src/base/decode-text.ts';
import { forbiddenLink, readConfinedInput, realPathOf } from '../../../src/host/files/confined-file.ts';
import { isDirectory } from '../../../src/host/files/manifest-directory.ts';
import { UserError } from '../../../src/base/user-error.ts';
import type { RenderOptions } from '../../manifests/read-files.ts';
import { withMetadata, type Document, type Rendering } from '../../manifests/rendering.ts';
import { UnavailableChart } from './repository/chart-store.ts';
import { renderChart } from './repository/chart.ts';
import { entriesBelow } from './repository/checkout.ts';
import { helmfilesIn, renderDirectory } from './repository/directory.ts';
import { follow, rendererOf } from './repository/follow.ts';
import { kustomize } from './repository/kustomize.ts';
import { Rejection, SetupError } from './repository/tools.ts';
import { partsBelow, toolFiles, toolFor, Workspace, type HostOptions } from './repository/workspace.ts';

export { toolFor };

const commands = { helm: 'helm template', kustomize: 'kubectl kustomize' };

/** Reports whether a path that is neither a chart nor a kustomization has something to render. */
export function needsRendering(path: string): boolean {
  return (
    (isDirectory(path) &&
      partsBelow(path).some((one) => isDirectory(one) || forbiddenLink(one) !== undefined)) ||
    helmfilesIn(path).length > 0 ||
    hasDeployers(path)
  );
}

/** Reports whether a file or directory has an object of Flux or Argo CD that deploys others. */
function hasDeployers(path: string): boolean {
  const files = isDirectory(path)
    ? entriesBelow(path, (one) => !basename(one).startsWith('.')).filter((one) =>
        /\.(?:ya?ml|json)$/i.test(one),
      )
    : [path];
  return files.some((file) => {
    if (forbiddenLink(file) !== undefined) return false;
    const text = existsSync(file) && statSync(file).isFile() ? textIfValid(file) : '';
    if (!/(?:fluxcd|argoproj)\.io\/v\d/.test(text)) return false;
    const parsed = parseLocatedManifests(text, file, () => undefined);
    return parsed.ok && parsed.value.some((one) => rendererOf(one) !== undefined);
  });
}

/** The reader of the manifests reports an invalid file, unless the test does not use it. */
function textIfValid(file: string): string {
  try {
    return readConfinedInput(file) ?? '';
  } catch (error) {
    if (error instanceof InvalidTextError) return '';
    throw error;
  }
}

/** `name` and the paths in `options` are relative to `directory`. @throws an Error with the cause and a remedy */
export function render(
  name: string,
  directory: string,
  options: RenderOptions,
  host: HostOptions,
): Rendering {
  const tool = toolFor(resolve(directory, name));
  const root = tool !== undefined && toolFiles[tool].includes(basename(name)) ? dirname(name) : name;
  const input = realPathOf(resolve(directory, root));
  const { follows = false, namespace, kubeVersion } = options;
  const charts = options.charts === undefined ? undefined : resolve(directory, options.charts);
  const workspace = new Workspace(input, root, { ...host, charts, follows, kubeVersion });
  const values = (options.values ?? []).map((file) => {
    const text = readConfinedInput(resolve(directory, file));
    if (text === undefined)
      throw new Error(`cannot read the values file ${file}: it does not exist; correct its path`);
    return text;
  });
  let isRepository = tool === undefined;
  const build = (): readonly Document[] => {
    const documents =
      tool === 'helm' ? renderRelease(workspace, input, values, options) : kustomize(workspace, input);
    isRepository = follows && documents.some((one) => rendererOf(one) !== undefined);
    // An Application may render the same chart with other values, which does not replace this rendering.
    const part = {
      documents: documents.map((one) => withMetadata(one, { namespace })),
      ...(tool !== 'helm' && { path: input }),
    };
    return isRepository ? follow(workspace, input, [part]) : documents;
  };
  let documents: readonly Document[];
  try {
    if (tool === undefined) documents = renderDirectory(workspace, input, namespace, hasDeployers(input));
    else
      documents = workspace.attempt(
        workspace.subjectAt(tool === 'helm' ? 'Chart' : 'Directory', input),
        build,
        (error) =>
          // A patch fails if its target belongs to a part that is missing.
          error instanceof UnavailableChart ||
          workspace.unsimulated.length > 0 ||
          (host.reportsRejected === true &&
            (error instanceof Rejection || (host.since !== undefined && !(error instanceof UserError)))),
      );
  } catch (error) {
    const instead = tool === undefined ? '' : `, or pass the output of \`${commands[tool]}\` instead`;
    const remedy = error instanceof SetupError ? instead : '\nCorrect that';
    throw new Error(`cannot render ${root}: ${(error as Error).message}${remedy}`, { cause: error });
  }
  workspace.tools.pruneCache();
  const { sources, notes, notices, unsimulated, findings, references, defined } = workspace;
  const report = { unsimulated, findings, references, defined };
  return { documents, sources, notes, notices: [...notices], ...report, isRepository };
}

/** Many charts reject an upgrade in which `lookup` does not find their passwords. */
function renderRelease(
  workspace: Workspace,
  path: string,
  values: readonly string[],
  options: RenderOptions,
): readonly Document[] {
  const { set = [], release = 'release', namespace = 'default', upgrade = false } = options;
  const flags = [`--is-upgrade=${upgrade}`, ...set.map((assignment) => `--set=${assignment}`)];
  const location = `${options.values?.at(-1) ?? workspace.shown(join(path, 'values.yaml'))}:1`;
  try {
    return renderChart(workspace, { path, isLocal: true }, { release, namespace, values, flags }, location);
  } catch (error) {
    if (!upgrade) throw error;
    const documents = renderRelease(workspace, path, values, { ...options, upgrade: false });
    workspace.notices.add(
      `${workspace.shown(path)}: the chart is rendered as for an installation, because \`helm template --is-upgrade\` fails; if it looks up passwords, pass them with --set`,
    );
    return documents;
  }
}
