/** Lets a pod on each node call the serving pods, directly and through a Service, and resolve that Service. */

import type { Node } from '../../../api/types/node.ts';
import { endpointSlices, services } from '../../../client/resources.ts';
import type { CheckRun } from './check-run.ts';
import { diagnoseNetwork, type Observation } from './diagnosis.ts';
import { checkOutsideNames, outsideName } from './outside-names.ts';
import { persistentMillis, reportOf, runPod } from './pods.ts';
import type { CallReport } from './probe.ts';
import { controllerRemedy, untested, untestedOn } from './wording.ts';

const peersMax = 8;
const firstPort = 18_900;

/** The serving pod of a node. Its port has the pod's name, so that one Service has a port for each pod. */
export interface EchoServer {
  readonly node: Node;
  readonly name: string;
  readonly port: number;
}

export type RunningServer = EchoServer & { readonly address: string };

export function planServers(nodes: readonly Node[]): readonly EchoServer[] {
  return nodes.map((node, i) => ({ node, name: `serve-${i}`, port: firstPort + i }));
}

/** Returns the ClusterIP. */
export async function createService(run: CheckRun, servers: readonly EchoServer[]): Promise<string> {
  const ports = servers.map(({ name, port }) => ({ name, port, targetPort: name }));
  const { spec } = await run.client.resource(services).create({
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name: 'echo', namespace: run.namespace },
    spec: { selector: { role: 'serve' }, ports, publishNotReadyAddresses: true },
  });
  return spec.clusterIP!;
}

/** Returns the item at `index`, and at most `peersMax` others at even distances. */
export function targetsOf<T>(all: readonly T[], index: number): readonly T[] {
  const others = [...all.slice(index + 1), ...all.slice(0, index)];
  const count = Math.min(others.length, peersMax);
  const peers = Array.from({ length: count }, (_, i) => others[Math.floor((i * others.length) / count)]!);
  return [all[index]!, ...peers];
}

export async function checkNetwork(
  run: CheckRun,
  servers: readonly RunningServer[],
  clusterIP: string,
): Promise<void> {
  const { client, namespace } = run;
  const subjects = 'traffic, Service and DNS';
  const hasEndpoints = await run.until(async () => {
    const { items } = await client.resource(endpointSlices).list({ namespace });
    const listed = new Set(
      items.flatMap(({ endpoints }) => endpoints ?? []).flatMap(({ addresses }) => addresses),
    );
    return servers.every(({ address }) => listed.has(address));
  });
  if (!hasEndpoints) {
    const found = `a Service did not get its endpoints ${run.within}`;
    run.fail({ what: 'controllers', found, remedy: controllerRemedy });
    run.findings.push(untested(subjects, 'the controllers do not work'));
    return;
  }
  const results = await Promise.all(
    servers.map(async ({ node }, i): Promise<Observation | undefined> => {
      const called = targetsOf(servers, i);
      const targets = called.map(({ address, port }) => ({ address, port }));
      const millisMax = Math.min(persistentMillis, run.timeoutMillis / 2);
      const pod = await runPod(run, `call-${i}`, node, {
        role: 'call',
        namespace,
        clusterIP,
        outsideName,
        targets,
        millisMax,
      });
      const report = reportOf(pod) as CallReport | undefined;
      return report && { node, targets: called.map((each) => each.node), report };
    }),
  );
  const observations = results.filter((result) => result !== undefined);
  const silent = servers.filter((_, i) => results[i] === undefined).map(({ node }) => node.metadata.name);
  run.findings.push(
    ...diagnoseNetwork(observations),
    ...untestedOn(silent, subjects, 'the calling pod returned no result'),
  );
  await checkOutsideNames(run, observations);
  if (servers.length > peersMax + 1)
    run.findings.push(untested('traffic between all pairs', `each node calls only ${peersMax} others`));
}
