import type { Mutant } from '../mutant.ts';

const witnesses = 'bench/mutants/witnesses/components';

/** Bugs in the API server, informers, the scheduler, the kubelet and service routing. */
export const componentMutants: readonly Mutant[] = [
  {
    name: 'assumed-pods-not-counted',
    about: 'The scheduler does not count a pod on its node until the binding is confirmed.',
    edits: [
      { file: 'src/scheduler/cycle/reservations.ts', find: 'cache.assume(pod, name, devices);', replace: '' },
    ],
    witnesses: [`${witnesses}/full-nodes.yaml`],
    witnessSeeds: 2,
  },
  {
    name: 'spread-counts-terminating-pods',
    about: 'Topology spread counts terminating pods.',
    upstream: 'kubernetes/kubernetes#87621',
    edits: [{ file: 'src/scheduler/plugins/spread-counts.ts', find: 'if (terminating || ', replace: 'if (' }],
    witnesses: [`${witnesses}/spread.yaml`],
    witnessSeeds: 2,
  },
  {
    name: 'one-sided-anti-affinity',
    about: 'The scheduler ignores the anti-affinity of pods that are already placed.',
    edits: [
      {
        file: 'src/scheduler/plugins/inter-pod-affinity.ts',
        find: 'existingAntiAffinity.total(node) > 0',
        replace: 'false',
      },
    ],
    witnesses: [`${witnesses}/anti-affinity.yaml`],
    witnessSeeds: 2,
  },
  {
    name: 'failed-binding-not-retried',
    about: 'A pod whose binding fails does not return to the scheduling queue.',
    upstream: 'kubernetes/kubernetes#49314',
    edits: [
      {
        file: 'src/scheduler/core.ts',
        find: 'this.#queue.returnFailed({ ...placed.entry, pod }, now);',
        replace: '',
      },
    ],
    witnesses: [`${witnesses}/rejected-binding.yaml`],
    witnessSeeds: 2,
  },
  {
    name: 'taint-changes-ignored',
    about: "The scheduler takes a change of a node's taints for a heartbeat.",
    edits: [
      {
        file: 'src/scheduler/scheduler.ts',
        find: 'equalJson(before.spec.taints, after.spec.taints) &&',
        replace: '',
      },
    ],
    witnesses: [`${witnesses}/new-taint.yaml`],
    witnessSeeds: 2,
  },
  {
    name: 'provisioned-volume-not-checked',
    about: 'The scheduler binds a pod without checking where its volume was provisioned.',
    edits: [
      {
        file: 'src/scheduler/plugins/volume-binding.ts',
        find: 'await checkAccessible(bound, plan.node, client);',
        replace: '',
      },
    ],
    witnesses: ['test/sim/found/shared-claim.yaml'],
  },
  {
    name: 'ready-condition-not-restored',
    about: 'The kubelet does not notice that the node controller has marked a pod as not ready.',
    upstream: 'kubernetes/kubernetes#80968',
    edits: [
      {
        file: 'src/kubelet/pod/status-writer.ts',
        find: ' && readyOf(status) === readyOf(this.#written)',
        replace: '',
      },
    ],
    witnesses: [`${witnesses}/brief-partition.yaml`],
    witnessSeeds: 2,
  },
  {
    name: 'terminal-phase-before-exit',
    about: 'The kubelet reports a pod as Failed while its containers are still stopping.',
    upstream: 'kubernetes/kubernetes#106884',
    edits: [
      {
        file: 'src/kubelet/pod/worker.ts',
        find: 'isRunning ? whileRunning(status, this.#pod) : endingWaitingContainers(status)',
        replace: 'status',
      },
    ],
    witnesses: [`${witnesses}/pod-deadline.yaml`],
    witnessSeeds: 2,
  },
  {
    name: 'orphans-survive-restart',
    about: 'A restarted kubelet does not stop the containers of pods that were deleted in the meantime.',
    edits: [{ file: 'src/kubelet/pod/workers.ts', find: 'if (isKnown(config.uid))', replace: 'if (true)' }],
    witnesses: [`${witnesses}/deleted-while-down.yaml`],
    witnessSeeds: 2,
  },
  {
    name: 'terminating-endpoints-ready',
    about: 'A terminating pod stays a ready endpoint.',
    upstream: 'kubernetes/kubernetes#54723',
    edits: [
      {
        file: 'src/controllers/network/endpointslice-decision.ts',
        find: '(serving && !terminating)',
        replace: 'serving',
      },
    ],
    witnesses: [`${witnesses}/slow-stop.yaml`],
    witnessSeeds: 2,
  },
  {
    name: 'pods-marked-not-ready-once',
    about:
      "The node controller marks a lost node's pods as not ready only when the node's condition changes.",
    upstream: 'kubernetes/kubernetes#48681',
    edits: [
      {
        file: 'src/controllers/nodes/node-lifecycle.ts',
        find: 'if (!isNodeReady(updated ?? node))',
        replace: 'if (isNodeReady(node) && !isNodeReady(updated ?? node))',
      },
    ],
    witnesses: [`${witnesses}/lost-node.yaml`],
    witnessSeeds: 2,
  },
  {
    name: 'list-at-resource-version-zero',
    about: 'Informers list at resourceVersion=0, which a stale API server serves from its cache.',
    upstream: 'kubernetes/kubernetes#59848',
    edits: [
      {
        file: 'src/client/reflector.ts',
        find: 'client.list({ ...selection, limit: pageSize.value });',
        replace: "client.list({ ...selection, limit: pageSize.value, resourceVersion: '0' });",
      },
    ],
    witnesses: ['scenarios/stale-statefulset.yaml', `${witnesses}/stale-list.yaml`],
    witnessSeeds: 2,
  },
  {
    name: 'relist-misses-deletions',
    about: 'An informer keeps the objects that are missing from a new list.',
    upstream: 'kubernetes/kubernetes#115620',
    edits: [
      { file: 'src/client/shared-informer.ts', find: '(each) => !listed.has(each)', replace: '() => false' },
    ],
    witnesses: [`${witnesses}/missed-deletion.yaml`],
    witnessSeeds: 2,
  },
  {
    name: 'leader-writes-not-fenced',
    about: "A leader's writes carry no fencing token, so they can take effect after its term.",
    edits: [
      {
        file: 'src/client/http-api-client.ts',
        find: '[fencingTokenHeader]: fencingToken',
        replace: '',
      },
    ],
    witnesses: [`${witnesses}/late-write.yaml`],
    witnessSeeds: 2,
  },
  {
    name: 'disk-attached-twice',
    about: 'A ReadWriteOnce volume is attached to a second node.',
    edits: [
      { file: 'src/controllers/storage/attachment-waits.ts', find: 'if (isAttached || ', replace: 'if (' },
    ],
    witnesses: [`${witnesses}/disk-moves.yaml`],
    witnessSeeds: 1,
  },
  {
    name: 'disk-detached-in-use',
    about: 'A volume is detached without waiting for the kubelet to unmount it.',
    edits: [{ file: 'src/controllers/storage/attach-detach.ts', find: '!inUse.has(name)', replace: 'true' }],
    witnesses: [`${witnesses}/disk-moves.yaml`],
    witnessSeeds: 1,
  },
  {
    name: 'csi-mounts-forgotten',
    about: 'A restarted kubelet ignores the records of its CSI mounts.',
    edits: [
      {
        file: 'src/kubelet/volumes/csi/manager.ts',
        find: 'for (const record of records) this.#start(record);',
        replace: '',
      },
    ],
    witnesses: [`${witnesses}/disk-moves.yaml`],
    witnessSeeds: 1,
  },
  {
    name: 'expired-watch-resumes',
    about: 'The watch cache resumes a watch from before its history instead of responding with status 410.',
    edits: [
      {
        file: 'src/apiserver/watch/event-history.ts',
        find: 'if (revision < this.#evictedRevision) return undefined;',
        replace: '',
      },
    ],
    witnesses: [`${witnesses}/expired-watch.yaml`],
    witnessSeeds: 2,
  },
  {
    name: 'lists-bypass-watch-cache',
    about: 'Consistent lists are read from the store, so that relisting agents overload it.',
    upstream: 'kubernetes/kubernetes#86430',
    edits: [
      {
        file: 'src/apiserver/registry/lister.ts',
        find: 'if (await this.#cache.waitUntilFresh(current))',
        replace: 'if (false)',
      },
    ],
    witnesses: ['scenarios/relist-herd.yaml'],
    witnessSeeds: 1,
  },
  {
    name: 'ca-rotation-ignores-minority',
    about: 'A CA rotation continues without one server, as if a quorum were enough.',
    edits: [
      {
        file: 'src/cluster/ca-rotation/server-rotation.ts',
        find: 'records)).length > 0) return;',
        replace: 'records)).length > 1) return;',
      },
    ],
    witnesses: [`${witnesses}/ca-rotation.yaml`],
    witnessSeeds: 1,
  },
  {
    name: 'ca-rotation-keeps-secret-key',
    about: 'A CA rotation wraps the key of the Secrets again, but does not replace it.',
    edits: [
      {
        file: 'src/cluster/encryption/keyring.ts',
        find: "wrapper.addKey({ ...keyring, keys: [must(first), ...older] }, 'rewriting')",
        replace: '{ ...keyring, keyId: next.id, keys: [first, ...older] }',
      },
    ],
    witnesses: [`${witnesses}/ca-rotation.yaml`],
    witnessSeeds: 1,
  },
];
