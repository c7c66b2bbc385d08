import type { Container, Pod, Probe } from '../../../../src/api/types/pod.ts';
import { emptyBytes } from '../../../../src/base/bytes.ts';
import { NetworkError } from '../../../../src/platform/errors.ts';
import type { Address } from '../../../../src/platform/network.ts';
import type { Network } from '../../../../src/platform/platform.ts';
import { probeProgram } from '../../../cluster/containers/adapt-pod.ts';
import { probeKinds, type ProbeKind } from '../../../cluster/containers/behaviour.ts';
import type { NodeProcesses } from './processes.ts';

/** Gives each probe a port of its own, because probes of different kinds and containers can send equal requests. */
export function routeProbes(processes: NodeProcesses, { http, streams }: Network) {
  /** The port of a probe is its negated position, so that no hook has it. */
  const routes: string[] = [''];
  const route = ({ metadata: { uid } }: Pod, container: Container): Container => {
    const routed = { ...container };
    for (const kind of probeKinds.filter((one) => `${one}Probe` in container)) {
      const [probe, key] = [container[`${kind}Probe`]!, `${uid} ${container.name} ${kind}`];
      if (!routes.includes(key)) routes.push(key);
      const handler = ['httpGet', 'tcpSocket', 'grpc'].find((one) => one in probe) ?? 'exec';
      const action = { port: -routes.indexOf(key), service: kind, command: [probeProgram, kind] };
      // A pause of the kubelet must not fail a probe that the container has passed.
      routed[`${kind}Probe`] = { ...probe, [handler]: action, timeoutSeconds: 3600 } satisfies Probe;
    }
    return routed;
  };
  const send = ({ host, port }: Address) => {
    const [uid, name, kind] = routes[-port]!.split(' ') as [string, string, ProbeKind];
    const attempt = processes.of(uid, name).at(-1)!;
    const passes = host === attempt.ip && processes.probe(attempt, kind);
    return { attempt, passes, isGrpc: attempt.container[`${kind}Probe`]?.grpc !== undefined };
  };
  const request: typeof http.request = (to) =>
    Promise.resolve({ status: to.port > 0 || send(to).passes ? 200 : 503, headers: {}, body: emptyBytes });
  const connect: typeof streams.connect = (to, ...rest) => {
    if (to.port >= 0) return streams.connect(to, ...rest);
    const { attempt, passes, isGrpc } = send(to);
    if (!passes && !isGrpc) return Promise.reject(new NetworkError('ECONNREFUSED', 'connection refused'));
    return streams.connect({ host: to.host, port: attempt.port }, ...rest);
  };
  return {
    route,
    http: { serve: http.serve.bind(http), request },
    streams: { listen: streams.listen.bind(streams), connect },
  };
}
