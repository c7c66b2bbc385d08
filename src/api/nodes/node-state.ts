import type { Node } from '../types/node.ts';

/** Reports whether the Ready condition is True, which requires a recent heartbeat from a healthy kubelet. */
export function isNodeReady({ status }: Node): boolean {
  return status?.conditions?.find(({ type }) => type === 'Ready')?.status === 'True';
}
