import type { Checker, FactType, Observation, Violation } from '../cluster/observations.ts';

interface Placement {
  readonly node: string;
  readonly since: number;
}

/**
 * Checks that processes of pods with the same name never run on two nodes at once, which StatefulSets rely
 * on. It observes the hosts' actual processes, not what kubelets or the API report.
 */
export class AtMostOneRunning implements Checker {
  readonly name = 'at-most-one-running';
  readonly factTypes: readonly FactType[] = ['process-changed'];
  /** Keyed by pod, then by node and PID. */
  readonly #running = new Map<string, Map<string, Placement>>();

  observe(observation: Observation): Violation | undefined {
    if (observation.type !== 'process-changed') return undefined;
    const { pod, node, pid, atMillis } = observation;
    const running = this.#running.get(pod) ?? new Map<string, Placement>();
    this.#running.set(pod, running);
    if (observation.change === 'ended') {
      running.delete(`${node} ${pid}`);
      return undefined;
    }
    const elsewhere = [...running.values()].find((placement) => placement.node !== node);
    running.set(`${node} ${pid}`, { node, since: atMillis });
    if (elsewhere === undefined) return undefined;
    const message = `${pod} started on ${node} at ${atMillis.toFixed(0)} ms while still running on ${elsewhere.node} (since ${elsewhere.since.toFixed(0)} ms)`;
    return { checker: this.name, atMillis, message };
  }

  finish(): undefined {
    return undefined;
  }
}
