import type { Mutant } from '../mutant.ts';

/** Past bugs in the agent, the kubelet and the scheduler. Each mutant reverts a fix. */
export const regressionMutants: readonly Mutant[] = [
  {
    name: 'agent-disk-error-uncaught',
    about: 'An agent that cannot read its state ends with an uncaught exception.',
    edits: [
      {
        file: 'src/cluster/agent/agent.ts',
        find: 'error instanceof NetworkError || error instanceof DiskError;',
        replace: 'error instanceof NetworkError;',
      },
    ],
    witnesses: ['test/sim/found/agent-start-read-error.yaml'],
  },
  {
    name: 'binding-awaits-replaced-claim',
    about: 'The scheduler waits for the binding of a claim that was deleted and created again.',
    edits: [
      {
        file: 'src/scheduler/plugins/volume-binding.ts',
        find: 'current.metadata.uid !== uid',
        replace: 'false',
      },
    ],
    witnesses: ['test/sim/found/claim-replaced-while-binding.yaml'],
  },
  {
    name: 'reboot-reruns-container',
    about: 'After a reboot, the kubelet runs finished containers again.',
    edits: [
      {
        file: 'src/kubelet/pod/worker.ts',
        find: 'lost: lostContainers(this.#pod, this.#status, containers),',
        replace: '',
      },
    ],
    witnesses: ['test/sim/found/reboot-reruns-container.yaml'],
  },
  {
    name: 'reboot-reverts-init-status',
    about: 'After a reboot, the kubelet reports a completed init container as waiting, which is rejected.',
    edits: [
      {
        file: 'src/kubelet/pod/status-writer.ts',
        find: ' && keepingCompletedInitContainers(this.#pod, this.#desired, this.#stored)',
        replace: '',
      },
    ],
    witnesses: ['test/sim/found/reboot-reruns-container.yaml'],
  },
];
