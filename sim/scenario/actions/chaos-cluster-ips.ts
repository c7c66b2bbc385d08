/** Finds where a NetworkChaos affects more requests in a run than it does with Chaos Mesh. */

import { nodes, pods, services } from '../../../src/client/resources.ts';
import type { ClusterState } from '../../cluster/cluster-state.ts';
import { selects } from '../../cluster/containers/pod-ports.ts';
import type { Experiment } from '../../manifests/chaos/experiment.ts';

/** Chaos Mesh filters the packets that leave a pod by their destination, which is still the ClusterIP there. */
export function clusterIpNotice(
  { title, effect, pods: victims }: Experiment,
  state: ClusterState,
): string | undefined {
  if (effect.type !== 'network' || effect.target === 'any') return undefined;
  const { target, direction, impairment } = effect;
  // A loss of all responses stops the requests too.
  if (direction === 'both' && impairment.loss === 1) return undefined;
  const choices = { to: [target], from: [victims], both: [target, victims] }[direction];
  const receivers = state.list(pods).filter((pod) => {
    const labels = state.get(nodes, undefined, pod.spec.nodeName ?? '')?.metadata.labels;
    return choices.some((choice) => choice.matches(pod, labels));
  });
  const service = state
    .list(services)
    .find((one) => one.spec.clusterIP !== 'None' && receivers.some((pod) => selects(one, pod)));
  const result = direction === 'both' ? 'affects only their responses' : 'has no effect on them';
  return (
    service &&
    `applies ${title} to requests through Service ${service.metadata.name}, but Chaos Mesh matches only the addresses of pods, so on a real cluster it ${result}`
  );
}
