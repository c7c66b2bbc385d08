/**
 * sim/live/data runs the user's commands in the pods of a real run: the step `exec`, and the clients of the workloads
 * `set` and `register`.
 */

import type { Pod } from '../../../src/api/types/pod.ts';
import { decodeUtf8 } from '../../../src/base/bytes.ts';
import { configMaps, secrets } from '../../../src/client/resources.ts';
import { readAll } from '../../../src/client/server-pool.ts';
import { kubeletCaConfigMap } from '../../../src/cluster/server/bootstrap-objects.ts';
import { readKubeconfig } from '../../../src/host/files/kubeconfig-file.ts';
import { openCommandStream } from '../../../src/kubelet/runtime/cri/exec-session.ts';
import { RuntimeError, type ContainerProcess } from '../../../src/kubelet/runtime/runtime.ts';
import type { ExternalTls } from '../../../src/platform/http.ts';
import type { Address } from '../../../src/platform/network.ts';
import { createOsPlatform } from '../../../src/platform/os/os-platform.ts';
import type { Platform } from '../../../src/platform/platform.ts';
import type { OutputStream } from '../../../src/platform/processes.ts';
import type { LiveAccess } from '../live-access.ts';
import { runRedactionOf } from '../record/run-redaction.ts';

export interface ExecRequest {
  readonly pod: Pod;
  /** Defaults as in `kubectl exec`. */
  readonly container: string | undefined;
  readonly command: readonly string[];
  readonly hasInput: boolean;
  readonly output: (stream: OutputStream, bytes: Uint8Array) => void;
}

/** Starts a process in a container. @throws RuntimeError if it was not started */
export type ContainerExec = (request: ExecRequest) => Promise<ContainerProcess>;

export interface CommandAccess {
  readonly exec: ContainerExec;
  /** Removes credentials from a command's output. */
  readonly redact: (text: string) => string;
}

/** Returns how to reach the kubelet of a node regardless of network faults. */
type KubeletEndpoint = (node: string) => Promise<{ readonly address: Address; readonly tls: ExternalTls }>;

const kubeletPort = 10_250;
/** A paused node accepts connections, but does not respond. */
const connectMillisMax = 10_000;
const errorLengthMax = 300;

/** Each result forwards a port to every node that it uses, until the end of the run. */
export function commandAccessOf({ scenario, cluster, bus }: LiveAccess): CommandAccess {
  const platform = createOsPlatform({ hostname: 'operator' });
  const redaction = runRedactionOf(scenario);
  const ports = new Map<string, Promise<number>>();
  return {
    redact: (text) => redaction.learn({ objects: bus.state.list(secrets) }).output(text),
    exec: kubeletExec(platform, async (name) => {
      const machine = cluster.machineOf({ name });
      if (!ports.has(name)) ports.set(name, machine.forwardPort(kubeletPort));
      const port = await ports.get(name)!;
      const ca =
        bus.state.get(configMaps, kubeletCaConfigMap.namespace, kubeletCaConfigMap.name)?.data?.['ca.crt'] ??
        '';
      const { client } = readKubeconfig('kubeconfig', cluster.kubeconfig);
      return { address: { host: '127.0.0.1', port }, tls: { ca, client, serverName: name } };
    }),
  };
}

/** Returns the container that a command runs in, with the default of `kubectl exec`. */
export function containerNameOf({ metadata, spec }: Pod, container: string | undefined): string {
  return (
    container ?? metadata.annotations?.['kubectl.kubernetes.io/default-container'] ?? spec.containers[0]!.name
  );
}

/** Requests go to the kubelet and not to an API server, so that they reach a node that is cut off. */
function kubeletExec({ network }: Platform, endpointOf: KubeletEndpoint): ContainerExec {
  return async ({ pod, container, command, hasInput, output }) => {
    const { namespace, name } = pod.metadata;
    const chosen = containerNameOf(pod, container);
    const query = new URLSearchParams({ input: String(hasInput), output: 'true', error: 'true' });
    for (const word of command) query.append('command', word);
    const path = `/exec/${namespace}/${name}/${encodeURIComponent(chosen)}?${query.toString()}`;
    const { address, tls } = await endpointOf(pod.spec.nodeName!);
    const abort = new AbortController();
    using _timer = setTimeout(() => abort.abort(), connectMillisMax);
    return await openCommandStream(
      async (request, accept) => {
        const response = await network.http.request(
          address,
          { ...request, path },
          { tls, signal: abort.signal },
          accept,
        );
        if (response.status !== 101)
          throw new RuntimeError('Unavailable', excerptOf(decodeUtf8(await readAll(response))));
        return response;
      },
      { terminal: false, input: hasInput, output, interactive: { drained: () => {} } },
    );
  };
}

/** Returns the end of a command's output on one line, for a message. */
export function excerptOf(output: string): string {
  const line = output
    .trim()
    .replaceAll(/\s*\n\s*/g, ' | ')
    .replaceAll(/\p{Cc}/gu, ' ');
  // A part of a word would escape the redaction of Secrets.
  return line.length > errorLengthMax ? `…${line.slice(-errorLengthMax).replace(/^\S{1,100}/, '')}` : line;
}
