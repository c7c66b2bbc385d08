/** The situations in which a rule accepts what it otherwise rejects. Reports count them among the probes. */
export const exemptionTable = {
  // Workloads
  'exempt-blocked-ordinal':
    'While a Parallel StatefulSet cannot create one of its pods, it may postpone its work on the later ones.',
  'exempt-failed-daemon-pod':
    'While a node is under pressure, a failed daemon pod may stay until it is 20 s old (15 minutes if a guest is the controller).',
  'exempt-guest-backoff':
    "Because of its retry backoff, a guest may take 1,000 s to reconcile an object, counted from the object's last change or the last lag of a cache.",
  'exempt-missed-pod-event':
    'A controller may wait 5 minutes for a pod event that it missed, for example because the pod was created and deleted between two lists.',
  'exempt-namesake-history':
    "If a CronJob is deleted and created again, a guest may apply the new one's history limit to the finished Jobs of the old one.",
  'exempt-released-job-pod':
    "A guest need not count a Job's pod if it was already removing that pod, and had not seen it finish.",
  'exempt-adopted-revision':
    'As in Kubernetes, a StatefulSet may replace an up-to-date pod after it has adopted a newer revision with the same template.',
  'exempt-stale-surge':
    'A Deployment may exceed `maxSurge` while its cache lacks the latest size of one of its ReplicaSets.',
  'exempt-surplus-daemon-pod':
    'If a node accepts no surge pod, its old daemon pod may be deleted once enough pods on other nodes are available.',

  // Other objects
  'exempt-immutable-info': 'The ConfigMap cluster-info keeps its old signatures while it is immutable.',
  'exempt-repeated-port-name':
    'As in Kubernetes, Endpoints are not mirrored while one of their subsets repeats a port name, which a slice may not.',
  'exempt-several-autoscalers':
    'A request for metrics does not name its autoscaler, so an autoscaler is not compared with its metrics for 120 s after another in its namespace was evaluated.',
  'exempt-unavailable-api':
    'A namespace that has been emptied may stay terminating while an aggregated API is not available.',
  'exempt-undiscovered-dependent':
    'The garbage collector may overlook a dependent until it has listed that resource, and a guest gets 60 s more for a custom resource.',
  'exempt-unknown-scale':
    'A budget keeps its old counts while the controller of one of its pods is missing or not built in.',
  'exempt-rejected-write':
    'If admission may have rejected a write, objects of that resource may be missing from the namespace for 1,000 s, until the retry.',

  // Scheduling, nodes and volumes
  'exempt-missed-untaint':
    "If a taint is removed and added again before the controller has seen the removal for 1 s, a pod's toleration may count from the first taint.",
  'exempt-changed-gang':
    'A queue policy may bind a gang as it had planned, although a member or a node changed in the last 120 s or another member is already bound.',
  'exempt-shared-spread':
    'If a spread constraint also matches an unfinished pod outside a gang, or did so in the last 120 s, the members alone need not satisfy it.',
  'exempt-abandoned-resize':
    'If a scheduler resized a job and stopped before starting it, the next scheduler may resize and start that job within its first 120 s.',
  'exempt-permit-timeout':
    'A pod whose wait at Permit has timed out, and its gang, may wait for 330 s, until the periodic retry, although they fit.',
  'exempt-held-by-policy':
    'A policy may hold a pod for its own reasons, so in the last 240 s of a run, a held pod and the pods that it affects may either wait or start.',
  'exempt-unbound-by-user':
    'If a user changes the claimRef or the protection finalizer of a volume, its claim may lose it until the controller has seen them bound again.',
  'exempt-reserved-volume':
    "For 150 s after a failed request to attach a disk, or its retry, the disk's pods on other nodes may wait.",
  'exempt-slow-attachment':
    'For 150 s after a failed request to attach a disk, or its retry, that disk may stay unattached to other nodes.',
  'exempt-late-pod-condition':
    'A pod whose status the scheduler failed to write may lack the reason Unschedulable for 330 s, until its periodic retry.',

  // Kubelet
  'exempt-delayed-pod-status':
    "A delayed or outdated patch of the kubelet may overwrite a pod's newer status, if the kubelet corrects that within two acknowledged writes.",
  'exempt-lost-container-run':
    "The kubelet may forget a container's run or count it as failed, if a power cut, a local fault or an unreported stop of the pod followed its start.",
  'exempt-probed-after-exit':
    'A container that exited with 0 may be restarted if its probe reaches the failure threshold just after the exit (within 20 s, or later during a fault).',
  'exempt-subpath-directory':
    'As in Kubernetes, the directory that is created for a missing subPath hides a key of that name which arrives after the pod.',
  'exempt-forgotten-stop':
    "If a disk fault hit a pod's files before a container got its stop signal, a restarted kubelet may leave that container running.",
  'exempt-untainted-pressure':
    'Until a node under pressure has its taint, pods may be scheduled to it and evicted in a loop (for at most 60 s, unless a fault delays the taint).',

  // API servers and credentials
  'exempt-unconfirmed-credential':
    'A valid credential may be rejected if the host was just paused, or if the webhook or issuer that verifies it has just failed or sent an outdated response.',
  'exempt-unrecorded-removal':
    'A removed server need not be revoked if a full store rejected the record of its removal, or if that record is at least 59 s old.',
  'exempt-concurrent-commands':
    'A server that serves several commands at once may reach the limit of `no-repeated-calls` once for each of them.',
  'exempt-mutating-admission':
    'An object may differ from its request while a mutating webhook or policy selects it, and for 300 s afterwards.',
} satisfies Record<`exempt-${string}`, `${string}.`>;

export type Exemption = keyof typeof exemptionTable;

/** Counts the distinct subjects, such as object UIDs, to which each exemption was granted in a run. */
export class Exemptions {
  readonly #subjects = new Map<string, Set<string>>();

  /** Returns `hasCause`, and counts the subject if it is true. */
  grant(name: Exemption, subject: string, hasCause: boolean): boolean {
    if (hasCause) this.#subjects.getOrInsertComputed(name, () => new Set<string>()).add(subject);
    return hasCause;
  }

  get counts(): Readonly<Record<string, number>> {
    return Object.fromEntries([...this.#subjects].map(([name, { size }]) => [name, size]));
  }
}
