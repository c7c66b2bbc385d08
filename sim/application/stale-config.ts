/** Finds the containers whose configuration a new version changes without restarting them. */

import { equalJson, mapOf, textOf } from '../../src/api/formats/json.ts';
import { compareStrings } from '../../src/base/order.ts';
import { matchesGlob } from '../../src/base/text.ts';
import { isPort } from '../checks/availability/service-workload.ts';
import { subjectOf } from '../checks/operations/damage.ts';
import { fieldAt } from '../manifests/fields.ts';
import { identityOf, namespaceOf, titleOf, type Manifest } from '../manifests/manifest.ts';
import { podTemplateOf } from '../manifests/pod-templates.ts';
import type { Cause, Diagnosis } from '../cluster/service-report.ts';
import type { Call } from '../cluster/traffic/dependencies.ts';
import { servicesIn, type ContainerFacts } from './container-facts.ts';

interface Version {
  readonly manifests: readonly Manifest[];
  readonly containers: readonly ContainerFacts[];
}

/** `reloaded` has the workloads that Reloader restarts instead. */
export function findStaleConfig(
  current: Version,
  old: Version,
): { readonly causes: readonly Cause[]; readonly reloaded: ReadonlySet<Manifest> } {
  const causes: Cause[] = [];
  const reloaded = new Set<Manifest>();
  const changed = current.manifests.filter((one) =>
    old.manifests.some(
      (other) => !equalJson(dataOf(one), dataOf(other)) && identityOf(other) === identityOf(one),
    ),
  );
  for (const facts of current.containers) {
    const {
      workload: { manifest, spec, namespace },
      container,
    } = facts;
    const template = podTemplateOf(manifest);
    const before = old.containers.find(
      (one) =>
        one.container.name === container.name && identityOf(one.workload.manifest) === identityOf(manifest),
    );
    const keepsRunning = (spec.restartPolicy ?? 'Always') === 'Always' && manifest.hook === undefined;
    if (
      before === undefined ||
      !keepsRunning ||
      !equalJson(template, podTemplateOf(before.workload.manifest))
    )
      continue;
    if (equalJson(environmentOf(facts), environmentOf(before))) continue;
    const { env = [], envFrom = [] } = container;
    const read = {
      ConfigMap: [
        ...env.map((one) => one.valueFrom?.configMapKeyRef),
        ...envFrom.map((one) => one.configMapRef),
      ],
      Secret: [...env.map((one) => one.valueFrom?.secretKeyRef), ...envFrom.map((one) => one.secretRef)],
    };
    const neighbours = changed.filter((one) => namespaceOf(one) === namespace);
    const sources = neighbours.filter(({ object: { kind, metadata } }) =>
      read[kind === 'Secret' ? kind : 'ConfigMap'].some((one) => one?.name === metadata.name),
    );
    if (neighbours.some((one) => isReloadedBy(one, manifest, sources.includes(one)))) reloaded.add(manifest);
    if (sources.length === 0 || reloaded.has(manifest)) continue;
    const cause = `${sources.map(({ object }) => titleOf(object)).join(' and ')} changed, but nothing restarts ${manifest.object.metadata.name}`;
    const remedy = "put a checksum of the configuration in an annotation of the pod's template";
    const lost = before.calls.find(
      (call) =>
        spec.containers.includes(container) &&
        isServed(call, namespace, old) &&
        !isServed(call, namespace, current),
    );
    if (lost !== undefined)
      causes.push({
        reason: 'stale-address',
        severity: 'error',
        ...subjectOf(manifest),
        cause: `${cause}, so it keeps calling the removed address ${lost.service}${lost.port === undefined ? '' : `:${lost.port}`}; this does not end by itself`,
        remedy: `${remedy}, and keep the old address for one more release`,
        details: { container: container.name, service: lost.service },
      });
    // A chart may generate a new Secret in each rendering, although an upgrade keeps the stored one.
    else if (sources.some(({ object }) => object.kind === 'ConfigMap'))
      causes.push({
        reason: 'stale-config',
        severity: 'warning',
        ...subjectOf(manifest),
        cause: `${cause}, so its pods keep their old environment`,
        remedy,
        details: { container: container.name },
      });
  }
  return { causes, reloaded };
}

/** Follows the annotations of https://github.com/stakater/Reloader. `isRead` is set if the pods use the object. */
function isReloadedBy(
  { object: { kind, metadata } }: Manifest,
  workload: Manifest,
  isRead: boolean,
): boolean {
  const [domain, type] = ['reloader.stakater.com', kind.toLowerCase()];
  const { name = '', annotations: own = {} } = metadata;
  const annotations = {
    ...mapOf(fieldAt(podTemplateOf(workload), 'metadata', 'annotations')),
    ...workload.object.metadata.annotations,
  };
  const lists = (key: string): boolean =>
    textOf(annotations[key])
      .split(',')
      .some((one) => matchesGlob(one.trim().replaceAll('.*', '*'), name));
  if (own[`${domain}/ignore`] === 'true' || lists(`${type}s.exclude.${domain}/reload`)) return false;
  const switches = [
    `${domain}/auto`,
    `${type}.${domain}/auto`,
    ...(own[`${domain}/match`] === 'true' ? [`${domain}/search`] : []),
  ];
  return lists(`${type}.${domain}/reload`) || (isRead && switches.some((key) => annotations[key] === 'true'));
}

function dataOf({ object }: Manifest): unknown {
  return { ...mapOf(fieldAt(object, 'data')), ...mapOf(fieldAt(object, 'stringData')) };
}

/** A mounted file is updated in place, and the application may reload it. */
function environmentOf({ settings }: ContainerFacts): readonly string[] {
  return settings.flatMap(({ isFile, text }) => (isFile === true ? [] : text)).toSorted(compareStrings);
}

function isServed({ service, namespace, port }: Call, own: string, { manifests }: Version): boolean {
  return servicesIn(manifests).some(
    ({ metadata, spec }) =>
      metadata.name === service &&
      metadata.namespace === (namespace ?? own) &&
      (port === undefined || spec.clusterIP === 'None' || spec.ports?.some((one) => isPort(one, port))),
  );
}

/** Returns the stale address that explains a failed call, if one does. */
export function staleAddressOf(
  { reason, objects, details }: Diagnosis,
  causes: readonly Cause[],
): Diagnosis | undefined {
  if (!['dependency', 'service-port', 'dns-name'].includes(reason)) return undefined;
  return causes.find(
    (one) =>
      one.reason === 'stale-address' &&
      [details?.from, ...objects].includes(one.objects[0]!) &&
      one.details.service === details?.service?.split('/').at(-1),
  );
}
