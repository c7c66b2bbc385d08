/** The failures of a Helm release that its manifests show without a run. */

import { subjectOf } from '../checks/operations/damage.ts';
import { selects } from '../cluster/containers/pod-ports.ts';
import { hookEventsOf } from '../manifests/helm.ts';
import { identityOf, namespaceOf, titleOf, type Manifest } from '../manifests/manifest.ts';
import { awaits, hasHealth, stageText, isSameRelease } from '../manifests/releases.ts';
import type { Cause } from '../cluster/service-report.ts';
import { servicesIn, type ContainerFacts } from './container-facts.ts';
import { fieldAt } from '../manifests/fields.ts';
import { referencesIn } from '../manifests/placeholders.ts';
import type { Workload } from '../manifests/workloads.ts';

export function* helmConflicts(manifests: readonly Manifest[], old: readonly Manifest[]): Iterable<Cause> {
  for (const manifest of manifests.filter(
    ({ isStandIn, object }) => isStandIn !== true && object.metadata.name !== undefined,
  )) {
    const { object, resource, hook } = manifest;
    // Argo CD only renders a chart with Helm.
    if (hook?.isArgo === true || manifest.release?.kind === 'Application') continue;
    const conflict = { reason: 'helm-conflict', severity: 'error', ...subjectOf(manifest) } as const;
    const title = titleOf(object);
    if (hook !== undefined) {
      const isRepeated = hookEventsOf(object).some((event) => event.endsWith('upgrade'));
      if (isRepeated && isRetained(manifest) && !hook.deletePolicies.includes('before-hook-creation'))
        yield {
          ...conflict,
          severity: 'warning',
          cause: `no policy deletes the hook ${title}, so Helm 3 fails when an upgrade creates it again with the same name`,
          remedy: 'add before-hook-creation to its helm.sh/hook-delete-policy',
        };
      continue;
    }
    if (
      old.some(
        (one) =>
          isRetained(one) &&
          identityOf(one) === identityOf(manifest) &&
          one.object.metadata.annotations?.['meta.helm.sh/release-name'] === undefined,
      )
    )
      yield {
        ...conflict,
        cause: `\`helm upgrade\` fails, because ${title} exists as a hook of the old version, which the release does not own`,
        remedy: 'rename it, or upgrade with --take-ownership',
      };
    const chart = resource.isCustom === true ? chartOf(manifest) : undefined;
    const name = `${resource.resource}.${resource.group}`;
    if (
      chart !== undefined &&
      manifests.some((one) => one.object.metadata.name === name && chartOf(one) === chart)
    )
      yield {
        ...conflict,
        cause: `\`helm install\` fails on a new cluster, because it validates ${title} before it creates the definition in the chart's templates`,
        remedy: 'move the definition to crds/, or to a chart of its own',
      };
  }
}

function isRetained({ hook }: Manifest): boolean {
  return hook !== undefined && !hook.deletePolicies.includes('hook-succeeded');
}

/** Returns the directory of the chart that has an object among its templates. */
function chartOf({ renderedBy, locate, isStandIn }: Manifest): string | undefined {
  return renderedBy === 'helm' && isStandIn !== true
    ? /^(.*)templates[/\\]/.exec(locate?.([]) ?? '')?.[1]
    : undefined;
}

/** A Job's model completes without its requests, so no run shows these. `manifests` are in the order of installation. */
export function* hookDependencies(
  containers: readonly ContainerFacts[],
  manifests: readonly Manifest[],
): Iterable<Cause> {
  for (const { workload, container, calls } of containers.filter((one) => blocksInstall(one.workload))) {
    const { manifest } = workload;
    const later = manifests.slice(manifests.indexOf(manifest)).filter((one) => isSameRelease(one, manifest));
    const { tool, before, after } = hookTermsOf(manifest);
    for (const { service, namespace = workload.namespace } of calls)
      if (later.some((one) => titleOf(one.object) === `Service ${service}` && namespaceOf(one) === namespace))
        yield {
          reason: 'hook-dependency',
          severity: 'error',
          ...subjectOf(manifest),
          cause: `the ${before} hook ${titleOf(manifest.object)} calls Service ${service}, which ${tool} creates only after that hook`,
          remedy: `run it as a ${after} hook, or install the Service in an earlier release`,
          details: { container: container.name, service },
        };
  }
}

/** A run starts a container without a Service that has no workload yet, so that a wrong guess cannot block it. */
export function* waveDependencies(
  containers: readonly ContainerFacts[],
  manifests: readonly Manifest[],
): Iterable<Cause> {
  for (const {
    workload: { manifest, namespace: own },
    container,
    calls,
  } of containers.filter((one) => hasHealth(one.workload.manifest)))
    for (const { service, namespace = own } of calls.filter((call) => call.for !== 'requests')) {
      const callee = servicesIn(manifests).find(
        ({ metadata }) => metadata.name === service && metadata.namespace === namespace,
      );
      const servers = containers.flatMap(({ workload }) =>
        callee && selects(callee, { metadata: workload }) ? workload.manifest : [],
      );
      if (servers.length > 0 && servers.every((one) => awaits(one, manifest)))
        yield {
          reason: 'hook-dependency',
          severity: 'error',
          ...subjectOf(manifest),
          cause: `the first sync never ends, because ${titleOf(manifest.object)} needs Service ${service} of ${stageText(servers[0]!, manifest)}, which waits for it`,
          remedy: `deploy the pods of ${service} first`,
          details: { container: container.name, service },
        };
    }
}

/** A placeholder exists from the start, but an operator creates the real Secret only after its custom resource. */
export function* lateSecrets(
  workloads: readonly Workload[],
  foreign: readonly Manifest['object'][],
): Iterable<Cause> {
  for (const source of foreign) {
    if (!['ExternalSecret', 'SealedSecret'].includes(source.kind) || hookEventsOf(source).length > 0)
      continue;
    const secret = fieldAt(source, 'spec', 'target', 'name') ?? source.metadata.name;
    for (const { manifest, spec } of workloads.filter(
      (one) => blocksInstall(one) && one.manifest.hook?.isArgo !== true,
    ))
      if (referencesIn(spec).some(({ resource, name }) => resource.kind === 'Secret' && name === secret))
        yield {
          reason: 'helm-hook',
          severity: 'warning',
          basis: 'static',
          ...subjectOf(manifest),
          cause: `the pre-install hook ${titleOf(manifest.object)} needs the Secret of ${titleOf(source)}; if both are in one release, \`helm install\` times out`,
          remedy: `make ${titleOf(source)} a pre-install hook with a lower helm.sh/hook-weight`,
        };
  }
}

function blocksInstall({ manifest, kind }: Workload): boolean {
  return manifest.hook?.phase === 'pre' && (kind === 'Job' || kind === 'Pod');
}

function hookTermsOf({ hook }: Manifest) {
  return hook?.isArgo === true
    ? { tool: 'Argo CD', before: 'PreSync', after: 'PostSync' }
    : { tool: 'Helm', before: 'pre-install', after: 'post-install' };
}
