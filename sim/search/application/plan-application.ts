import { mapOf } from '../../../src/api/formats/json.ts';
import { suggestion } from '../../../src/base/nearest.ts';
import { err, ok, type Result } from '../../../src/base/result.ts';
import { targetLabel } from '../../checks/availability/service-workload.ts';
import type { Manifest } from '../../cluster/manifests/manifest.ts';
import type { RawObject } from '../../cluster/manifests/object-catalog.ts';
import type { Application, TestSettings } from './application.ts';
import { fitCluster, type ClusterOverrides } from './fit-cluster.ts';
import { selectServices, type UntestedService } from './select-services.ts';
import { standInsFor } from './stand-ins.ts';
import { specOf, workloadsOf, type Workload } from '../../cluster/manifests/workloads.ts';

export interface PlanOptions {
  readonly settings: TestSettings;
  readonly cluster: ClusterOverrides;
  /** The Services to test, as `name` or `namespace/name`. If empty, all are tested. */
  readonly services: readonly string[];
}

export interface TestPlan {
  readonly application: Application;
  readonly untested: readonly UntestedService[];
  readonly notices: readonly string[];
}

/** A run with more pods would take minutes. */
const podsMax = 2000;

/** `objects` is how a scenario refers to `manifests`. */
export function planApplication(
  manifests: readonly Manifest[],
  objects: readonly RawObject[],
  options: PlanOptions,
): Result<TestPlan, string> {
  const workloads = workloadsOf(manifests);
  if (workloads.length === 0)
    return err(
      'the manifests create no pods, so there is nothing to test; include a workload such as a Deployment',
    );
  const pods = workloads.reduce((sum, { replicas }) => sum + replicas, 0);
  if (pods > podsMax)
    return err(`the manifests create ${pods} pods; reduce their replicas to at most ${podsMax} in all`);
  const { tested, untested } = selectServices(manifests, workloads);
  const labels = tested.map(targetLabel);
  for (const name of options.services) {
    if (labels.some((label) => isNamed(label, name))) continue;
    const reason = untested.find(({ service }) => isNamed(service, name))?.reason;
    const known = `expected one of ${labels.join(', ')}${suggestion(
      name,
      tested.map((one) => one.name),
    )}`;
    return err(
      `invalid --service ${JSON.stringify(name)}: ${reason ?? (labels.length === 0 ? 'there is no Service to test' : known)}`,
    );
  }
  const isChosen = (label: string): boolean =>
    options.services.length === 0 || options.services.some((name) => isNamed(label, name));
  const standIns = standInsFor(manifests, workloads);
  return ok({
    application: {
      settings: options.settings,
      objects: [...standIns.map(({ object }) => object), ...objects],
      nodeGroups: fitCluster(workloads, options.cluster),
      services: tested.filter((target) => isChosen(targetLabel(target))),
      restartable: workloads.filter(isRestartable).map(({ kind, namespace, manifest }) => ({
        [kind.toLowerCase()]: manifest.object.metadata.name!,
        ...(namespace !== 'default' && { namespace }),
      })),
      drainSecondsMax: 30 + 2 * Math.max(...workloads.map(replacementSecondsOf)),
    },
    untested: untested.filter(({ service }) => isChosen(service)),
    notices: standIns.map(({ notice }) => notice),
  });
}

function isNamed(label: string, name: string): boolean {
  return label === name || label.endsWith(`/${name}`);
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

/** Estimates how long the probes delay a new pod, for which a disruption budget may make a drain wait. */
function replacementSecondsOf({ spec }: Workload): number {
  const probes = spec.containers.flatMap(({ startupProbe, readinessProbe }) => [
    startupProbe,
    readinessProbe,
  ]);
  return probes.reduce(
    (sum, probe) =>
      sum + (probe === undefined ? 0 : (probe.initialDelaySeconds ?? 0) + (probe.periodSeconds ?? 10)),
    0,
  );
}
