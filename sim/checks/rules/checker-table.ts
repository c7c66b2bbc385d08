/** The sentences of the checkers in sim/checks/checkers, and the components in which they run. */

import { defineRules, withRequirement } from './rule.ts';
import type { Violation } from '../../cluster/observations.ts';

export const checkerTable = {
  ...defineRules('Store', {
    'election-safety': 'A term has at most one leader.',
    'log-matching': 'Logs with the same index and term have the same entry and prefix.',
    'leader-completeness': 'A new leader has every committed entry.',
    'state-machine-safety': 'All members apply the same entries and reach the same state.',
    'durable-before-ack': 'Votes, entries and snapshots are durable before they are acknowledged or applied.',
    'vote-rules': "Votes and elections follow Raft's rules, including pre-vote.",
    'commit-rules': "Commits and membership changes follow Raft's rules.",
    'read-index-rules': 'A read index covers all committed entries, and a majority has confirmed its leader.',
    monotonic: "A member's applied index, revision, durable term and commit index never decrease.",
    'hash-kv-equal': 'Members with the same compaction have the same HashKV at the same revision.',
    'no-lost-ack': "Every acknowledged write is in the store's history.",
    linearizable: "The clients' history is linearizable.",
    'no-time-travel': 'A connection never observes an older revision than before.',
    'watch-guarantees': 'Each watch receives every change once, in order, atomically and in time.',
    'watch-gap-free': 'Each watch receives every change, as `watch-guarantees` requires.',
    'lease-rules': 'No lease expires early or reappears, and its keys are deleted atomically with it.',
    'auth-rules': 'No read or write succeeds without a current permission.',
    'mutual-exclusion': "A lock has one holder, and no earlier holder's write follows a later holder's.",
    'snapshots-match': 'A snapshot equals the store at its revision.',
    'version-rules': 'The cluster version suits all members and log entries, and falls only on request.',
    'store-responses': 'Each result of the store equals that of a model at some time during the call.',
    'backup-rules': 'A backup durably holds all earlier writes, and a restore is atomic and repeatable.',
  }),
  ...defineRules('Cluster', {
    'cluster-converges': 'After the faults, the cluster reaches its desired state and stays in it.',
    'api-consistent': "Lists and watches match the store's history, and are as recent as requested.",
    'api-responses': "The store's history and the API's rules explain each response and watch event.",
    'no-lost-update': 'No update is based on a stale read.',
    'quota-enforced': 'No object is admitted beyond a quota.',
    'caches-forward': "An informer's cache never moves back, and its list includes all earlier changes.",
    'no-zombie-writes': "No write of a former leader takes effect after its successor's first write.",
    'no-hot-loop': 'No group of objects changes more often than its size, its owner and its pods explain.',
    'no-double-bind': "A pod's node never changes.",
    'no-overcommit': 'A pod is bound only to a node on which the requests of all pods fit.',
    'valid-placement': "A binding satisfies the pod's hard constraints.",
    'claims-stay-bound': "A claim's volume is bound to no other claim, and exists as long as the claim.",
    'volume-rules': 'A CSI volume is attached, mounted and released in order, within its access modes.',
    'at-most-one-running': 'Two pods with the same namespace and name never run at once.',
    'pod-lifecycle': "Containers start in order, never run twice at once, and match their pod's status.",
    'no-orphan-containers': "A pod's containers stop within its grace period, and before it counts as ended.",
    'endpoints-match': 'Each endpoint has the address, ports and readiness of a pod of its Service.',
    'proxy-rules': "A proxy's rules match the objects that it has received.",
    'secrets-encrypted': 'Secrets are written with the active key, and a rotation loses none of their data.',
    'ca-rotation': 'Hosts trust each other throughout a CA rotation, and no old key or token stays in use.',
  }),
  ...defineRules('Workloads', {
    'rollout-bounds':
      'A Deployment sizes one ReplicaSet per template within its strategy, and no pod counts as available early.',
    'replica-counts': 'Only missing pods are created, and only surplus ones are deleted, unready ones first.',
    'daemonset-rules': 'Each eligible node gets one daemon pod, and updates stay within their bounds.',
    'statefulset-rules': "A StatefulSet's identities, order, updates and claim retention follow its spec.",
    'job-rules': 'A Job honours its limits and policies, and its status matches its finished pods.',
    'cronjob-rules': "A scheduled time gets at most one Job, never early and within the CronJob's policies.",
    'ownership-rules': 'Deletions and adoptions honour preconditions, propagation, finalizers and owners.',
    'disruption-budgets': 'Evictions stay within what the healthy pods justify.',
    'justified-deletions': 'A component deletes an object only when and how Kubernetes allows it to.',
  }),
  ...defineRules('Suspicion', {
    'suspicion-justified': 'A node is suspected only for its own silence, and at most four times a minute.',
    'suspicion-harmless': 'A suspicion deletes no pod, and makes no node or pod unready early.',
    'avoidance-rules':
      'A proxy avoids only nodes that it cannot reach, within 5 s, and resets connections only to lost pods.',
    'suspicion-keeps-endpoints': 'No Service loses its last ready endpoint or address to a suspicion.',
    'extra-pods-justified':
      'An extra pod starts only after 5 s of suspicion and within `maxSurge`, and stays until 15 s after the return.',
    'suspicion-timely': 'A silent host is avoided within 4 s, and used again within 20 s of its return.',
  }),
  ...defineRules('Other checks', {
    liveness: 'A healthy majority of the store commits a write within `expect.liveness`.',
    'hung-disk': 'With any one disk hung, reads, writes, watches and leases work through the other members.',
    'faulty-minority':
      'While a minority stays faulty under load, writes succeed, reachable members catch up, and no view or log is held for long.',
    converged: 'All members of the store reach the same state in the end.',
    'leases-expired': 'Every lease that is no longer renewed expires in the end.',
    policy: 'A scheduling policy throws no exception, and does not misuse its interface.',
  }),
  ...defineRules('Internal checkers', {
    'no-stalls': 'Components reach each goal within its deadline, throughout the run.',
    'component-rules': 'Each write of a component follows the write rules.',
    'store-deadlines': 'Leases expire and history is compacted in time, also across changes of leader.',
    'no-swallowed-error': 'No component logs a programming error, such as a `TypeError`.',
    'no-repeated-calls': 'No component repeats a call more than 400 times in 10 s.',
    'api-authorization': 'Each authorization follows roles, bindings and pods that the server can have seen.',
    'api-admission': 'A new object has an active namespace, and a new pod has its account and priority.',
    'field-ownership': "Each change of a ConfigMap's data is what a pending update, patch or apply produces.",
    'unique-addresses': 'A cluster IP, node port or pod IP has one holder, and none leaks.',
    'informer-rules': 'An informer reports each change, and a work queue gives each key to one worker.',
    'caches-match': "Each cache of a component equals the store at the cache's revision.",
    'intended-objects': 'No write of a component can hit a later object that has the same name.',
    'leader-leases': "A leader's Lease is taken only after it has expired, and released only by its holder.",
    'autoscaler-rules': 'Each scaling step stays within the bounds, policies and stabilization window.',
    'dns-records': 'The A records of a Service match the objects that the node has received.',
    'queue-order': 'No pod is bound before each older pod with a higher priority has been tried.',
    'container-rules': 'Sidecars stop last.',
  }),
};

/** A checker runs in each component that has one of its actors. `*` stands for any actor. */
export const actorsOfCheckers: Partial<Record<keyof typeof checkerTable, readonly string[]>> = {
  'intended-objects': ['*'],
  'leader-leases': ['*'],
  'no-zombie-writes': ['*'],
  'no-hot-loop': ['*'],

  'ownership-rules': ['*'],
  'rollout-bounds': [
    'replicaset-controller',
    'replicationcontroller-controller',
    'statefulset-controller',
    'daemonset-controller',
  ],
  'replica-counts': ['replicaset-controller', 'replicationcontroller-controller'],
  'daemonset-rules': ['daemonset-controller'],
  'statefulset-rules': ['statefulset-controller'],
  'job-rules': ['job-controller'],
  'cronjob-rules': ['cronjob-controller'],

  'justified-deletions': ['*'],
  'disruption-budgets': ['disruption-controller'],
  'autoscaler-rules': ['horizontal-pod-autoscaler-controller'],
  'endpoints-match': ['endpoints-controller', 'endpointslice-controller'],
  'proxy-rules': ['kube-proxy'],

  'no-double-bind': ['kube-scheduler'],
  'claims-stay-bound': ['persistentvolume-binder-controller'],

  'pod-lifecycle': ['kubelet'],
  'no-orphan-containers': ['kubelet'],
  'container-rules': ['kubelet'],
};

/** Adds the sentence of a built-in checker. A user's assertion gets none, even with the name of an internal rule. */
export function withCheckerRequirement(violation: Violation): Violation {
  return violation.checker in checkerTable ? withRequirement(violation) : violation;
}
