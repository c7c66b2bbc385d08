import { describe, expect, it } from 'vitest';

import { DisruptionBudgets } from '../../../../sim/checks/checkers/workloads/disruption-budgets.ts';
import { JustifiedDeletions } from '../../../../sim/checks/checkers/workloads/justified-deletions.ts';
import { OwnershipRules } from '../../../../sim/checks/checkers/workloads/ownership-rules.ts';
import { formatTime } from '../../../../src/api/formats/time.ts';
import type { ApiObject } from '../../../../src/api/types/meta.ts';
import { FedCluster, object, ready, terminating } from './workload-facts.ts';

const user = 'user:alice';
const set = object('ReplicaSet', 'web', { spec: { replicas: 3 } });
const withFinalizers = (one: ApiObject, ...finalizers: string[]): ApiObject => ({
  ...one,
  metadata: { ...one.metadata, finalizers },
});

describe('disruption-budgets', () => {
  const budget = (status: object): ApiObject =>
    object('PodDisruptionBudget', 'pdb', { spec: { selector: {}, maxUnavailable: '1%' }, status });
  const pod = (name: string, status = ready()): ApiObject => object('Pod', name, { owner: set, status });
  const eviction = { verb: 'create', subresource: 'eviction', name: 'a' } as const;
  const cluster = (status: object): FedCluster =>
    new FedCluster(new DisruptionBudgets(), set, budget(status), pod('a'), pod('b'), pod('c'));
  const charged = budget({ disruptionsAllowed: 0, disruptedPods: { a: formatTime(0) } });

  it('requires an eviction of a ready pod to use an allowed disruption', () => {
    const fed = cluster({ disruptionsAllowed: 1 });
    fed.write(user, charged, eviction);
    expect(fed.delete(user, pod('a'), eviction)).toBeUndefined();
    expect(fed.delete(user, pod('b'))).toBeUndefined();
    expect(fed.delete(user, pod('c'), eviction)).toContain(
      'evicted Pod default/c without using a disruption',
    );
    expect(cluster({}).write(user, charged, eviction)).toContain('allows no disruptions');
    const pending = pod('a', { phase: 'Pending' });
    expect(cluster({}).put(pending).delete(user, pending, eviction)).toBeUndefined();
  });

  it('does not count an evicted pod as healthy, even in a stale cache', () => {
    const allow = (fed: FedCluster): string | undefined =>
      fed.write('disruption-controller', budget({ disruptionsAllowed: 1 }));
    expect(allow(cluster({}).lag('pods').put(pod('a', {})))).toBeUndefined();
    expect(allow(cluster({}).put(pod('a', {})))).toContain('which has 2 healthy pods and needs 2');
    expect(allow(cluster({}).lag('pods').put(charged))).toContain('which has 2 healthy pods and needs 2');
  });
});

describe('justified-deletions', () => {
  const tolerations = [{ key: 'repair', operator: 'Exists', tolerationSeconds: 10 }];
  const spec = { nodeName: 'n', tolerations, terminationGracePeriodSeconds: 30 };
  const pod = object('Pod', 'a', { owner: set, spec });
  const node = (...keys: string[]): ApiObject =>
    object('Node', 'n', { spec: { taints: keys.map((key) => ({ key, effect: 'NoExecute' })) } });
  const namespace = object('Namespace', 'default');
  const cluster = (...objects: ApiObject[]): FedCluster =>
    new FedCluster(new JustifiedDeletions(), namespace, node(), set, pod, ...objects);

  it.each([
    [
      'generic-garbage-collector',
      'its owner ReplicaSet default/web still exists',
      (fed: FedCluster) => fed.remove(set),
    ],
    [
      'namespace-controller',
      'its namespace is not being deleted',
      (fed: FedCluster) => fed.put(terminating(namespace)),
    ],
    ['pod-garbage-collector', 'its node n exists', (fed: FedCluster) => fed.remove(node())],
    ['node-controller', 'it tolerates all NoExecute taints', (fed: FedCluster) => fed.put(node('other'))],
    [
      'system:kube-scheduler',
      'has a priority above 0',
      (fed: FedCluster) => fed.put(object('Pod', 'b', { spec: { priority: 1 } })),
    ],
  ])('requires a reason of %s', (author, problem, giveReason) => {
    expect(cluster().delete(author, pod)).toContain(problem);
    expect(giveReason(cluster()).delete(author, pod)).toBeUndefined();
  });

  it('restarts tolerationSeconds unless the controller missed that the taint was removed', () => {
    const evict = (fed: FedCluster) => {
      fed.at(2000).put(node()).lagging.clear();
      return fed.at(8000).put(node('repair')).at(12_000).delete('node-controller', pod);
    };
    expect(evict(cluster(node('repair')))).toContain('for 10000 ms');
    expect(evict(cluster(node('repair')).lag('nodes'))).toBeUndefined();
  });

  it('waits for tolerationSeconds', () => {
    expect(cluster(node('repair')).at(9000).delete('node-controller', pod)).toContain('for 10000 ms');
    expect(cluster(node('repair')).at(10_010).delete('node-controller', pod)).toBeUndefined();
  });

  it('lets only the kubelet end the grace period, and only of a terminating pod', () => {
    const forced = { deletion: { gracePeriodSeconds: 0 } };
    expect(cluster(terminating(pod)).delete('system:node:n', pod, forced)).toBeUndefined();
    expect(cluster().delete('system:node:n', pod, forced)).toContain('may only complete a deletion');
    expect(cluster().delete('statefulset-controller', pod, forced)).toContain('grace period of 30 s');
    expect(cluster().delete(user, pod, forced)).toBeUndefined();
  });

  it('ignores an object that the API server removes together with the deleted one', () => {
    const address = object('IPAddress', '10.96.0.5', { metadata: { namespace: undefined as never } });
    const deletion = { verb: 'delete', name: 'web', deletion: {} } as const;
    expect(cluster(address).write('namespace-controller', address, deletion, 'DELETED')).toBeUndefined();
  });

  it('lets the provisioner delete its cleanup pod only after it has finished', () => {
    const metadata = {
      ownerReferences: [
        { apiVersion: 'example.com/v1', kind: 'Operator', name: 'o', uid: 'o' },
        { apiVersion: 'v1', kind: 'PersistentVolume', name: 'v', uid: 'v' },
      ],
    };
    const deleteIn = (phase: string) => {
      const cleaner = object('Pod', 'remove-v', { metadata, spec: {}, status: { phase } });
      return cluster(cleaner).delete('persistent-volume-binder', cleaner);
    };
    expect(deleteIn('Failed')).toBeUndefined();
    expect(deleteIn('Running')).toContain('no rule lets it delete');
  });

  it('protects only the oldest ReplicaSet of the current template', () => {
    const template = { spec: { containers: [] } };
    const owner = object('Deployment', 'web', { spec: { template, revisionHistoryLimit: 0 } });
    const twins = ['a', 'b'].map((name) =>
      object('ReplicaSet', name, { owner, spec: { template, replicas: 0 } }),
    );
    const prune = (twin: ApiObject) =>
      new FedCluster(new JustifiedDeletions(), owner, ...twins).delete('deployment-controller', twin);
    expect(prune(twins[0])).toContain('it is not an old ReplicaSet');
    expect(prune(twins[1])).toBeUndefined();
  });

  it('protects claims, volumes and finished Jobs', () => {
    const claim = object('PersistentVolumeClaim', 'data');
    expect(cluster(claim).delete('statefulset-controller', claim)).toContain('no rule lets it delete');
    const volume = object('PersistentVolume', 'v', {
      spec: { claimRef: { uid: 'data' }, persistentVolumeReclaimPolicy: 'Delete' },
    });
    expect(cluster(volume).delete('persistent-volume-binder', volume)).toBeUndefined();
    expect(cluster(volume, claim).delete('persistent-volume-binder', volume)).toContain('data still exists');
    const conditions = [{ type: 'Complete', status: 'True', lastTransitionTime: formatTime(0) }];
    const job = object('Job', 'j', { spec: { ttlSecondsAfterFinished: 5 }, status: { conditions } });
    expect(cluster(job).at(5000).delete('ttl-after-finished-controller', job)).toBeUndefined();
    expect(cluster(job).at(4000).delete('ttl-after-finished-controller', job)).toContain('expires only at');
  });
});

describe('ownership-rules', () => {
  const pod = object('Pod', 'a', { owner: set });
  const cluster = (...objects: ApiObject[]): FedCluster => new FedCluster(new OwnershipRules(), ...objects);

  it('checks what the API server does with a delete request', () => {
    const kept = withFinalizers(pod, 'example.com/keep');
    const removal = { verb: 'delete', deletion: {} } as const;
    expect(cluster(kept).write(user, kept, removal, 'DELETED')).toContain('in spite of its finalizer');
    expect(cluster(pod).delete(user, pod, { deletion: { preconditions: { uid: 'b' } } })).toContain(
      'but its UID is a',
    );
    const orphan = { deletion: { propagationPolicy: 'Orphan' } };
    expect(cluster(set, pod).delete(user, set, orphan)).toContain('did not get the finalizer orphan');
    expect(cluster(set, pod).delete(user, withFinalizers(set, 'orphan'), orphan)).toBeUndefined();
  });

  it('keeps a foreground deletion waiting for the dependents that the collector can see', () => {
    const release = (fed: FedCluster): string | undefined => {
      fed.write('replicaset-controller', pod);
      return fed.write('generic-garbage-collector', terminating(set));
    };
    const waiting = withFinalizers(terminating(set), 'foregroundDeletion');
    expect(release(cluster(waiting))).toContain('Pod default/a still depends on it');
    expect(release(cluster(waiting).lag('pods'))).toBeUndefined();
  });

  it('reports an adoption for a deleted owner, even with a stale cache', () => {
    const orphan = object('Pod', 'a');
    expect(cluster(set, orphan).write('replicaset-controller', pod)).toBeUndefined();
    const stale = cluster(set, orphan).lag('replicasets').put(terminating(set));
    expect(stale.write('replicaset-controller', pod)).toContain('which had already been deleted');
  });
});
