/** Replaces the objects of Flux and Argo CD with what they deploy. */

import { join } from 'node:path';

import { equalJson, listOf, mapOf, textOf } from '../../../../src/api/formats/json.ts';
import { splitGroupVersion } from '../../../../src/api/meta/resource.ts';
import { waveOf } from '../../../manifests/argo-sync.ts';
import { isExported } from '../../../manifests/cluster-export.ts';
import { fieldAt } from '../../../manifests/fields.ts';
import { isDefinition } from '../../../manifests/kinds.ts';
import {
  forcedAnnotation,
  releaseAnnotation,
  releaseKeyOf,
  type Release,
} from '../../../manifests/manifest.ts';
import { withMetadata, type Document } from '../../../manifests/rendering.ts';
import { renderApplicationSet } from './argo-application-set.ts';
import { renderApplication } from './argo-application.ts';
import type { Deployed, Deployer } from './deployer.ts';
import { hasInputs, renderHelmRelease, renderKustomization } from './flux.ts';
import { inOrder, type Unit } from './release-order.ts';
import { checkRequirements } from './release-requirements.ts';
import type { Workspace } from './workspace.ts';

const deployersMax = 2000;
const depthMax = 16;
const objectsMax = 50_000;

const renderers = new Map<string, (deployer: Deployer) => Deployed>([
  ['Kustomization.kustomize.toolkit.fluxcd.io', renderKustomization],
  ['HelmRelease.helm.toolkit.fluxcd.io', renderHelmRelease],
  ['Application.argoproj.io', renderApplication],
  ['ApplicationSet.argoproj.io', renderApplicationSet],
]);

/** The export of a cluster already has what its objects deploy. */
export function rendererOf({
  object,
}: Pick<Document, 'object'>): ((deployer: Deployer) => Deployed) | undefined {
  return isExported(object)
    ? undefined
    : renderers.get(`${object.kind}.${splitGroupVersion(object.apiVersion).group}`);
}

/** Returns all objects in the order of deployment. `input` is the real path that contains the `parts`. */
export function follow(workspace: Workspace, input: string, parts: readonly Unit[]): readonly Document[] {
  const units: Unit[] = [];
  const followed = new Map<string, Deployer>();
  const pending: { readonly deployer: Deployer; readonly parent: Unit; readonly depth: number }[] = [];
  const byKind = new Map<string, Document[]>();
  const objectsOf = (kind: string): Document[] => byKind.get(kind) ?? [];
  let objectCount = 0;
  const add = (unit: Unit, depth: number): void => {
    units.push(unit);
    objectCount += unit.documents.length;
    for (const document of unit.documents.toSorted((a, b) => waveOf(a.object) - waveOf(b.object))) {
      const { object } = document;
      byKind.set(object.kind, [document, ...objectsOf(object.kind)]);
      for (const api of apisOf(document)) workspace.apiVersions.add(api);
      if (rendererOf(document) === undefined) continue;
      const deployer = {
        workspace,
        document,
        subject: workspace.subjectOf(document),
        spec: mapOf(fieldAt(object, 'spec')),
        objectsOf,
      };
      pending.push({ deployer, parent: unit, depth });
    }
  };
  // A part that a deployer renders counts only in that form, with its patches and variables.
  workspace.used.clear();
  const isReplaced = ({ path }: Unit): boolean => path !== undefined && workspace.used.has(path);
  for (const part of parts) add(part, 0);
  const postponed: typeof pending = [];
  while (pending.length + postponed.length > 0) {
    const mayPostpone = pending.length > 0;
    const next = nextOf(
      pending.map((one) => one.deployer),
      input,
    );
    const { deployer, parent, depth } = pending.splice(next, 1)[0] ?? postponed.shift()!;
    if (isReplaced(parent)) continue;
    const { subject, spec } = deployer;
    const earlier = followed.get(releaseKeyOf(subject));
    if (earlier !== undefined) {
      if (earlier !== parent.deployer && !equalJson(earlier.spec, spec))
        workspace.gap(
          subject,
          `${earlier.subject.location} defines it differently; rename one, or name the directory of one cluster`,
        );
      continue;
    }
    followed.set(releaseKeyOf(subject), deployer);
    const used = new Set(workspace.used);
    const gapCount = workspace.unsimulated.length;
    const documents = workspace.attempt(subject, () => {
      if (followed.size > deployersMax || depth >= depthMax || objectCount > objectsMax)
        throw new Error(
          `the input exceeds ${deployersMax} releases, ${depthMax} levels of them or ${objectsMax} objects; test a part of it`,
        );
      return deploy(deployer);
    });
    // A deployer that fails replaces nothing.
    if (documents.length === 0) workspace.used = used;
    // A chart may require an API that a later release defines, and the real deployers retry until then.
    const gaps = workspace.unsimulated.slice(gapCount);
    if (mayPostpone && gaps.some(({ reason }) => reason.includes('execution error at'))) {
      workspace.unsimulated.length = gapCount;
      followed.delete(releaseKeyOf(subject));
      postponed.push({ deployer, parent, depth });
    } else add({ documents, deployer, parent }, depth + 1);
  }
  checkRequirements(units.filter((unit) => !isReplaced(unit)));
  return inOrder(workspace, units)
    .flatMap((unit) => (isReplaced(unit) ? [] : unit.documents))
    .filter((document) => rendererOf(document) === undefined);
}

function apisOf({ object }: Document): readonly string[] {
  const { group, names, versions } = mapOf(isDefinition(object) && fieldAt(object, 'spec'));
  return listOf(versions)
    .map(mapOf)
    .flatMap(({ name, served }) => (served === true ? `${textOf(group)}/${textOf(name)}` : []))
    .flatMap((api) => [api, `${api}/${textOf(fieldAt(names, 'kind'))}`]);
}

/** A deployer of the input itself may patch the others. The values of a HelmRelease may come from any of them. */
function nextOf(pending: readonly Deployer[], input: string): number {
  const preferences: readonly ((one: Deployer) => boolean)[] = [
    ({ spec }) => input.endsWith(join('/', textOf(spec['path']), '.')),
    (one) => one.subject.kind === 'Kustomization' && hasInputs(one),
    ({ subject, spec }) => subject.kind !== 'HelmRelease' && spec['postBuild'] === undefined,
    ({ subject, spec }) => subject.kind !== 'HelmRelease' && spec['dependsOn'] === undefined,
    ({ subject }) => subject.kind !== 'HelmRelease',
  ];
  return preferences.map((prefers) => pending.findIndex(prefers)).find((index) => index >= 0) ?? 0;
}

function deploy(deployer: Deployer): readonly Document[] {
  const { documents, namespace, location } = rendererOf(deployer.document)!(deployer);
  if (documents.length === 0) deployer.workspace.harmless(deployer.subject, 'yields no objects', 'skipped');
  const { force, syncPolicy } = deployer.spec;
  const isForced = force === true || listOf(fieldAt(syncPolicy, 'syncOptions')).includes('Force=true');
  return inRelease(documents, { ...deployer.subject, location }, namespace).map((one) =>
    isForced ? withMetadata(one, { annotations: { [forcedAnnotation]: 'true' } }) : one,
  );
}

export function inRelease(
  documents: readonly Document[],
  release: Release,
  namespace?: string,
): readonly Document[] {
  const annotations = { [releaseAnnotation]: releaseKeyOf(release) };
  return documents.map((one) => ({ ...withMetadata(one, { namespace, annotations }), release }));
}
