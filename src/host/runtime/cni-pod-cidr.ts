import type { Logger } from '../../platform/logger.ts';
import { writeFileAtomically } from '../files/atomic-file.ts';
import { readTextIfExists } from '../files/config-file.ts';

/** The path to which `drydock cni` writes the CNI configuration by default. */
const configurationPath = '/etc/cni/net.d/10-drydock.conflist';

/** Replaces the pod CIDR in containerd's CNI configuration, which containerd reloads by itself. */
export function updateCniPodCidr(logger: Logger, previous: string, next: string): void {
  const text = readTextIfExists(configurationPath) ?? '';
  const [from, to] = [JSON.stringify(previous), JSON.stringify(next)];
  if (text.includes(from)) writeFileAtomically(configurationPath, text.replace(from, to));
  else if (!text.includes(to)) {
    logger.warn('failed to find the CNI configuration with the previous pod CIDR', {
      remedy: `if pods run in containerd, run \`drydock cni --pod-cidr ${next}\` with your --conf-dir, then delete the node's pods`,
    });
  }
}
