import type { PodSpec } from '../types/pod.ts';

export interface HostPort {
  readonly protocol: string;
  /** '' means all addresses. */
  readonly hostIP: string;
  readonly port: number;
}

/** Returns the node ports that a pod occupies through `hostPort` while it runs. */
export function hostPortsOf({ containers, initContainers = [] }: PodSpec): readonly HostPort[] {
  // Init containers release their ports when they exit, so only sidecars count.
  return [...containers, ...initContainers.filter(({ restartPolicy }) => restartPolicy === 'Always')]
    .flatMap(({ ports = [] }) => ports)
    .filter(({ hostPort = 0 }) => hostPort > 0)
    .map(({ protocol = 'TCP', hostIP = '', hostPort = 0 }) => ({ protocol, hostIP, port: hostPort }));
}

/** Reports whether two host ports conflict on a node. */
export function hostPortsConflict(a: HostPort, b: HostPort): boolean {
  return (
    a.port === b.port &&
    a.protocol === b.protocol &&
    (a.hostIP === b.hostIP || isEveryAddress(a.hostIP) || isEveryAddress(b.hostIP))
  );
}

function isEveryAddress(ip: string): boolean {
  return ip === '' || ip === '0.0.0.0';
}
