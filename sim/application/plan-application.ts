import { equalJson, mapOf } from '../../src/api/formats/json.ts';
import { suggestion } from '../../src/base/nearest.ts';
import { err, ok, type Result } from '../../src/base/result.ts';
import { targetLabel } from '../checks/availability/service-workload.ts';
import { fieldAt } from '../manifests/fields.ts';
import { identityOf, namespaceOf, type Manifest } from '../manifests/manifest.ts';
import type { ObjectCatalog, RawObject } from '../manifests/object-catalog.ts';
import { stringsIn } from '../manifests/placeholders.ts';
import { portsOf } from '../cluster/traffic/request-failures.ts';
import type { Application, TestSettings } from './application.ts';
import { fitCluster, type ClusterOverrides } from './fit-cluster.ts';
import { withTestedPorts } from './guesses/ports.ts';
import { inputCauses } from './input-checks/input-causes.ts';
import { isNamed, selectServices, type UntestedService } from './select-services.ts';
import { roleAssumptions, withRoles } from './service-roles.ts';
import { standInsBefore, standInsFor } from './stand-ins.ts';
import { specOf, workloadsOf, type Workload } from '../manifests/workloads.ts';
import {
  assumptionsOf,
  budgetAssumptions,
  skippedFaultsOf,
  type Assumption,
  type SkippedFault,
} from './assumptions.ts';
import { exposureOf, manualJobsOf } from './exposure.ts';
import type { ObjectNote } from '../manifests/notices.ts';
import { exportedNodeGroups } from './exported-nodes.ts';
import type { Cause } from '../cluster/service-report.ts';
import { containerFactsOf, type ContainerFacts } from './container-facts.ts';
import type { Trait } from './guesses/trait.ts';
import { auxiliaryServices } from './guesses/auxiliary-services.ts';
import { containerDoubts } from './guesses/doubts.ts';
import { guessAssumptions, unusedReferences } from './guesses/guess-text.ts';
import { currentBehaviours, guessTraits, scenarioBehaviours } from './guesses/guess-traits.ts';
import { clientPortsOf, planTraffic, withUsedPort } from './plan-traffic.ts';
import { trafficAssumptions, trafficGaps } from './traffic-assumptions.ts';
import { helmConflicts, hookDependencies, lateSecrets, waveDependencies } from './release-checks.ts';
import { findStaleConfig } from './stale-config.ts';

export interface PlanOptions {
  readonly settings: TestSettings;
  readonly cluster: ClusterOverrides;
  /** What the input has besides the objects that are applied. */
  readonly input?: Pick<ObjectCatalog, 'nodes' | 'experiments' | 'foreign' | 'notes'>;
  /** The findings of the whole input about these manifests. By default, the manifests are the whole input. */
  readonly inputCauses?: readonly Cause[];
  /** Set if the user states that the input has every object that it refers to. */
  readonly isComplete?: boolean;
  /** The version that is running before the deployment. */
  readonly from?: { readonly manifests: readonly Manifest[]; readonly objects: readonly RawObject[] };
  /** The Services whose pods only other groups run, as `namespace/name`. They get no requests. */
  readonly elsewhere?: readonly string[];
  /** The Services to test, as `name` or `namespace/name`. If empty, all are tested. */
  readonly services: readonly string[];
}

export interface TestPlan {
  readonly application: Application;
  readonly manifests: readonly Manifest[];
  readonly workloads: readonly Workload[];
  readonly containers: readonly ContainerFacts[];
  readonly traits: readonly Trait[];
  /** The custom resources that set the replicas of a workload, such as ScaledObjects. */
  readonly scalers: readonly Manifest['object'][];
  /** The Services whose temporary outages are only warnings, as `namespace/name`. */
  readonly auxiliary: readonly string[];
  readonly untested: readonly UntestedService[];
  readonly skipped: readonly SkippedFault[];
  readonly assumptions: readonly Assumption[];
  /** The stand-ins and skipped objects. */
  readonly notes: readonly ObjectNote[];
  /** The assumptions that are probably wrong, and the traffic that no run sends. */
  readonly doubts: readonly Cause[];
  readonly gaps: readonly string[];
  readonly notices: readonly string[];
}

/** A run with more pods would take minutes. */
const podsMax = 2000;
export const nodesMax = 200;

/** `objects` is how a scenario refers to `manifests`. */
export function planApplication(
  manifests: readonly Manifest[],
  objects: readonly RawObject[],
  options: PlanOptions,
): Result<TestPlan, string> {
  const workloads = workloadsOf(manifests);
  const { nodes = [], experiments = [], foreign = [], notes = [] } = options.input ?? {};
  const usesNodes = nodes.length > 0 && (options.cluster.nodes ?? options.cluster.zones) === undefined;
  if (usesNodes && nodes.length > nodesMax)
    return err(
      `the manifests have ${nodes.length} nodes; export at most ${nodesMax}, or replace them with --nodes`,
    );
  const cluster = usesNodes ? { ...options.cluster, hasExportedNodes: true } : options.cluster;
  if (workloads.length === 0)
    return err(
      'the manifests create no pods, so there is nothing to test; include a workload such as a Deployment',
    );
  const pods = workloads.reduce((sum, { replicas }) => sum + replicas, 0);
  if (pods > podsMax)
    return err(`the manifests create ${pods} pods; reduce their replicas to at most ${podsMax} in all`);
  const { settings, from, elsewhere = [] } = options;
  const oldManifests = from?.manifests ?? [];
  const oldWorkloads = workloadsOf(oldManifests);
  const containers = containerFactsOf(manifests, workloads, settings.behaviours, elsewhere);
  const oldContainers = containerFactsOf(oldManifests, oldWorkloads, settings.behaviours, elsewhere);
  const behaviours = currentBehaviours(settings.behaviours, containers, oldContainers);
  const guessed = guessTraits(manifests, containers, oldContainers, settings.quorums);
  const { tested, untested } = selectServices(manifests, workloads, foreign);
  const labels = tested.map(targetLabel);
  const named = [
    ...options.services.map((name) => ['--service', name] as const),
    ...options.settings.quorums.map(({ service }) => ['--quorum', service] as const),
  ];
  for (const [flag, name] of named) {
    if (labels.some((label) => isNamed(label, name))) continue;
    const reason = untested.find(({ service }) => isNamed(service, name))?.reason;
    const known = `expected one of ${labels.join(', ')}${suggestion(
      name,
      tested.map((one) => one.name),
    )}`;
    return err(
      `invalid ${flag} ${JSON.stringify(name)}: ${reason ?? (labels.length === 0 ? 'there is no Service to test' : known)}`,
    );
  }
  const isChosen = (label: string): boolean =>
    !elsewhere.includes(label) &&
    (options.services.length === 0 || options.services.some((name) => isNamed(label, name)));
  const standIns = standInsFor(manifests, workloads);
  const planned = planTraffic(
    withRoles(
      tested.filter((target) => isChosen(targetLabel(target))),
      { manifests, workloads, traits: guessed, areNamed: options.services.length > 0 },
    ),
    manifests,
    containers,
    guessed,
    settings,
  );
  const targets = planned.map(
    (one) =>
      withUsedPort(one, manifests, containers, foreign) ?? (options.services.length > 0 ? one : undefined),
  );
  const services = targets.filter((one) => one !== undefined);
  const { traits, causes: closedPorts } = withTestedPorts(
    guessed,
    services.flatMap((one) => clientPortsOf(one, manifests)),
    containers,
  );
  const isStrict =
    options.services.length > 0 || settings.isOutageMaxExplicit || settings.lostRequestsMax !== undefined;
  const auxiliary = auxiliaryServices(isStrict ? [] : services, { manifests, containers, traits });
  const stale = findStaleConfig(
    { manifests, containers },
    { manifests: oldManifests, containers: oldContainers },
  );
  const application: Application = {
    settings: { ...settings, behaviours: scenarioBehaviours(behaviours, traits) },
    objects: [...standIns.map(({ object }) => object), ...objects],
    experiments,
    nodeGroups: usesNodes
      ? exportedNodeGroups(nodes, cluster.capacity)
      : fitCluster([...workloads, ...oldWorkloads], options.cluster, [...manifests, ...oldManifests]),
    hasFixedNodes: usesNodes || cluster.nodes !== undefined,
    services,
    restartable: workloads.filter(isRestartable).map(({ manifest }) => referenceTo(manifest)),
    manualJobs: manualJobsOf(workloads),
    exposure: exposureOf(manifests, workloads, behaviours, containers),
    ...(from && {
      previous: {
        objects: [...standInsBefore(manifests, oldManifests, oldWorkloads), ...from.objects],
        reloaded: workloads
          .filter((one) => isRestartable(one) && stale.reloaded.has(one.manifest))
          .map(({ manifest }) => referenceTo(manifest)),
        removed: removedObjects(oldManifests, manifests, foreign).map(referenceTo),
        // A list of ports fits only one version, so each container derives its own by the same rule.
        behaviours: scenarioBehaviours(
          settings.behaviours,
          traits.filter(
            (one) =>
              !('port' in one.statement) || (one.inRuns !== undefined && keepsPorts(one, oldWorkloads)),
          ),
        ),
      },
    }),
  };
  return ok({
    application,
    manifests,
    workloads,
    containers,
    traits,
    scalers: [...foreign, ...manifests.map(({ object, translatedFrom = object }) => translatedFrom)].filter(
      (one) => one.kind !== 'HorizontalPodAutoscaler' && fieldAt(one, 'spec', 'scaleTargetRef') !== undefined,
    ),
    auxiliary: [...auxiliary.keys()],
    skipped: skippedFaultsOf(application),
    assumptions: [
      ...assumptionsOf(application, workloads, cluster),
      ...roleAssumptions(services),
      ...planned
        .filter((_, i) => targets[i] === undefined)
        .map((one): Assumption => ({
          topic: 'clients',
          text: `The headless Service ${targetLabel(one)} gets no clients, because nothing shows that its ports are used; name it with --service if they are.`,
        })),
      ...[...stale.reloaded].map(({ object }): Assumption => ({
        topic: 'input',
        text: `Reloader restarts ${object.metadata.name} when its configuration changes, as its annotations request.`,
      })),
      ...auxiliary.values(),
      ...budgetAssumptions(workloads, manifests),
      ...trafficAssumptions(services, manifests),
      ...guessAssumptions(traits),
      ...containers.flatMap(unusedReferences),
    ],
    doubts: [
      ...stale.causes,
      ...lateSecrets(workloads, foreign),
      ...helmConflicts(manifests, oldManifests),
      ...hookDependencies(containers, manifests),
      ...waveDependencies(containers, manifests),
      ...containerDoubts(containers, manifests, traits),
      ...closedPorts,
      ...(options.inputCauses ?? inputCauses(manifests, { foreign, isComplete: options.isComplete })),
    ],
    gaps: trafficGaps(services, containers, manifests),
    untested: untested.filter(({ service }) => isChosen(service)),
    notes: [...notes, ...standIns.map(({ note }) => note)],
    notices: [
      ...standIns.map(({ note }) => `${note.object} ${note.text}`),
      ...(nodes.length > 0 && !usesNodes
        ? ['the exported nodes are not used, because --nodes or --zones is set']
        : []),
    ],
  });
}

function keepsPorts({ workload }: Trait, old: readonly Workload[]): boolean {
  return old.every(
    (one) =>
      identityOf(one.manifest) !== identityOf(workload.manifest) ||
      equalJson(portsOf(one), portsOf(workload)),
  );
}

function isRestartable({ kind, manifest }: Workload): boolean {
  const { paused, updateStrategy } = specOf(manifest);
  return (
    ['Deployment', 'StatefulSet', 'DaemonSet'].includes(kind) &&
    manifest.hook === undefined &&
    manifest.object.metadata.name !== undefined &&
    paused !== true &&
    mapOf(updateStrategy)['type'] !== 'OnDelete'
  );
}

function referenceTo(manifest: Manifest): Readonly<Record<string, string>> {
  const { resource, object } = manifest;
  const namespace = namespaceOf(manifest) ?? 'default';
  const kind =
    resource.isCustom === true ? `${resource.resource}.${resource.group}` : resource.kind.toLowerCase();
  return { [kind]: object.metadata.name!, ...(namespace !== 'default' && { namespace }) };
}

/** Returns the objects that `helm upgrade` would delete. */
function removedObjects(
  old: readonly Manifest[],
  current: readonly Manifest[],
  foreign: readonly object[],
): readonly Manifest[] {
  // A stand-in must not hide that the new version drops an object, unless a custom resource now supplies it.
  const supplied = stringsIn([
    ...foreign,
    ...current.flatMap(({ resource, object }) => (resource.isCustom === true ? object : [])),
  ]);
  const kept = new Set(
    current
      // Helm also deletes an object that has become a hook.
      .filter(({ hook }) => hook === undefined)
      .filter(({ isStandIn, object }) => isStandIn !== true || supplied.includes(object.metadata.name!))
      .map(identityOf),
  );
  return old.filter((manifest) => {
    const { kind, metadata } = manifest.object;
    const isPermanent =
      ['Namespace', 'CustomResourceDefinition'].includes(kind) ||
      metadata.annotations?.['helm.sh/resource-policy'] === 'keep';
    return (
      !isPermanent &&
      manifest.isStandIn !== true &&
      manifest.hook === undefined &&
      metadata.name !== undefined &&
      !kept.has(identityOf(manifest))
    );
  });
}
