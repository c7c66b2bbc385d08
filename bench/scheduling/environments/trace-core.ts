import type { Node } from '../../../src/api/types/node.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import { must } from '../../../src/base/assert.ts';
import type { Input } from '../../../src/scheduler/core.ts';
import { createCore, type ClusterCore, type SchedulerAction } from '../../../src/scheduler/create-core.ts';
import { gangLabels, gangOf } from '../../../src/scheduler/cycle/gang.ts';
import type { Plugin, Profile, QueuedPod } from '../../../src/scheduler/framework.ts';
import type { AdmissionOptions } from '../../../src/scheduler/jobs/admission/job-admission.ts';
import { isCustomPlugin } from '../../../src/scheduler/jobs/job-placer.ts';
import type { JobSpec } from '../../../src/scheduler/jobs/job.ts';
import type { PodView } from '../../../src/scheduler/state/pod-view.ts';
import { residentPods } from '../replay/residents.ts';
import type { RunScope } from './driver/run-scope.ts';
import type { Workload } from './driver/trace-driver.ts';
import { TraceObjects, type PodSource } from './driver/trace-objects.ts';

const schedulerName = 'default-scheduler';

/**
 * A scheduler core that shows a policy the trace's own clock, names and labels, as a replay does. It undoes the
 * conversions of TraceObjects in its inputs, and applies them to its actions.
 */
export class TraceCore implements ClusterCore {
  readonly #options: AdmissionOptions;
  readonly #workload: Workload;
  readonly #scope: RunScope;
  readonly #objects: TraceObjects;
  readonly #profile: Profile;
  /** The trace's nodes, by their names in the API. */
  readonly #nodes: ReadonlyMap<string, Node>;
  /** The existing pods by uid, with their names in the API. */
  readonly #pods = new Map<string, PodSource & { readonly apiName: string }>();
  /** Created at the first pod, because the trace's clock does not run before that. */
  #core: ClusterCore | undefined;
  readonly #earlyInputs: Input[] = [];

  constructor(options: AdmissionOptions, workload: Workload, scope: RunScope) {
    this.#options = options;
    this.#workload = workload;
    this.#scope = scope;
    this.#objects = new TraceObjects(workload.trace, scope);
    this.#profile = must(options.profiles.get(scope.schedulerName));
    this.#nodes = new Map(workload.trace.nodes.map((node) => [this.#apiNode(node.metadata.name), node]));
  }

  nextWakeMillis(): number | undefined {
    return this.#core?.nextWakeMillis();
  }

  pendingCounts(): ReturnType<ClusterCore['pendingCounts']> {
    return this.#core?.pendingCounts() ?? { active: 0, backoff: 0, unschedulable: 0, gated: 0 };
  }

  step(input: Input): readonly SchedulerAction[] {
    const restored = this.#restoreInput(input);
    if (restored === undefined) return [];
    if (input.type === 'pod') this.#core ??= this.#createCore(input.atMillis);
    if (this.#core === undefined && input.type !== 'decide') this.#earlyInputs.push(restored);
    const actions = this.#core?.step(restored).map((action) => this.#apiAction(action)) ?? [];
    if (input.type === 'pod-gone') this.#pods.delete(input.pod.metadata.uid);
    return actions;
  }

  #createCore(atMillis: number): ClusterCore {
    const { timeScale } = this.#workload;
    const originMillis = this.#traceMillisOf(must(this.#options.wallOffsetMillis));
    const snapshotTime = (millis: number): number => originMillis + millis * timeScale;
    const plugins = this.#profile.plugins.map(({ plugin, weight }) => ({
      plugin: isCustomPlugin(plugin) ? inTraceTime(plugin, snapshotTime, timeScale) : plugin,
      weight,
    }));
    const compare = (a: PodView, b: PodView): number => {
      const [one, other] = [must(this.#pods.get(a.uid)), must(this.#pods.get(b.uid))];
      return one.index - other.index || one.podIndex - other.podIndex;
    };
    const core = createCore({
      ...this.#options,
      profiles: new Map([[schedulerName, { ...this.#profile, plugins }]]),
      snapshotTime,
      trace: { originMillis, compare, restate: (spec) => this.#restoreJob(spec) },
    });
    const { trace, series } = this.#workload;
    if (series !== undefined)
      core.step({ type: 'object', kind: 'series', name: '', value: () => series, atMillis });
    for (const input of this.#earlyInputs.splice(0)) core.step(input);
    for (const input of trace.objects ?? []) core.step({ ...input, atMillis });
    for (const pod of trace.nodes.flatMap((node) => residentPods(trace, node)))
      core.step({ type: 'pod', pod, atMillis });
    return core;
  }

  #traceMillisOf(wallMillis: number): number {
    const { trace, clockLink, timeScale } = this.#workload;
    return trace.jobs[0]!.submitMillis + (wallMillis - must(clockLink.startWallMillis)) * timeScale;
  }

  /** Returns undefined for an object that is not from the trace. */
  #restoreInput(input: Input): Input | undefined {
    if (input.type === 'node') return { ...input, node: must(this.#nodes.get(input.node.metadata.name)) };
    if (input.type === 'node-gone') return { ...input, name: this.#traceNode(input.name) };
    if (input.type === 'object') return undefined;
    if (input.type !== 'pod' && input.type !== 'pod-gone') return input;
    const { uid, name: apiName } = input.pod.metadata;
    const source = this.#objects.sourceOf(apiName);
    if (source === undefined) return undefined;
    this.#pods.set(uid, { ...source, apiName });
    return { ...input, pod: this.#restorePod(input.pod, source) };
  }

  #restorePod({ metadata, spec, status, ...pod }: Pod, { job, jobName, podIndex }: PodSource): Pod {
    const template = job.pods?.[podIndex] ?? job.pod;
    const { namespace = '', labels, ownerReferences = [] } = template.metadata;
    const gang = gangOf({ namespace, labels: metadata.labels ?? {} });
    // Job admission converts timestamps itself, and would exempt pods of the highest priorities from the policy.
    const hasQueue = this.#profile.queue !== undefined;
    const restoreTime = (text: string): string =>
      hasQueue
        ? text
        : new Date(Math.max(job.submitMillis, this.#traceMillisOf(Date.parse(text)))).toISOString();
    return {
      ...pod,
      metadata: {
        ...metadata,
        namespace,
        ownerReferences,
        name: (gang?.podCountMin ?? 1) > 1 ? `${jobName}-${podIndex}` : jobName,
        labels: { ...labels, ...(gang && gangLabels(jobName, gang.podCountMin)) },
        creationTimestamp: restoreTime(metadata.creationTimestamp),
      },
      spec: {
        ...spec,
        ...template.spec,
        schedulerName,
        nodeSelector: template.spec.nodeSelector ?? {},
        tolerations: template.spec.tolerations ?? [],
        priority: (hasQueue ? spec : template.spec).priority ?? 0,
        ...(spec.nodeName && { nodeName: this.#traceNode(spec.nodeName) }),
      },
      status: {
        ...status,
        ...(status?.startTime && { startTime: restoreTime(status.startTime) }),
        ...(status?.nominatedNodeName && { nominatedNodeName: this.#traceNode(status.nominatedNodeName) }),
      },
    };
  }

  #restoreJob(spec: JobSpec): JobSpec {
    const { recorder } = this.#workload;
    const { job, jobName, index } = must(this.#pods.get(spec.pod.uid));
    const templates = recorder.podsOf(index);
    const pods = must(spec.pods).map((pod) => {
      const { shape } = templates?.[must(this.#pods.get(pod.uid)).podIndex] ?? recorder.podOf(index);
      return { ...pod, shape };
    });
    const { labels, estimateMillis } = job;
    // A job with dependencies is submitted when they have completed.
    const submitMillis =
      job.after === undefined ? job.submitMillis : Math.max(job.submitMillis, spec.submitMillis);
    return { ...spec, name: jobName, submitMillis, estimateMillis, labels, pod: pods[0]!, pods };
  }

  #apiAction(action: SchedulerAction): SchedulerAction {
    switch (action.type) {
      case 'bind':
        return { ...action, pod: this.#apiPod(action.pod), node: this.#apiNode(action.node) };
      case 'reject': {
        const nominatedNode = action.nominatedNode && this.#apiNode(action.nominatedNode);
        return { ...action, pod: this.#apiPod(action.pod), nominatedNode };
      }
      case 'evict': {
        const victims = action.victims.map((victim) => this.#apiPod(victim));
        return {
          ...action,
          victims,
          preemptor: this.#apiPod(action.preemptor),
          node: this.#apiNode(action.node),
        };
      }
      case 'preempt':
        return { ...action, victim: this.#apiPod(action.victim) };
      default:
        return action;
    }
  }

  /** A pod that was deleted keeps its name from the trace, so that requests for it fail as they should. */
  #apiPod(pod: PodView): PodView {
    const { namespace } = this.#scope;
    const name = this.#pods.get(pod.uid)?.apiName ?? pod.name;
    const shape = { ...pod.shape, namespace, schedulerName: this.#scope.schedulerName };
    return { ...pod, name, key: `${namespace}/${name}`, shape };
  }

  #apiNode(name: string): string {
    return must(this.#objects.nodes.get(name)?.metadata.name);
  }

  #traceNode(apiName: string): string {
    return this.#nodes.get(apiName)?.metadata.name ?? apiName;
  }
}

/** Converts the times that a plugin exchanges with the pod queue, which runs in the scheduler's time. */
function inTraceTime(plugin: Plugin, toTrace: (millis: number) => number, timeScale: number): Plugin {
  if ((plugin.less ?? plugin.permit) === undefined) return plugin;
  const convert = (entry: QueuedPod): QueuedPod => ({
    ...entry,
    queuedAtMillis: toTrace(entry.queuedAtMillis),
  });
  const less: Plugin['less'] = (a, b) => plugin.less!(convert(a), convert(b));
  const permit: Plugin['permit'] = (...all) => {
    const result = plugin.permit!(...all);
    return result !== undefined && 'waitMillis' in result
      ? { ...result, waitMillis: result.waitMillis / timeScale }
      : result;
  };
  return { ...plugin, ...(plugin.less && { less }), ...(plugin.permit && { permit }) };
}
