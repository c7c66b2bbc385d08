import { describe, expect, it } from 'vitest';

import { formatMicroTime } from '../../src/api/formats/time.ts';
import { isKubeletCaPublished, KubeletCaRollout } from '../../src/cluster/certificates/kubelet-ca-rollout.ts';
import { fakeCluster } from './fake-cluster.ts';

const leases = '/apis/coordination.k8s.io/v1/namespaces/kube-system/leases';

function clusterOf(members: readonly string[]) {
  const { platform, server, client } = fakeCluster();
  /** A server process renews its Lease, and keeps the annotations. */
  const renew = (name: string, holderIdentity = 'first', ageSeconds = 0) =>
    server.put('/apis/coordination.k8s.io/v1/leases', {
      apiVersion: 'coordination.k8s.io/v1',
      kind: 'Lease',
      metadata: {
        ...server.get(`${leases}/${name}`)?.metadata,
        name,
        namespace: 'kube-system',
        labels: { 'apiserver.kubernetes.io/identity': 'kube-apiserver', 'kubernetes.io/hostname': name },
      },
      spec: {
        holderIdentity,
        leaseDurationSeconds: 3600,
        renewTime: formatMicroTime(platform.clock.wallMillis() - ageSeconds * 1000),
      },
    });
  const advance = (serverName: string) =>
    new KubeletCaRollout(platform, {
      client,
      serverName,
      listServers: async () => members,
      ca: 'CA',
    }).advance();
  for (const name of members) renew(name);
  return { client, renew, advance };
}

describe('the rollout of the kubelet serving CA', () => {
  it('completes when the last server is upgraded', async () => {
    const { client, advance } = clusterOf(['s1', 's2', 's3']);
    expect([await advance('s1'), await advance('s2'), await isKubeletCaPublished(client)]).toEqual([
      false,
      false,
      false,
    ]);
    expect([await advance('s3'), await advance('s1'), await isKubeletCaPublished(client)]).toEqual([
      true,
      true,
      true,
    ]);
  });

  it('waits for a server that was rolled back', async () => {
    const { renew, advance } = clusterOf(['s1', 's2']);
    expect(await advance('s1')).toBe(false);
    renew('s1', 'second');
    expect(await advance('s2')).toBe(false);
  });

  it('ignores servers that were removed or have been down for an hour', async () => {
    const { renew, advance } = clusterOf(['s1', 's2']);
    renew('removed');
    renew('s2', 'first', 3500);
    expect(await advance('s1')).toBe(false);
    renew('s2', 'first', 3700);
    expect(await advance('s1')).toBe(true);
  });
});
