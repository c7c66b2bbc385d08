/** Nodes without hosts. fake-kubelet.ts runs their pods. */

import { isApiError } from '../../src/api/meta/status.ts';
import { formatTime } from '../../src/api/formats/time.ts';
import type { NewObject } from '../../src/api/types/meta.ts';
import type { Node } from '../../src/api/types/node.ts';
import { defaultVersion } from '../../src/apiserver/api-server.ts';
import type { ApiClient } from '../../src/client/api-client.ts';
import { nodes } from '../../src/client/resources.ts';
import { NetworkError } from '../../src/platform/errors.ts';
import type { Http } from '../../src/platform/http.ts';
import type { Platform } from '../../src/platform/platform.ts';
import { fakeHeartbeat } from '../cluster/containers/fake-status.ts';

/** Marks the nodes whose pods the fake kubelet runs. Tests may set it on their own nodes. */
export const fakeNodeLabel = 'drydock.dev/fake-node';

export const fakeNodesDefault = 3;
/** Each node has a /24 of the fake addresses. */
export const fakeNodesMax = 250;

/** Addresses of fake nodes and pods begin with this. It is reserved for benchmarks (RFC 2544), so no host has one. */
const addressPrefix = '198.18.';
const kubeletPort = 10_250;
const architecture = 'amd64';
export const fakeNodeCapacity = { cpu: '64', memory: '512Gi', pods: '250', 'ephemeral-storage': '1Ti' };
const zones = ['zone-a', 'zone-b', 'zone-c'];

/** The CIDR for the pods of a test's own node if that has none. */
export const sparePodCidr = `${addressPrefix}252.0/22`;

/** Creates the nodes `agent-1`, `agent-2` and so on in three zones, ready for pods. An existing node is left as it is. */
export async function createFakeNodes({ clock }: Platform, client: ApiClient, count: number): Promise<void> {
  const create = async (index: number): Promise<void> => {
    try {
      const { metadata } = await client.resource(nodes).create(fakeNodeOf(index, clock.wallMillis()));
      // Admission adds the not-ready taint, which the node controller would remove only in its next period.
      await client.resource(nodes).patch(metadata.name, { spec: { taints: null } }, { type: 'merge' });
    } catch (error) {
      if (!isApiError(error, 'AlreadyExists')) throw error;
    }
  };
  await Promise.all(Array.from({ length: count }, (_, index) => create(index)));
}

export function fakeNodeOf(index: number, nowMillis: number): NewObject<Node> {
  const name = `agent-${index + 1}`;
  const condition = (type: string, status: 'True' | 'False') => ({
    ...fakeHeartbeat(nowMillis),
    type,
    status,
    lastTransitionTime: formatTime(nowMillis),
  });
  const labels = {
    'kubernetes.io/hostname': name,
    'kubernetes.io/os': 'linux',
    'kubernetes.io/arch': architecture,
    [fakeNodeLabel]: 'true',
    'topology.kubernetes.io/zone': zones[index % zones.length]!,
  };
  return {
    apiVersion: 'v1',
    kind: 'Node',
    metadata: { name, labels },
    spec: { podCIDR: `${addressPrefix}${index + 1}.0/24` },
    status: {
      capacity: fakeNodeCapacity,
      allocatable: fakeNodeCapacity,
      conditions: [
        ...['MemoryPressure', 'DiskPressure', 'PIDPressure'].map((type) => condition(type, 'False')),
        condition('Ready', 'True'),
      ],
      addresses: [
        { type: 'InternalIP', address: `${addressPrefix}0.${index + 1}` },
        { type: 'Hostname', address: name },
      ],
      daemonEndpoints: { kubeletEndpoint: { Port: kubeletPort } },
      nodeInfo: { operatingSystem: 'linux', architecture, kubeletVersion: defaultVersion },
    },
  };
}

/** Returns a Platform whose requests to fake nodes and pods, such as for logs, fail at once and are never sent. */
export function rejectingFakeAddresses(platform: Platform): Platform {
  const { network } = platform;
  const http: Http = {
    serve: (...args) => network.http.serve(...args),
    request(address, ...rest) {
      const { host } = address;
      if (!host.startsWith(addressPrefix) && !/^agent-\d+$/.test(host))
        return network.http.request(address, ...rest);
      const message = `failed to connect to ${host}: fake nodes run no kubelet and no containers`;
      return Promise.reject(new NetworkError('ECONNREFUSED', message));
    },
  };
  return { ...platform, network: { ...network, http } };
}
