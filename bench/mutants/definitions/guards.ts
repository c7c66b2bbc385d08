import type { Mutant } from '../mutant.ts';

/** Bugs in the code that protects a cluster from lost hosts, full stores, full disks and revoked nodes. */
export const guardMutants: readonly Mutant[] = [
  {
    name: 'fence-marks-later-boot',
    about: 'A node is marked out of service although its host has booted again since the fence command.',
    edits: [
      { file: 'src/cluster/fencing/fencer.ts', find: ' || bootOf(node) !== bootOf(fenced)', replace: '' },
    ],
    witnesses: ['bench/mutants/witnesses/guards/boot-during-fence.yaml'],
  },
  {
    name: 'quota-ignores-new-object',
    about: 'The quota of objects checks the usage before a creation, so the last object can exceed it.',
    edits: [
      {
        file: 'src/apiserver/storage/object-quota.ts',
        find: 'if (spentShare <= reserve || ',
        replace: 'if (this.#shareOf(before) < 1 || spentShare <= reserve || ',
      },
    ],
    witnesses: ['bench/mutants/witnesses/guards/last-object.yaml'],
  },
  {
    name: 'overfull-volume-forgotten',
    about:
      'A kubelet that restarts forgets the volumes that it has closed, so their pods fill the disk again.',
    edits: [
      {
        file: 'src/kubelet/eviction/disk-guard.ts',
        find: 'guard.#overfull.set(volume.path, volume);',
        replace: 'void volume;',
      },
    ],
    witnesses: ['bench/mutants/witnesses/guards/restart-with-full-volume.yaml'],
  },
  {
    name: 'two-lists-end-hold',
    about: 'The hold after a restore ends with the lists of any two agents, which may both be revoked.',
    edits: [
      {
        file: 'src/cluster/revocation/restore-hold.ts',
        find: 'if (missing.length > 0) {',
        replace: 'if (missing.length > 0 && returned.size < 2) {',
      },
    ],
    witnesses: ['bench/mutants/witnesses/guards/late-agent.yaml'],
  },
];
