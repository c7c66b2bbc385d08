import { defaultLeaderElectionTiming, type LeaderElectionTiming } from '../client/leader-elector.ts';
import {
  defaultControllerTiming,
  fastControllerTiming,
  type ControllerTiming,
} from '../controllers/timing.ts';
import { defaultKubeletTiming, fastKubeletTiming, type KubeletTiming } from '../kubelet/kubelet-options.ts';

/**
 * How quickly the cluster reacts to an unresponsive component. `default` has the values of Kubernetes, which
 * replace a dead node's pods after about six minutes. `fast` suits hosts on one machine or one LAN.
 */
export type FailoverProfile = 'default' | 'fast';

export interface Timing {
  readonly leaderElection: LeaderElectionTiming;
  readonly controllers: ControllerTiming;
  readonly kubelet: KubeletTiming;
  /** The Raft timing. The leader sends a heartbeat on every tick. */
  readonly store: { readonly tickMillis: number; readonly electionTicks: number };
}

export const timingOf: Readonly<Record<FailoverProfile, Timing>> = {
  default: {
    leaderElection: defaultLeaderElectionTiming,
    controllers: defaultControllerTiming,
    kubelet: defaultKubeletTiming,
    // Heartbeats are most of an idle server's work. This sends half as many as etcd, and still lets one be
    // 0.8 s late, as etcd does.
    store: { tickMillis: 200, electionTicks: 6 },
  },
  fast: {
    // Not shorter, because a busy leader whose renewals are answered late loses its lease and must rebuild all its caches.
    leaderElection: { leaseDurationMillis: 5000, renewDeadlineMillis: 3500, retryPeriodMillis: 1000 },
    controllers: fastControllerTiming,
    kubelet: fastKubeletTiming,
    store: { tickMillis: 50, electionTicks: 10 },
  },
};
