import { formatTime } from '../../../../src/api/formats/time.ts';
import { allContainers } from '../../../../src/api/pods/all-containers.ts';
import {
  isPodReady,
  isPodTerminal,
  isPodTerminating,
  readyCondition,
} from '../../../../src/api/pods/state.ts';
import type { Container, Pod } from '../../../../src/api/types/pod.ts';
import { keyOf } from '../../../../src/client/informer.ts';
import { pods } from '../../../../src/client/resources.ts';
import { nodeOf } from '../../../checks/checkers/workloads/daemonset-rules.ts';
import { choose } from '../actions.ts';
import type { Actions } from '../component.ts';
import type { Choice } from '../plan.ts';
import type { Run } from '../run.ts';
import { choiceSchema, countSchema, keysSchema } from '../value-schemas.ts';

type PodState = keyof typeof phases;

interface PodRunnerOptions {
  /** The longest time for each of binding, starting and terminating a pod. Defaults to 2 seconds. */
  readonly stepMillisMax?: number;
  /** Returns the nodes for a pod that is not pinned to one. Without any, it stays pending. Defaults to three. */
  readonly nodesFor?: (pod: Pod) => readonly string[];
  /** Reports whether a pod can be bound at all, even if it is pinned. Defaults to true. */
  readonly fits?: (pod: Pod) => boolean;
  /** Returns the state in which a pod starts, or undefined to leave it pending. Defaults to `ready`. */
  readonly startsAs?: (pod: Pod) => PodState | undefined;
}

const phases = {
  ready: 'Running',
  unready: 'Running',
  restarted: 'Running',
  succeeded: 'Succeeded',
  disrupted: 'Failed',
  failed: 'Failed',
} as const;

export const podRunnerActions = {
  'pod-state': keysSchema(
    { pod: choiceSchema, state: { enum: Object.keys(phases) } },
    { exitCode: countSchema },
  ),
};

/**
 * Stands in for the scheduler and the kubelets: it binds, starts and terminates pods after random delays. It does
 * not use FakePod, because a scenario must be able to end any pod in any phase, whatever its restart policy.
 */
export class PodRunner {
  /** `pod-state` changes the state of a bound pod. */
  readonly actions: Actions = {
    'pod-state': ({ pod, state, exitCode }: { pod: Choice; state: PodState; exitCode?: number }) =>
      this.setState(choose(this.#run.api, pods, pod), state, exitCode),
  };
  readonly #run: Run;
  readonly #options: PodRunnerOptions;
  #addresses = 0;

  constructor(run: Run, options: PodRunnerOptions = {}) {
    this.#run = run;
    this.#options = options;
    const random = run.world.random.stream('pod-runner/delays');
    run.onChange(pods, ({ after }) => {
      if (after !== undefined && (after.status?.phase === 'Pending' || isPodTerminating(after)))
        run.after(random.between(0, options.stepMillisMax ?? 2000), () => this.#advance(after));
    });
  }

  /** Writes a status as a kubelet would. Does nothing if the pod is gone, unbound or finished. */
  setState(known: Pod, state: PodState, exitCode = phases[state] === 'Failed' ? 1 : 0): void {
    const { api } = this.#run;
    const pod = this.#current(known);
    if (pod?.spec.nodeName === undefined || isPodTerminal(pod)) return;
    const now = formatTime(api.wallMillis());
    const ready = state === 'ready';
    const { startTime = now, podIP = this.#nextAddress(), conditions = [] } = pod.status ?? {};
    const lastTransitionTime = (isPodReady(pod) === ready && readyCondition(pod)?.lastTransitionTime) || now;
    const culprit = this.#run.world.random.stream('pod-runner/exits').pick(allContainers(pod.spec)).name;
    const stateOf = (name: string) =>
      phases[state] === 'Running'
        ? { running: { startedAt: startTime } }
        : {
            terminated: { exitCode: name === culprit ? exitCode : 0, startedAt: startTime, finishedAt: now },
          };
    const restartCount =
      (pod.status?.containerStatuses?.[0]?.restartCount ?? 0) + Number(state === 'restarted');
    const statusOf = ({ name, image }: Container) => ({
      name,
      state: stateOf(name),
      lastState: {},
      ready,
      restartCount,
      image,
      imageID: '',
    });
    const status = {
      ...pod.status,
      phase: phases[state],
      conditions: [
        ...conditions.filter(({ type }) => type !== 'Ready'),
        ...(state === 'disrupted' ? [{ type: 'DisruptionTarget', status: 'True' }] : []),
        { type: 'Ready', status: ready ? 'True' : 'False', lastProbeTime: null, lastTransitionTime },
      ],
      podIP,
      podIPs: pod.status?.podIPs ?? [{ ip: podIP }],
      startTime,
      containerStatuses: pod.spec.containers.map(statusOf),
      initContainerStatuses: pod.spec.initContainers?.map(statusOf),
    };
    api.put(pods, { ...pod, status });
  }

  #advance(known: Pod): void {
    const { api, world } = this.#run;
    const { nodesFor = () => ['node-1', 'node-2', 'node-3'], startsAs = () => 'ready' as const } =
      this.#options;
    const pod = this.#current(known);
    if (pod === undefined) return;
    if (isPodTerminating(pod)) {
      if (isPodTerminal(pod)) api.delete(pods, keyOf(pod), { gracePeriodSeconds: 0 });
      else if (world.random.stream('pod-runner/exits').chance(0.3)) this.setState(pod, 'succeeded');
      else this.setState(pod, 'failed', 143);
    } else if (pod.spec.nodeName === undefined) {
      const pinned = nodeOf(pod);
      const nodes = pinned === '' ? nodesFor(pod) : [pinned];
      if (nodes.length > 0 && this.#options.fits?.(pod) !== false)
        api.put(pods, {
          ...pod,
          spec: { ...pod.spec, nodeName: world.random.stream('pod-runner/nodes').pick(nodes) },
        });
    } else if (pod.status?.phase === 'Pending') {
      const state = startsAs(pod);
      if (state !== undefined) this.setState(pod, state);
    }
  }

  #current(known: Pod): Pod | undefined {
    const pod = this.#run.api.find(pods, keyOf(known));
    return pod?.metadata.uid === known.metadata.uid ? pod : undefined;
  }

  #nextAddress(): string {
    const count = this.#addresses++;
    return `10.42.${Math.floor(count / 250)}.${1 + (count % 250)}`;
  }
}
