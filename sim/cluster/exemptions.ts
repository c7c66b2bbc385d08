/** The situations in which a rule accepts what it otherwise rejects. Reports count them among the probes. */
export const exemptionTable = {
  // Workloads
  'exempt-blocked-ordinal':
    'A Parallel StatefulSet may postpone the steps after one of its pods, while that pod cannot be created.',
  'exempt-failed-daemon-pod':
    'A failed daemon pod may stay while its node is under pressure, until it is 20 s old, or 15 minutes with a guest.',
  'exempt-guest-backoff':
    "An object that a guest's controller reconciles may wait for 1,000 s after its last change or a lag of the caches.",
  'exempt-missed-pod-event':
    "A pod's owner may wait for 5 minutes after a relist has skipped the pod's whole time with it, or after it has lost a pod that is then deleted.",
  'exempt-namesake-history':
    "A guest may prune a deleted CronJob's finished Job while it exceeds the history limit of a CronJob with the same name.",
  'exempt-released-job-pod':
    "A pod need not be counted if a guest's Job was already removing it, and the guest had not seen it finish.",
  'exempt-adopted-revision':
    "As in Kubernetes, a StatefulSet that adopts another set's revision of its own template may replace a pod, while that pod lacks the newest such revision.",
  'exempt-stale-surge':
    'A Deployment may exceed `maxSurge` while its cache lacks the latest size of one of its ReplicaSets.',
  'exempt-surplus-daemon-pod':
    'An old daemon pod may be deleted while its node accepts no surge pod and enough others are available.',

  // Other objects
  'exempt-immutable-info': 'The ConfigMap cluster-info keeps its old signatures while it is immutable.',
  'exempt-repeated-port-name':
    'As in Kubernetes, Endpoints are not mirrored while one of their subsets repeats a port name, which a slice may not.',
  'exempt-several-autoscalers':
    'An autoscaler is not compared with its metrics for 120 s after another in its namespace was evaluated, because requests name neither.',
  'exempt-unavailable-api':
    'A namespace that has been emptied may stay terminating while an aggregated API is not available.',
  'exempt-undiscovered-dependent':
    "The garbage collector may overlook a dependent until it has listed that resource, and a guest's a custom one for 60 s more.",
  'exempt-unknown-scale':
    'A budget keeps its old counts while the controller of one of its pods is missing or not built in.',
  'exempt-rejected-write':
    'For 1,000 s after a failed write in a namespace with admission rules, objects of that resource may be missing there.',

  // Scheduling, nodes and volumes
  'exempt-missed-untaint':
    "A pod's toleration may count from an earlier taint of its node, until the controller has seen that node without one for 1 s.",
  'exempt-changed-gang':
    'A queue policy may keep the nodes of a gang while a member is bound, and for 120 s after a member or, for its spread, a node changed.',
  'exempt-shared-spread':
    'A gang alone need not satisfy a spread constraint while it matches an unfinished pod outside the gang, and for 120 s after that.',
  'exempt-abandoned-resize':
    'In its first 120 s, a fresh scheduler may resize and start a job that its predecessor resized and never started at that size.',
  'exempt-permit-timeout':
    'A pod whose wait at Permit has timed out, and its gang, may wait for 330 s, until the periodic retry, although they fit.',
  'exempt-held-by-policy':
    "A pod that its policy, a blocked job or its gang's order can hold at the end of the settle time may wait or start in the remaining 240 s, as may the pods that its start affects.",
  'exempt-unbound-by-user':
    'A claim may lose a volume whose claimRef or protection finalizer a user has changed, until the controller has seen it bound to that claim again.',
  'exempt-reserved-volume':
    "For 150 s after a failed request to attach a disk, or its retry, the disk's pods on other nodes may wait.",
  'exempt-slow-attachment':
    'For 150 s after a failed request to attach a disk, or its retry, that disk may stay unattached to other nodes.',
  'exempt-late-pod-condition':
    'A pod whose status the scheduler failed to write may lack the reason Unschedulable for 330 s, until its periodic retry.',

  // Kubelet
  'exempt-delayed-pod-status':
    "A patch may replace a pod's status that was stored after it was sent or that the kubelet has not received, and the kubelet has two acknowledged writes to correct that.",
  'exempt-lost-container-run':
    "A container's run may be lost or count as failed after a power cut, a local fault of its pod or an unreported stop of its pod that follows its start.",
  'exempt-probed-after-exit':
    'A container that exited with 0 may run again if its own probe reaches the failure threshold within 20 s of the exit, or later after a fault.',
  'exempt-subpath-directory':
    'As in Kubernetes, the directory that is created for a missing subPath hides a key of that name which arrives after the pod.',
  'exempt-forgotten-stop':
    "A restarted kubelet may leave a container running if its pod's files had a disk fault between its start and its stop signal.",
  'exempt-untainted-pressure':
    'Pods that a node evicts before they start may be replaced in a loop until it has a pressure taint, for at most 60 s without a fault.',

  // API servers and credentials
  'exempt-unconfirmed-credential':
    "A valid credential may be rejected up to 1 s after a pause, or after a failed or outdated response about it or its issuer's keys.",
  'exempt-unrecorded-removal':
    'A server need not be revoked if it is removed right after a full store rejected the record of that, or 59 s after the last record.',
  'exempt-concurrent-commands':
    'In a window of 10 s, a server may repeat a call up to the limit for each command that it serves at the same time.',
  'exempt-mutating-admission':
    'An object may differ from its request while a mutating webhook or policy selects it, and for 300 s afterwards.',
} satisfies Record<`exempt-${string}`, `${string}.`>;

export type Exemption = keyof typeof exemptionTable;

/** Counts the distinct subjects, such as object UIDs, to which each exemption was granted in a run. */
export class Exemptions {
  readonly #subjects = new Map<string, Set<string>>();

  /** Returns `hasCause`, and counts the subject if it is true. */
  grant(name: Exemption, subject: string, hasCause: boolean): boolean {
    if (hasCause) this.#subjects.set(name, (this.#subjects.get(name) ?? new Set<string>()).add(subject));
    return hasCause;
  }

  get counts(): Readonly<Record<string, number>> {
    return Object.fromEntries([...this.#subjects].map(([name, { size }]) => [name, size]));
  }
}
