import { isPodActive, trackingFinalizer } from '../../api/pods/state.ts';
import { isApiError } from '../../api/meta/status.ts';
import type { NewObject } from '../../api/types/meta.ts';
import type { Container, Pod } from '../../api/types/pod.ts';
import type { Job } from '../../api/types/batch.ts';
import type { ResourceClient } from '../../client/api-client.ts';
import type { Indexer, ObjectKey } from '../../client/informer.ts';
import { jobs, pods as podResource } from '../../client/resources.ts';
import type { WorkQueue } from '../../client/work-queue.ts';
import type { Controller, ControllerContext } from '../controller.ts';
import { Dependents } from '../dependents.ts';
import { controllerOf } from '../ownership.ts';
import { PodControl, podFromTemplate } from '../pod-control.ts';
import { forEachParallel, reconcilingController } from '../reconcile-loop.ts';
import { isSameStatus } from '../status.ts';
import { enqueueFrom, recheckCreation } from '../triggers.ts';
import { planJob, type PodToCreate } from './job-decision.ts';
import { failureAnnotations } from './job-failures.ts';
import { indexAnnotation } from './job-indexes.ts';
import { isTracked } from './job-progress.ts';
import { isJobFinished } from './job-outcome.ts';
import { PastTimes } from './past-times.ts';

const workers = 5;
/** Jobs whose `managedBy` has another value belong to another controller. */
const controllerName = 'kubernetes.io/job-controller';

/** Runs a Job's pods until enough have succeeded or too many have failed. */
export const job: Controller = reconcilingController('job-controller', workers, (context, queue) => {
  const reconciler = new JobReconciler(context, queue);
  // The queue holds namespace names as well as Job keys.
  return (key) => (key.includes('/') ? reconciler.reconcile(key) : reconciler.releaseOrphans(key));
});

class JobReconciler {
  readonly #context: ControllerContext;
  readonly #queue: WorkQueue;
  readonly #jobs: ResourceClient<Job>;
  readonly #podClient: ResourceClient<Pod>;
  readonly #pods: Dependents<Job, Pod>;
  readonly #allPods: Indexer<Pod>;
  readonly #podControl: PodControl;
  readonly #pastTimes: PastTimes;

  constructor(context: ControllerContext, queue: WorkQueue) {
    this.#context = context;
    this.#queue = queue;
    this.#pastTimes = new PastTimes(context.platform.clock);
    this.#jobs = context.client.resource(jobs);
    this.#podClient = context.client.resource(podResource);
    this.#pods = new Dependents(context, queue, {
      owners: jobs,
      dependents: podResource,
      selectorOf: ({ spec }) => spec.selector,
    });
    this.#podControl = new PodControl(context, queue, this.#pods.expectations);
    this.#allPods = enqueueFrom(context.informers.get(podResource), queue, (pod) =>
      this.#mayBeOrphaned(pod) ? [pod.metadata.namespace ?? ''] : [],
    );
    context.informers
      .get(jobs)
      .addHandler({ deleted: ({ metadata }) => queue.add(metadata.namespace ?? '') });
  }

  /** Removes the tracking finalizer from pods whose Job is gone. Otherwise, they could never be deleted. */
  async releaseOrphans(namespace: string): Promise<void> {
    const candidates = this.#allPods.inNamespace(namespace).filter((pod) => this.#mayBeOrphaned(pod));
    if (candidates.length === 0) return;
    // Confirm with the server, because the Job may not be cached yet (M3 in controller-manager.ts).
    const existing = new Set(
      (await this.#jobs.list({ namespace })).items.map(({ metadata }) => metadata.uid),
    );
    const orphans = candidates.filter((pod) => !existing.has(controllerOf(pod)?.uid ?? ''));
    if (orphans.length < candidates.length) recheckCreation(this.#queue, namespace);
    await this.#setTracked(orphans, false);
  }

  #mayBeOrphaned(pod: Pod): boolean {
    if (!isTracked(pod)) return false;
    const owner = controllerOf(pod);
    if (owner === undefined) return true;
    const cached = this.#pods.owners.get(`${pod.metadata.namespace ?? ''}/${owner.name}`);
    return owner.kind === 'Job' && cached?.metadata.uid !== owner.uid;
  }

  async reconcile(key: ObjectKey): Promise<void> {
    const job = this.#pods.owners.get(key);
    if (job === undefined || (job.spec.managedBy ?? controllerName) !== controllerName) return;
    // Check expectations before reading the cache, so that an event in between is not missed.
    const expectationsSatisfied = this.#pods.expectationsSatisfied(key);
    const isDeleted = job.metadata.deletionTimestamp !== undefined;
    const isOver = isJobFinished(job) || isDeleted;
    const pods = isOver ? this.#pods.controlledBy(job) : await this.#pods.claim(job);
    // A pod that reached the cache only after its Job had finished would otherwise keep running. The pods of
    // a deleted Job are left to the garbage collector, because the deletion may orphan them.
    const late = isOver && !isDeleted ? pods.filter((pod) => isTracked(pod) && isPodActive(pod)) : [];
    if (late.length > 0) return this.#podControl.delete(job, late);
    if (isOver) return this.#setTracked(pods.filter(isTracked), false);
    if (!expectationsSatisfied) return;
    const plan = planJob(job, pods, this.#context.platform.clock.wallMillis(), this.#pastTimes);
    // Write the status first, without retrying on conflict, because it records which pods have been counted.
    // Write it before creating or tracking a pod even if it is unchanged, because the conflict reveals a stale
    // cache, in which a pod that has been counted can be missing.
    if (plan.create.length > 0 || plan.track.length > 0 || !isSameStatus(plan.status, job.status ?? {}))
      await this.#jobs.updateStatus({ ...job, status: plan.status });
    this.#recordEvents(job, plan.status.conditions ?? []);
    await this.#setTracked(plan.release, false);
    await this.#setTracked(plan.track, true);
    if (plan.remove.length > 0) await this.#podControl.delete(job, plan.remove);
    if (plan.create.length > 0) {
      await this.#podControl.create(
        job,
        plan.create.map((attempt) => newPod(job, attempt)),
      );
    }
    if (plan.afterMillis !== undefined) this.#queue.addAfter(key, plan.afterMillis);
  }

  #recordEvents(job: Job, conditions: NonNullable<Job['status']>['conditions'] = []): void {
    const isNew = ({ type }: { type: string }): boolean =>
      !(job.status?.conditions ?? []).some((before) => before.type === type);
    for (const { type, reason = '', message = '' } of conditions.filter(isNew)) {
      if (type === 'Complete') this.#context.recorder.record(job, 'Normal', 'Completed', 'Job completed');
      if (type === 'Failed') this.#context.recorder.record(job, 'Warning', reason, message);
    }
  }

  async #setTracked(pods: readonly Pod[], tracks: boolean): Promise<void> {
    await forEachParallel(pods, async ({ metadata }) => {
      const { name, namespace = '', uid, resourceVersion } = metadata;
      const finalizers = (metadata.finalizers ?? []).filter((each) => each !== trackingFinalizer);
      if (tracks) finalizers.push(trackingFinalizer);
      try {
        const patch = { metadata: { uid, resourceVersion, finalizers } };
        await this.#podClient.patch(name, patch, { type: 'merge', namespace });
      } catch (error) {
        if (!isApiError(error, 'NotFound')) throw error;
      }
    });
  }
}

function newPod(job: Job, { index, failures }: PodToCreate): NewObject<Pod> {
  const { template, completionMode, backoffLimitPerIndex } = job.spec;
  const { name } = job.metadata;
  const finalizers = [...(template.metadata?.finalizers ?? []), trackingFinalizer];
  if (completionMode !== 'Indexed')
    return podFromTemplate(job, template, { generateName: `${name}-`, finalizers });
  const indexLabels = { [indexAnnotation]: `${index}` };
  const pod = podFromTemplate(job, template, {
    generateName: `${name}-${index}-`,
    finalizers,
    labels: { ...template.metadata?.labels, ...indexLabels },
    annotations: {
      ...template.metadata?.annotations,
      ...indexLabels,
      ...(backoffLimitPerIndex !== undefined && failureAnnotations(failures)),
    },
  });
  const containers = pod.spec.containers.map(withIndexVariable);
  const initContainers = (pod.spec.initContainers ?? []).map(withIndexVariable);
  return { ...pod, spec: { ...pod.spec, containers, initContainers, hostname: `${name}-${index}` } };
}

function withIndexVariable(container: Container): Container {
  const { env = [] } = container;
  const variable = {
    name: 'JOB_COMPLETION_INDEX',
    valueFrom: { fieldRef: { fieldPath: `metadata.labels['${indexAnnotation}']` } },
  };
  return env.some(({ name }) => name === variable.name)
    ? container
    : { ...container, env: [...env, variable] };
}
