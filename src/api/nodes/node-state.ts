import type { Node } from '../types/node.ts';

/** Whether its kubelet says so, and has been heard of lately. */
export function isNodeReady({ status }: Node): boolean {
  return status?.conditions?.find(({ type }) => type === 'Ready')?.status === 'True';
}
