import type { Pod } from '../api/types/pod.ts';

interface Sandbox {
  /** Undefined for a sandbox from before a restart, until the kubelet reports its pod. */
  readonly pod: Pod | undefined;
  readonly ips: readonly string[];
}

/** The addresses that this node's pods really have. The API learns them later, and not while the node is cut off. */
export class SandboxAddresses {
  readonly #nodeName: string;
  /** By pod UID. */
  readonly #sandboxes = new Map<string, Sandbox>();

  constructor(nodeName: string) {
    this.#nodeName = nodeName;
  }

  /** Records a sandbox that the runtime has, unless the kubelet has reported it. */
  adopt(uid: string, ips: readonly string[]): void {
    if (!this.#sandboxes.has(uid)) this.#sandboxes.set(uid, { pod: undefined, ips });
  }

  /** Records a pod's addresses, and returns whether that can change the rules. */
  set(pod: Pod, ips: readonly string[]): boolean {
    const { uid, labels } = pod.metadata;
    if (ips.length === 0) return this.#sandboxes.delete(uid);
    const known = this.#sandboxes.get(uid);
    this.#sandboxes.set(uid, { pod, ips });
    if (JSON.stringify([known?.ips, known?.pod?.metadata.labels]) === JSON.stringify([ips, labels]))
      return known?.pod === undefined;
    for (const [other, { ips: own }] of this.#sandboxes)
      if (other !== uid && own.some((ip) => ips.includes(ip))) this.#sandboxes.delete(other);
    return true;
  }

  /**
   * Returns the API's pods with the addresses of their sandboxes, and the pods that only the kubelet has, such as static
   * ones. A pod whose address has passed to another is left out, because its policies must not admit that one's traffic.
   */
  applyTo(pods: readonly Pod[]): readonly Pod[] {
    const isHere = ({ spec }: Pod): boolean => spec.nodeName === this.#nodeName;
    const cached = new Map(pods.filter(isHere).map((pod) => [pod.metadata.uid, pod]));
    const running = [...this.#sandboxes].flatMap(([uid, { pod: reported, ips }]): Pod[] => {
      const pod = cached.get(uid) ?? reported;
      return pod === undefined ? [] : [{ ...pod, status: { podIPs: ips.map((ip) => ({ ip })) } }];
    });
    const taken = new Set(running.flatMap(({ status }) => status?.podIPs?.map(({ ip }) => ip) ?? []));
    const isReplaced = (pod: Pod): boolean =>
      isHere(pod) && (this.#sandboxes.has(pod.metadata.uid) || taken.has(pod.status?.podIP ?? ''));
    return [...pods.filter((pod) => !isReplaced(pod)), ...running];
  }
}
