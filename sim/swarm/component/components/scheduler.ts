import { isPodActive } from '../../../../src/api/pods/state.ts';
import { claimsOf } from '../../../../src/api/storage/binding.ts';
import type { Pod } from '../../../../src/api/types/pod.ts';
import { keyOf } from '../../../../src/client/informer.ts';
import { nodes, persistentVolumeClaims, persistentVolumes, pods } from '../../../../src/client/resources.ts';
import { createCore } from '../../../../src/scheduler/create-core.ts';
import { queuePolicies } from '../../../../src/scheduler/jobs/policies/registry.ts';
import { policies } from '../../../../src/scheduler/policies/registry.ts';
import { Scheduler } from '../../../../src/scheduler/scheduler.ts';
import { flushMillis } from '../../../checks/checkers/cluster/convergence/pending-pods.ts';
import { volumeProblem } from '../../../checks/checkers/cluster/scheduling-rules.ts';
import { durationMillis } from '../../../cluster/input/schema.ts';
import { generateQueuePolicy } from '../../generate-queue-policy.ts';
import type { Component, Contract } from '../component.ts';
import { electionOf } from '../controller-contract.ts';
import type { Run } from '../run.ts';
import { CheckedCore, schedulerRules } from '../scheduler/checked-core.ts';
import { extenderConfiguration, extenderOf } from '../scheduler/extender.ts';
import { backoffMillisMax, FaultyPolicy, pluginFaults, queueFaults } from '../scheduler/faulty-policy.ts';
import { generateSteps } from '../scheduler/generate.ts';
import { belongsTo, HeldPods } from '../scheduler/held-pods.ts';
import { traitsOf } from '../scheduler/policy-traits.ts';
import { startSurroundings, surroundingActions } from '../scheduler/surroundings.ts';
import { Term, unitOf } from '../scheduler/term.ts';
import { withContainment } from '../stand-ins/containment.ts';
import type { PodRunner } from '../stand-ins/pod-runner.ts';
import { withResponder } from '../stand-ins/remote-calls.ts';
import { durationSchema, keysSchema } from '../value-schemas.ts';

const extenderModes = ['none', 'required', 'ignorable'] as const;

interface Settings {
  readonly extender: (typeof extenderModes)[number];
}

/** The time in which a queue policy must run all jobs. It waits two minutes for pods that do not come back. */
const drainMillis = 600_000;
/** How long a pod runs under a queue policy after the faults. */
const runMillis = 5000;

export const schedulerComponent: Component<Settings> = {
  name: 'scheduler',
  calls: [
    'pods',
    'pods:create',
    'pods:create',
    'pods:patch',
    'pods:delete',
    'persistentvolumeclaims',
    'persistentvolumes',
    'extender',
    'leases',
  ],
  watches: ['pods', 'pods', 'nodes', 'persistentvolumeclaims', 'persistentvolumes', 'csistoragecapacities'],
  limits: ['scheduler.', 'client.'],
  settings: { extender: { enum: extenderModes } },
  actions: {
    ...surroundingActions,
    'break-hook': keysSchema({ hook: { enum: [...pluginFaults, ...queueFaults] }, for: durationSchema }),
  },
  weight: 3,
  twoInstancesShare: 0.15,
  durationsMillis: [10_000, 60_000, 60_000, 400_000],
  generatePolicy: (random) => (random.chance(0.25) ? random.pick(policies).name : undefined),
  generate(plan) {
    generateSteps(plan, 0.35, pluginFaults);
    return { extender: plan.random.chance(0.4) ? plan.random.pick(extenderModes) : 'none' };
  },
  setUp,
};

export const schedulerQueueComponent: Component<Settings> = {
  ...schedulerComponent,
  name: 'scheduler-queue',
  calls: ['pods', 'pods:create', 'pods:create', 'pods:patch', 'pods:delete', 'jobs', 'leases'],
  generatePolicy: (random) => generateQueuePolicy(random, queuePolicies),
  generate(plan) {
    generateSteps(plan, 0.8, queueFaults);
    return { extender: 'none' };
  },
};

function setUp(run: Run, { extender }: Settings): Contract {
  const traits = traitsOf(run.policy);
  run.rules.enable(['kube-scheduler']);
  const election = electionOf(run);
  const { runner, actions } = startSurroundings(run);
  const faulty = new FaultyPolicy(run);
  const breaksHooks = run.scenario.timeline.some((step) => 'break-hook' in step);
  const cores: CheckedCore[] = [];
  let needsFlush = false;
  const held = new HeldPods(traits, run.exemptions);
  /** The last core before the fresh instance. */
  let predecessor: CheckedCore | undefined;
  checkWrites(run, (decision) => cores.some(({ decided }) => decided.has(decision)));
  if (traits.hasQueue) finishPods(run, runner, (uid) => cores.at(-1)?.term.preempted.has(uid) === true);
  run.calls.onOutcome.add(({ body, outcome }) => {
    needsFlush ||= outcome?.error !== undefined && /PodScheduled/.test(JSON.stringify(body));
  });
  return {
    actions: { ...actions, 'break-hook': faulty.breakHook },
    start: (instance, signal) =>
      new Scheduler(withContainment(withResponder(run, instance, extenderOf(run))), {
        ...election.options,
        client: instance.client,
        identity: instance.host.name,
        policy: run.policy,
        ...(breaksHooks && { policy: faulty, onDecision: () => faulty.enter('log') }),
        // A queue policy cannot be combined with extenders.
        ...(extender !== 'none' &&
          !traits.hasQueue && {
            extenders: [
              {
                ...extenderConfiguration,
                ...(extender === 'ignorable' && { ignorable: true, bindVerb: 'bind' }),
              },
            ],
          }),
        createCore(options) {
          cores.push(
            new CheckedCore(
              run,
              new Term(instance.seen, options.needsExtenders !== undefined),
              createCore(options),
              traits,
            ),
          );
          if (run.phase !== 'fresh') predecessor = cores.at(-1);
          return cores.at(-1)!;
        },
      }).run(signal),
    *unsettled() {
      const core = cores.at(-1);
      if (core === undefined) return yield 'no scheduler leads';
      const { term } = core;
      const hasTimer = traits.hasOwnTimers && core.nextWakeMillis() !== undefined;
      held.addHeld(term, hasTimer);
      for (const { pod } of term.placed()) {
        const isPreempted = term.preempted.has(pod.metadata.uid);
        if ((pod.spec.nodeName !== undefined && !isPreempted) || (hasTimer && held.excuses(pod))) continue;
        // The scheduler waits until its watch of the claim times out, which the API's model does not simulate.
        if (!isPreempted && lacksVolume(run, pod)) continue;
        yield `${keyOf(pod)} is ${isPreempted ? 'preempted, but not deleted' : 'assumed, but not bound'}`;
      }
      for (const unit of term.fittingUnits(traits.hasQueue))
        if (!held.excuses(unit[0]!)) yield `there is room for ${unit.map(keyOf)}, which did not start`;
      for (const pod of traits.hasQueue ? [] : term.pending())
        if (term.nominated.has(pod.metadata.uid) && !held.excuses(pod))
          yield `${keyOf(pod)} is nominated, but not bound`;
      held.addUnordered(term);
    },
    settleMillis() {
      const term = cores.at(-1)?.term;
      needsFlush ||= faulty.hasHeldPods;
      needsFlush ||= term?.pending().some(({ metadata }) => term.nominated.has(metadata.uid)) === true;
      return election.settleMillis + (needsFlush ? flushMillis : 0) + (traits.hasQueue ? drainMillis : 0);
    },
    notices: () =>
      held.wasGranted
        ? ['waiting pods were not checked, because the policy or a blocked job may hold them']
        : [],
    backoffMillisMax,
    isRoutine({ resource, after, object }) {
      // Each attempt may report another reason why a pod waits.
      if (resource === 'pods' && after !== undefined && !(after as Pod).spec.nodeName) return true;
      if (held.excusesWrite(object, cores.at(-1)!.term)) return true;
      const abandoned = run.phase === 'fresh' ? predecessor?.gangs.unfinishedResizes() : undefined;
      const pod = abandoned?.find((one) => belongsTo(object, one));
      return pod !== undefined && run.exemptions.grant('exempt-abandoned-resize', unitOf(pod), true);
    },
  };
}

/** Checks that each stored write carries out a decision about that very object. */
function checkWrites(run: Run, wasDecided: (decision: string) => boolean): void {
  const check = (holds: boolean, message: string): void =>
    run.check(schedulerRules['intended-writes'], holds, () => message);
  run.onChange(pods, ({ key, object: pod }, call) => {
    const { uid } = pod.metadata;
    const isMarked = pod.status?.conditions?.some(({ type }) => type === 'DisruptionTarget') === true;
    if (isMarked) check(wasDecided(uid), `${key} was marked for preemption, but is not a victim`);
    if (call?.subresource !== 'binding') return;
    check(
      wasDecided(`${uid} ${pod.spec.nodeName}`),
      `${key} was bound to a node that was not selected for it`,
    );
    const { seen } = call.instance;
    const versions = seen.history(nodes, pod.spec.nodeName!);
    for (const name of claimsOf(pod)) {
      const isUsable = seen
        .history(persistentVolumeClaims, `${pod.metadata.namespace}/${name}`)
        .flatMap(({ object }) => seen.history(persistentVolumes, object.spec.volumeName ?? ''))
        .some((volume) => versions.some((node) => !volumeProblem(volume.object, node.object)));
      check(isUsable, `${key} was bound before its claim had a volume on its node`);
    }
  });
}

/** Lets all pods succeed after the faults, so that every job gets its turn, whatever the policy's order. */
function finishPods(run: Run, runner: PodRunner, isPreempted: (uid: string) => boolean): void {
  const finish = (): void => {
    for (const pod of run.api.list(pods))
      if (isPodActive(pod) && !isPreempted(pod.metadata.uid)) runner.setState(pod, 'succeeded');
    run.after(runMillis, finish);
  };
  run.after(durationMillis(run.scenario.duration) + runMillis, finish);
}

/** Reports whether a claim of the pod names a volume that does not exist. */
function lacksVolume({ api }: Run, pod: Pod): boolean {
  return claimsOf(pod).some((name) => {
    const claim = api.find(persistentVolumeClaims, `${pod.metadata.namespace}/${name}`);
    const volumeName = claim?.spec.volumeName;
    return volumeName !== undefined && api.find(persistentVolumes, volumeName) === undefined;
  });
}
