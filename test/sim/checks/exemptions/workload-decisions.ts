/** The exemptions that accept a write of a workload controller. */
import { CronJobRules } from '../../../../sim/checks/checkers/workloads/cronjob-rules.ts';
import { DaemonSetRules } from '../../../../sim/checks/checkers/workloads/daemonset-rules.ts';
import { JobRules } from '../../../../sim/checks/checkers/workloads/job-rules.ts';
import { RolloutBounds } from '../../../../sim/checks/checkers/workloads/rollout-bounds.ts';
import { StatefulSetRules } from '../../../../sim/checks/checkers/workloads/statefulset-rules.ts';
import { FedCluster, object, ready } from '../workloads/workload-facts.ts';
import type { CasesOfExemptions } from './cases.ts';
import { create, createWorkload, runComponent, setImage, templateOf } from './workload-runs.ts';

const guest = { guest: 'app' };
const listed = (message: string | undefined): string[] => (message === undefined ? [] : [message]);
const revisionOf = (owner, name: string, image: string, revision = 1) => ({
  ...object('ControllerRevision', name, { owner, data: { spec: { template: templateOf(image) } } }),
  revision,
});
const readyPod = (owner, name: string, revision: string, spec = {}) =>
  object('Pod', name, {
    owner,
    metadata: { labels: { 'controller-revision-hash': revision } },
    spec,
    status: ready(),
  });

/** A guest prunes the Job of the deleted CronJob `work`, after a CronJob without history was created. */
function pruneInheritedJob(successorName: string, isSuccessorDeleted: boolean): string[] {
  const owner = object('CronJob', 'work');
  const job = object('Job', 'a', { owner, status: { conditions: [{ type: 'Failed', status: 'True' }] } });
  const successor = object('CronJob', successorName, {
    metadata: { uid: 'successor' },
    spec: { failedJobsHistoryLimit: 0 },
  });
  const fed = new FedCluster(new CronJobRules(), owner, job).remove(owner).put(successor);
  if (isSuccessorDeleted) fed.remove(successor);
  return listed(fed.delete('cronjob-controller', job, guest));
}

/** A guest releases a pod that succeeds after 2 s. The Job needs only its pod `ready`. */
function releaseJobPod(name: string, sentAtMillis: number): string[] {
  const owner = object('Job', 'work', {
    spec: { parallelism: 1, completions: 3, template: templateOf('app:0') },
  });
  const pod = (podName: string, status: object, finalizers = ['batch.kubernetes.io/job-tracking']) =>
    object('Pod', podName, { owner, metadata: { finalizers }, status });
  const succeeded = { phase: 'Succeeded' };
  const fed = new FedCluster(
    new JobRules(),
    owner,
    pod('ready', ready()),
    pod('unready', { phase: 'Running' }),
  );
  fed.at(2000).put(pod(name, succeeded)).at(3000);
  return listed(fed.write('job-controller', pod(name, succeeded, []), { ...guest, sentAtMillis }));
}

/** The deleted set `zero` leaves an orphaned second revision, which has the template of `web`. */
function adoptEqualRevision(): Promise<string[]> {
  const zero = { resource: 'statefulsets', object: 'default/zero' };
  const orphan = (index: number) => ({
    at: '13s',
    patch: { resource: 'controllerrevisions', object: index, patch: { metadata: { ownerReferences: null } } },
  });
  return runComponent(
    'statefulset',
    createWorkload('statefulsets'),
    createWorkload('statefulsets', { replicas: 0 }, 'zero', 'app:1'),
    { at: '5s', patch: { ...zero, patch: { spec: { template: templateOf('app:0') } } } },
    { at: '12s', delete: zero },
    orphan(1),
    orphan(2),
  );
}

/** The set `web` gets a second revision of its template from `creator`, and deletes a pod of `podRevision`. */
function replaceEqualPod(creator: string, podRevision: string): string[] {
  const set = (name: string) =>
    object('StatefulSet', name, { spec: { selector: {}, template: templateOf('app:0') } });
  const revision = (owner: string, name: string, number: number) =>
    revisionOf(set(owner), name, 'app:0', number);
  const pod = readyPod(set('web'), 'web-0', podRevision);
  const fed = new FedCluster(
    new StatefulSetRules(),
    set('web'),
    set('other'),
    pod,
    revision('web', 'first', 1),
  );
  fed.put(revision(creator, 'second', 2), revision('web', 'second', 2));
  fed.put(revision('deleted', 'third', 3), revision('other', 'third', 3));
  return listed(fed.delete('statefulset-controller', pod));
}

const surgeOfOne = { rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } };
const deployment = object('Deployment', 'web', {
  spec: { replicas: 2, strategy: surgeOfOne, template: templateOf('new') },
});
const replicaSet = (name: string, replicas: number, owner = deployment) =>
  object('ReplicaSet', name, { owner, spec: { replicas, template: templateOf(name) } });

/** The Deployment already has the three replicas that it may have, and adds one after `prepare`. */
function exceedSurge(prepare: (fed: FedCluster) => FedCluster): string[] {
  const fed = new FedCluster(new RolloutBounds(), deployment, replicaSet('old', 2), replicaSet('middle', 0));
  return listed(prepare(fed).write('deployment-controller', replicaSet('new', 1)));
}

const noSchedule = { spec: { taints: [{ key: 'k', effect: 'NoSchedule' }] } };

/** A DaemonSet with `maxSurge` deletes its old pod on the node `a`, after these changes of its nodes. */
function deleteOldDaemonPod(...changes: object[]): string[] {
  const set = object('DaemonSet', 'web', {
    spec: { template: templateOf('new'), updateStrategy: surgeOfOne },
  });
  const pod = (nodeName: string) => readyPod(set, `web-${nodeName}`, 'old', { nodeName });
  const nodes = ['a', 'b', 'c'].flatMap((name) => [object('Node', name), pod(name)]);
  const fed = new FedCluster(new DaemonSetRules(), set, revisionOf(set, 'old', 'old'), ...nodes);
  return listed(
    fed.put(object('Node', 'c', noSchedule), ...changes).delete('daemon-set-controller', pod('a')),
  );
}

export const workloadDecisionCases: CasesOfExemptions = {
  'exempt-namesake-history': {
    violation: /deleted Job default\/a, but it belongs to no CronJob/,
    needs: () => pruneInheritedJob('work', false),
    otherObject: () => pruneInheritedJob('other', false),
    otherTime: () => pruneInheritedJob('work', true),
  },
  'exempt-released-job-pod': {
    violation: /which has succeeded, but Job default\/work has not recorded it/,
    needs: () => releaseJobPod('unready', 1000),
    otherObject: () => releaseJobPod('ready', 1000),
    otherTime: () => releaseJobPod('unready', 2500),
  },
  'exempt-adopted-revision': {
    violation: /deleted Pod default\/web-0, but .* it has the current template/,
    needs: adoptEqualRevision,
    otherObject: () => replaceEqualPod('web', 'first'),
    otherTime: () => replaceEqualPod('deleted', 'second'),
  },
  'exempt-stale-surge': {
    violation: /Deployment default\/web then has 4 replicas, and may have only 3/,
    needs: () =>
      runComponent(
        'deployment',
        createWorkload('deployments', { replicas: 2, strategy: surgeOfOne }),
        { at: '10s', stale: { resource: 'replicasets', for: '10s' } },
        setImage('11s', 'deployments', 'app:1'),
        setImage('12s', 'deployments', 'app:2'),
      ),
    otherObject: () =>
      exceedSurge((fed) =>
        fed
          .put(replicaSet('middle', 1))
          .lag('replicasets')
          .put(replicaSet('foreign', 1, object('Deployment', 'other'))),
      ),
    otherTime: () => exceedSurge((fed) => fed.put(replicaSet('middle', 1))),
  },
  'exempt-surplus-daemon-pod': {
    violation: /has maxSurge 1, and no available replacement on a/,
    needs: () =>
      runComponent(
        'daemonset',
        create('nodes', 'a'),
        create('nodes', 'b'),
        createWorkload('daemonsets', { updateStrategy: surgeOfOne }),
        { at: '5s', patch: { resource: 'nodes', object: 'a', patch: noSchedule } },
        setImage('10s', 'daemonsets', 'app:1'),
      ),
    otherObject: () => deleteOldDaemonPod(),
    otherTime: () => deleteOldDaemonPod(object('Node', 'a', noSchedule), object('Node', 'a')),
  },
};
