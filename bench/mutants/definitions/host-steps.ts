import type { Mutant } from '../mutant.ts';

/** Bugs in the steps that an operator runs on hosts. */
export const hostStepMutants: readonly Mutant[] = [
  {
    name: 'removal-checked-only-on-request',
    about:
      'The quorum check of a removal is not repeated after the linearizable read, so two removals at once break the quorum.',
    edits: [
      {
        file: 'src/etcd/membership/reconfigurer.ts',
        find: 'await this.#propose(removeMember(id), check);',
        replace: 'await this.#propose(removeMember(id), () => undefined);',
      },
    ],
    witnesses: ['bench/mutants/witnesses/history/two-removals.yaml'],
    witnessSeeds: 10,
  },
];
