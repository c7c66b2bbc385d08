/** Checks what Flux and Argo CD require of the releases once all are rendered, because the simulation would supply it. */

import { listOf, mapOf, textOf } from '../../../../src/api/formats/json.ts';
import { fieldAt } from '../../../manifests/fields.ts';
import { Kinds } from '../../../manifests/kinds.ts';
import { titleOf } from '../../../manifests/manifest.ts';
import type { Document } from '../../../manifests/rendering.ts';
import type { Deployer } from './deployer.ts';
import { fluxOf } from './flux-installation.ts';
import type { Unit } from './release-order.ts';

const requiredFields = new Map([
  ['Kustomization', ['interval', 'prune', 'sourceRef']],
  ['HelmRelease', ['interval']],
]);

export function checkRequirements(units: readonly Unit[]): void {
  const deployers = units.flatMap(({ deployer }) => deployer ?? []);
  if (deployers[0] === undefined) return;
  for (const one of units.flatMap(({ documents }) => documents)) checkFluxObject(one, deployers[0]);
  const existing = new Set(['flux-system', ...deployers.flatMap(namespacesOf)]);
  for (const { deployer, documents } of units) {
    if (deployer === undefined) continue;
    const { workspace, subject, document, spec } = deployer;
    workspace.defined.push({
      ...subject,
      namespace: document.object.metadata.namespace,
      object: document.object,
    });
    if (spec['kubeConfig'] !== undefined) workspace.harmless(subject, 'deploys to the one simulated cluster');
    if (spec['suspend'] === true) {
      workspace.harmless(subject, 'is tested although it is suspended');
      continue;
    }
    addReferences(deployer);
    const objects = documents.filter(isNamespaced).map(({ object }) => object);
    for (const name of new Set(objects.flatMap(({ metadata }) => metadata.namespace || [])))
      if (!existing.has(name))
        workspace.references.push({ from: subject, kind: 'Namespace', name: String(name) });
    // The other deployers have a default namespace.
    for (const object of objects.filter(({ metadata }) => !metadata.namespace))
      workspace.reject(subject, `${titleOf(object)} has no namespace`, 'set one, or spec.targetNamespace');
  }
}

function isNamespaced({ object }: Document): boolean {
  const resource = new Kinds().resourceOf(object);
  return resource.ok ? resource.value.namespaced : object.apiVersion.includes('.toolkit.fluxcd.io/');
}

/** Returns the namespace that a release creates, and that of an entry point, which must exist already. */
function namespacesOf({ document, subject, spec }: Deployer): readonly unknown[] {
  const options = listOf(fieldAt(spec, 'syncPolicy', 'syncOptions'));
  return [
    document.release === undefined && subject.namespace,
    fieldAt(spec, 'install', 'createNamespace') === true && spec['targetNamespace'],
    options.includes('CreateNamespace=true') && fieldAt(spec, 'destination', 'namespace'),
  ];
}

function addReferences({ workspace, document, subject, spec }: Deployer): void {
  const source = mapOf(spec['sourceRef'] ?? spec['chartRef'] ?? fieldAt(spec, 'chart', 'spec', 'sourceRef'));
  const isGenerated = source['name'] === 'flux-system' || source['kind'] === 'ExternalArtifact';
  const values = spec['valuesFrom'] ?? fieldAt(spec, 'postBuild', 'substituteFrom');
  for (const reference of [isGenerated ? [] : source, spec['dependsOn'], values].flat().map(mapOf)) {
    const { kind = subject.kind, name, namespace = document.object.metadata.namespace, optional } = reference;
    const wanted = { kind: textOf(kind), name: textOf(name), namespace: textOf(namespace) || undefined };
    if (name !== undefined && optional !== true) workspace.references.push({ from: subject, ...wanted });
  }
}

function checkFluxObject(document: Document, deployer: Deployer): void {
  const [{ object }, { workspace }] = [document, deployer];
  const [, served, beta] =
    /^((?:source|kustomize|helm)\.toolkit\.fluxcd\.io\/v\d)(?:beta(\d))?$/.exec(object.apiVersion) ?? [];
  if (served === undefined) return;
  const reject = (field: string, message: string, remedy: string) =>
    workspace.reject(workspace.subjectOf(document, [field]), message, remedy, 'invalid-object');
  const removedIn = beta === '1' ? 7 : 8;
  if (beta !== undefined && fluxOf(deployer).minor >= removedIn)
    reject(
      'apiVersion',
      `Flux 2.${removedIn} has removed ${object.apiVersion}`,
      `write ${served}, or add your older Flux to the input`,
    );
  for (const field of requiredFields.get(object.kind) ?? [])
    if (fieldAt(object, 'spec', field) === undefined) reject('spec', `spec.${field} is required`, 'add it');
}
