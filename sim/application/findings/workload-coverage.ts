/** Decides which workloads went through faults. */

import { workloadId } from '../../cluster/containers/behaviour.ts';
import { selects } from '../../cluster/containers/pod-ports.ts';
import { fieldAt } from '../../manifests/fields.ts';
import { isTurnedOff, type Workload } from '../../manifests/workloads.ts';
import { serviceKey } from '../../cluster/traffic/endpoint-index.ts';
import type { FaultKind } from '../application.ts';
import { servicesIn } from '../container-facts.ts';
import { isLongRunning } from '../exposure.ts';
import type { TestPlan } from '../plan-application.ts';
import { testGap, type TestGap, type Untested } from './coverage.ts';
import { culpritLabel, type Finding } from './finding.ts';
import { remedyField } from '../../manifests/gap.ts';

/** The workloads of an input, as `Kind/namespace/name`. */
export interface Coverage {
  readonly tested: readonly string[];
  readonly untested: readonly string[];
  /** The Jobs, hooks and rare CronJobs whose pods ran, but do not last for a fault to reach them. */
  readonly jobs: readonly string[];
  /** Those that are suspended or have 0 replicas, and so deploy nothing. */
  readonly idle: readonly string[];
}

interface Evidence {
  /** The objects that a fault reached, as `Kind namespace/name`. */
  readonly reached: ReadonlySet<string>;
  /** The IDs of the workloads that had a running pod. */
  readonly ran: ReadonlySet<string>;
  /** The Services that never answered, as `namespace/name`. */
  readonly silent: readonly string[];
  readonly findings: readonly Finding[];
  /** Set if the seeds left out the run that starts Jobs. */
  readonly skipsJobs: boolean;
  /** Why the test ended before its last run, as a clause. */
  readonly stop: string | undefined;
}

/** Returns the kinds of fault that would find no pod to disrupt. */
export function idleFaults({ workloads, containers, application }: TestPlan): readonly FaultKind[] {
  const { settings, exposure } = application;
  // A behaviour can keep the pod of a Job running, and a CronJob may start one during a run.
  const hasActiveJobs = exposure.observationMinutes > 0 || containers.some(({ stated }) => 'exit' in stated);
  const lasting = workloads.filter(isLongRunning);
  if (lasting.length === 0) return hasActiveJobs ? [] : settings.faults.filter((kind) => kind !== 'rollout');
  return exposure.hasDrainablePods ? [] : ['drain'];
}

export function workloadLabel({ kind, namespace, manifest }: Workload): string {
  return culpritLabel({ kind, namespace, name: manifest.object.metadata.name ?? '' });
}

/** Reports whether a finding blames an object that another group tests. */
export function isOfCopy({ culprit }: Pick<Finding, 'culprit'>, copies: ReadonlySet<string>): boolean {
  return culprit !== undefined && copies.has(culpritLabel(culprit));
}

/** `id` is `Kind/namespace/name`, and `reason` is a clause. */
export function workloadGap(id: string, location: string, reason: string): TestGap {
  const text = `${id} (${location}): ${reason}.`;
  return { topic: 'workload', id: `untested/${id}`, subject: id, text, ...remedyField(reason), isGap: true };
}

export function coverageOf(
  workloads: readonly Workload[],
  plan: TestPlan,
  { reached, ran, silent, findings, skipsJobs, stop }: Evidence,
): { readonly coverage: Coverage; readonly gaps: readonly Untested[] } {
  const coverage: Record<keyof Coverage, string[]> = { tested: [], untested: [], jobs: [], idle: [] };
  const gaps: Untested[] = [];
  for (const workload of workloads) {
    const { object, location } = workload.manifest;
    const [id, label] = [workloadId(object), workloadLabel(workload)];
    const services = servicesIn(plan.manifests)
      .filter((one) => selects(one, { metadata: workload }))
      .map(serviceKey);
    const unanswered = services.find((one) => silent.includes(one));
    const obstacle = stop ?? (unanswered && `its Service ${unanswered} never answered`);
    const scaler = plan.scalers.find(
      (one) => fieldAt(one, 'spec', 'scaleTargetRef', 'name') === object.metadata.name,
    );
    if (obstacle === undefined && reached.has(label)) coverage.tested.push(id);
    else if (isTurnedOff(workload) && scaler === undefined) coverage.idle.push(id);
    else if (stop === undefined && !isLongRunning(workload) && ran.has(id)) coverage.jobs.push(id);
    else if (
      stop === undefined &&
      skipsJobs &&
      workload.spec.restartPolicy !== 'Always' &&
      workload.manifest.hook === undefined
    ) {
      coverage.untested.push(id);
      gaps.push({ ...workloadGap(id, location, 'the run that starts it was left out'), isMinor: true });
    } else {
      const isAccepted = findings.some((one) => {
        const blamed = new Set([one.culprit && culpritLabel(one.culprit), one.details.workload]);
        const isOwn = [label, ...services.map((service) => `Service ${service}`)].some((own) =>
          blamed.has(own),
        );
        return one.isAccepted === true && (one.stall === 'start' || one.stall === 'response') && isOwn;
      });
      coverage.untested.push(id);
      gaps.push({
        ...workloadGap(
          id,
          location,
          obstacle ?? (ran.has(id) ? 'no fault reached its pods' : whyNotRun(workload)),
        ),
        ...(isAccepted && { isAccepted }),
      });
    }
  }
  return { coverage, gaps };
}

function whyNotRun({ replicas, manifest }: Workload): string {
  if (replicas === 0) return 'only its scaler would start its pods; remove `replicas: 0`';
  return manifest.hook?.phase === 'skipped'
    ? 'it runs only in an upgrade, which needs the fault rollout'
    : 'none of its pods started in any run';
}

/** Jobs and idle workloads are gaps only if the input has no others, because nothing has been tested then. */
export function idleNotes({ tested, untested, jobs, idle }: Coverage): readonly Untested[] {
  const isGap = tested.length + untested.length === 0;
  return [...jobs, ...idle].map((id) => {
    const subject = `${id} has no lasting pod that a fault could reach`;
    return isGap
      ? testGap('idle', { id: `untested/${id}`, subject })
      : { topic: 'idle', text: `${subject}.`, isGap };
  });
}
