import type { MemberObserver } from '../../../src/etcd/member/observer.ts';
import { traceLine } from '../../../src/raft/trace-lines.ts';

/**
 * Wraps `observer` to also write every Raft step in the format of etcd-raft's trace validation
 * (tla/Traceetcdraft.tla). Simulated events run one at a time, so the lines of all members are already in
 * causal order.
 */
export function withRaftTrace(observer: MemberObserver, write: (line: string) => void): MemberObserver {
  return {
    ...observer,
    traced: (state, event) => {
      const line = traceLine(state, event);
      if (line !== undefined) write(line);
    },
  };
}
