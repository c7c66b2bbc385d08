import { decodeUtf8, encodeUtf8 } from '../../../src/base/bytes.ts';
import { quantile } from '../../scheduling/statistics/summary.ts';
import { callAll, type Context, type Figure } from './case.ts';

/**
 * Simulates idle nodes: each renews its Lease every 10 s and reports its status every 5 min. The load is
 * open-loop. Requests are sent when due, without waiting for earlier responses, so that a server that falls
 * behind shows higher latency.
 */
const nodeCount = 5000;
const leaseSeconds = 10;
const statusSeconds = 300;
const seconds = 25;
/** Warm-up period at the start of the run, excluded from the results. */
const warmSeconds = 5;
const tickMillis = 10;

const leases = '/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases';
const nodes = '/api/v1/nodes';

const nameOf = (index: number): string => `node-${String(index).padStart(4, '0')}`;
const timeText = (): string => new Date().toISOString();
const json = (value: unknown): Uint8Array => encodeUtf8(JSON.stringify(value));

/** Encodes a node's Lease. A renewal must carry the current resourceVersion. */
function encodeLease(index: number, resourceVersion?: string): Uint8Array {
  const name = nameOf(index);
  return json({
    apiVersion: 'coordination.k8s.io/v1',
    kind: 'Lease',
    metadata: { name, namespace: 'kube-node-lease', resourceVersion },
    spec: { holderIdentity: name, leaseDurationSeconds: 40, renewTime: timeText().replace('Z', '000Z') },
  });
}

function encodeNode(index: number): Uint8Array {
  const name = nameOf(index);
  const resources = { cpu: '8', memory: '32Gi', pods: '110', 'ephemeral-storage': '100Gi' };
  return json({
    apiVersion: 'v1',
    kind: 'Node',
    metadata: { name, labels: { 'kubernetes.io/hostname': name, 'kubernetes.io/os': 'linux' } },
    status: { capacity: resources, allocatable: resources, conditions: conditions() },
  });
}

function conditions(): readonly object[] {
  const now = `${timeText().slice(0, 19)}Z`;
  return [
    ['MemoryPressure', 'False', 'KubeletHasSufficientMemory'],
    ['DiskPressure', 'False', 'KubeletHasNoDiskPressure'],
    ['PIDPressure', 'False', 'KubeletHasSufficientPID'],
    ['Ready', 'True', 'KubeletReady'],
  ].map(([type, status, reason]) => ({ type, status, reason, lastHeartbeatTime: now }));
}

export async function* heartbeats({ server, client, scale }: Context): AsyncGenerator<Figure, void> {
  const count = Math.ceil(nodeCount * scale);
  await callAll(count, (index) => client.request('POST', nodes, encodeNode(index)), 201);
  const versions: string[] = [];
  const recordVersion = async (
    index: number,
    pending: ReturnType<typeof client.request>,
  ): ReturnType<typeof client.request> => {
    const response = await pending;
    versions[index] = /"resourceVersion":"(\d+)"/.exec(decodeUtf8(response.body))?.[1] ?? '';
    return response;
  };
  await callAll(
    count,
    (index) => recordVersion(index, client.request('POST', leases, encodeLease(index))),
    201,
  );

  const renew = (index: number): ReturnType<typeof client.request> =>
    recordVersion(
      index,
      client.request('PUT', `${leases}/${nameOf(index)}`, encodeLease(index, versions[index])),
    );
  const report = (index: number): ReturnType<typeof client.request> =>
    client.request(
      'PATCH',
      `${nodes}/${nameOf(index)}/status`,
      json({ status: { conditions: conditions() } }),
      'application/strategic-merge-patch+json',
    );
  const latencies: number[] = [];
  const requests: Promise<void>[] = [];
  const startedAt = performance.now();
  let cpuAt = 0;
  let wallAt = 0;
  const send = async (dueAt: number, request: () => ReturnType<typeof client.request>): Promise<void> => {
    const { status } = await request();
    if (status !== 200) throw new Error(`a heartbeat failed with status ${status}`);
    if (dueAt >= warmSeconds * 1000) latencies.push(performance.now() - startedAt - dueAt);
  };
  const sent = { leases: 0, reports: 0 };
  for (;;) {
    const elapsed = performance.now() - startedAt;
    if (elapsed >= seconds * 1000) break;
    if (wallAt === 0 && elapsed >= warmSeconds * 1000) {
      cpuAt = server.cpuMillis();
      wallAt = performance.now();
    }
    for (const [kind, every, request] of [
      ['leases', leaseSeconds, renew],
      ['reports', statusSeconds, report],
    ] as const) {
      const millisBetween = (every * 1000) / count;
      for (; sent[kind] * millisBetween <= elapsed; sent[kind]++) {
        const index = sent[kind] % count;
        requests.push(send(sent[kind] * millisBetween, () => request(index)));
      }
    }
    await new Promise((resolve) => setTimeout(resolve, tickMillis));
  }
  await Promise.all(requests);
  const cpuShare = (server.cpuMillis() - cpuAt) / (performance.now() - wallAt);
  const title = `heartbeats of ${count} nodes`;
  yield { title: `${title}: p50`, unit: 'ms', value: quantile(latencies, 0.5) };
  yield { title: `${title}: p99`, unit: 'ms', value: quantile(latencies, 0.99) };
  yield { title: `${title}: share of a core`, unit: '% CPU', value: cpuShare * 100 };
}
