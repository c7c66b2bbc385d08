import type { PodSpec } from '../types/pod.ts';

export interface HostPort {
  readonly protocol: string;
  /** '' is every address. */
  readonly hostIP: string;
  readonly port: number;
}

/** The ports of its node that a pod holds while it runs. */
export function hostPortsOf({ containers, initContainers = [] }: PodSpec): readonly HostPort[] {
  // Init containers hold no port once they have ended; those that go on are sidecars, and hold theirs.
  return [...containers, ...initContainers.filter(({ restartPolicy }) => restartPolicy === 'Always')]
    .flatMap(({ ports = [] }) => ports)
    .filter(({ hostPort = 0 }) => hostPort > 0)
    .map(({ protocol = 'TCP', hostIP = '', hostPort = 0 }) => ({ protocol, hostIP, port: hostPort }));
}

/** Whether a node can give only one of the two. */
export function isSamePort(a: HostPort, b: HostPort): boolean {
  return (
    a.port === b.port &&
    a.protocol === b.protocol &&
    (a.hostIP === b.hostIP || isEveryAddress(a.hostIP) || isEveryAddress(b.hostIP))
  );
}

function isEveryAddress(ip: string): boolean {
  return ip === '' || ip === '0.0.0.0';
}
