import type { JsonMap } from '../../../src/api/formats/json.ts';
import { assert } from '../../../src/base/assert.ts';
import { plugins as builtInPlugins } from '../../../src/scheduler/plugins/registry.ts';
import { PolicyError } from '../../../src/scheduler/policies/policy-error.ts';
import { BlockingWorker } from '../../../src/host/policies/blocking-worker.ts';
import { killMillisMax } from '../../../src/host/policies/policy-process.ts';
import { connectionTo, noListener } from '../../../src/host/policies/scheduler-configuration.ts';
import type { Outcome, SchedulerRelayData, SchedulerRequest, SchedulerResponse } from './scheduler-relay.ts';

export type Decision = Extract<Outcome, { type: 'bound' | 'unschedulable' }>;
type ExtensionPoint = 'PreEnqueue' | 'QueueSort' | 'Filter' | 'PostFilter' | 'Permit' | 'PreFilter' | 'Score';

export interface SchedulerLaunch {
  readonly words: readonly string[];
  readonly configuration: JsonMap;
  readonly timeoutMillis: number;
  readonly warn: (line: string) => void;
}

/** With these features, a decision would be reported in parts, or reuse scores for a time on the wall clock. */
const timedFeatures = ['SchedulerAsyncPreemption', 'SchedulerAsyncAPICalls', 'OpportunisticBatching'];
/** The plugins of kube-scheduler that drydock lacks. They act only on objects that a replay does not have. */
const idlePlugins = new Set([
  'DynamicResources',
  'NodeDeclaredFeatures',
  'GangScheduling',
  'DeferredPodScheduling',
]);
const inLiveRun = 'run it with `bench replay --on live --scheduler`';

/** kube-scheduler as a child process that is called synchronously, pod by pod. */
export class SchedulerProcess {
  readonly #policy: string;
  readonly #launch: SchedulerLaunch;
  #worker: BlockingWorker<SchedulerRequest, SchedulerResponse> | undefined;
  #plugins: Partial<Record<string, { readonly Enabled: readonly { readonly Name: string }[] | null }>> = {};

  /** @throws PolicyError */
  constructor(policy: string, launch: SchedulerLaunch) {
    this.#policy = policy;
    this.#launch = launch;
    this.#start('eventhandlers=4');
    if (this.ownPluginsAt('Permit').length === 0) return;
    // Only this level logs that a pod waits. It slows every cycle, so other schedulers run without it.
    this.stop();
    this.#start('eventhandlers=4,framework=4');
  }

  /** Returns the names of the enabled plugins, by default of all. */
  pluginsAt(point?: ExtensionPoint): readonly string[] {
    const sets = point === undefined ? Object.values(this.#plugins) : [this.#plugins[point]];
    return [...new Set(sets.flatMap((set) => set?.Enabled ?? []).map(({ Name }) => Name))];
  }

  /** Returns the names of the enabled plugins that are not part of Kubernetes. */
  ownPluginsAt(point: ExtensionPoint): readonly string[] {
    return this.pluginsAt(point).filter(
      (name) => !Object.hasOwn(builtInPlugins, name) && !idlePlugins.has(name),
    );
  }

  /** Delivers the changes and the pod, and waits for the decision. @throws PolicyError */
  decide(request: SchedulerRequest & { type: 'decide' }): Decision {
    const response = this.#request(request, `at pod ${request.pod.metadata.name}`);
    assert(response.type === 'bound' || response.type === 'unschedulable', 'the relay returned no decision');
    return response;
  }

  /** Waits until the scheduler and its descendants are gone. */
  stop(): void {
    this.#worker?.request({ type: 'stop' }, killMillisMax);
    this.#worker?.stop();
    this.#worker = undefined;
  }

  fail(problem: string, log: readonly string[] = []): never {
    this.stop();
    throw new PolicyError(
      this.#policy,
      log.length === 0 ? problem : `${problem}. Its last log lines:\n${log.join('\n')}\n`,
    );
  }

  #start(verbosities: string): void {
    const { words, configuration, timeoutMillis } = this.#launch;
    const data: SchedulerRelayData = {
      words,
      flags: ['-v=2', `--vmodule=${verbosities}`, '--logging-format=text', noListener],
      disabledFeatures: timedFeatures,
      // With more goroutines, the order of the feasible nodes would depend on their speed.
      configuration: { ...configuration, ...connectionTo(''), parallelism: 1 },
      timeoutMillis,
    };
    this.#worker = new BlockingWorker('scheduler-relay', data);
    const response = this.#request({ type: 'start' }, 'at the start');
    assert(response.type === 'started', 'the relay did not start the scheduler');
    this.#plugins = JSON.parse(response.plugins.slice(response.plugins.indexOf('{'))) as never;
  }

  #request(request: SchedulerRequest, when: string): Outcome {
    const { timeoutMillis, warn } = this.#launch;
    const response = this.#worker?.request(request, timeoutMillis + killMillisMax) ?? { type: 'timed-out' };
    const { type, log, unserved = [] } = response;
    for (const what of unserved) warn(`it requests ${what}, which a replay does not serve`);
    if (type === 'failed') this.fail(`${response.problem} (${when})`, log);
    if (type === 'waiting') {
      const names = this.ownPluginsAt('Permit').join(' or ');
      this.fail(
        `plugin ${names} needs the wall clock, because it waits at Permit (${when}): disable it, or ${inLiveRun}`,
      );
    }
    if (type !== 'timed-out') return response;
    const holders = this.ownPluginsAt('PreEnqueue').map(
      (name) => `; plugin ${name} may hold the pod at PreEnqueue`,
    );
    const remedy =
      request.type === 'start'
        ? 'check that it is built on kube-scheduler 1.32 or later'
        : 'if it is only slow, raise its parameter timeout';
    this.fail(`it did not respond for ${timeoutMillis / 1000} s ${when}${holders.join('')}: ${remedy}`, log);
  }
}
