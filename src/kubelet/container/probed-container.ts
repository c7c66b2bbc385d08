import type { Container } from '../../api/types/pod.ts';
import { NetworkError } from '../../platform/errors.ts';
import type { Address } from '../../platform/network.ts';
import type { Platform } from '../../platform/platform.ts';
import type { Runtime } from '../runtime/runtime.ts';
import { runInContainer } from './command.ts';
import type { ProbedContainer } from './probe.ts';

/** Returns the target of the probes and hooks of the container `id`. */
export function probedContainerOf(
  { clock, processes }: Platform,
  runtime: Runtime,
  { id, container, podIP }: { readonly id: string; readonly container: Container; readonly podIP: string },
): ProbedContainer {
  const checkListener = async (address: Address): Promise<void> => {
    const owner = await runtime.findListenerOwner?.(id, address);
    const subject = `connect ${address.host}:${address.port}`;
    if (owner === 'none') throw new NetworkError('ECONNREFUSED', `${subject}: connection refused`);
    if (owner === 'other') {
      const cause =
        "a process outside the pod listens on that port, and this node's pods share the host's ports";
      throw new NetworkError('ECONNREFUSED', `${subject}: ${cause}`);
    }
  };
  return {
    container,
    podIP,
    run: (command, timeoutMillis) => runInContainer(clock, runtime, id, command, timeoutMillis),
    checkListener: processes.findListenerOwner && checkListener,
  };
}
