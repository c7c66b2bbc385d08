import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';

import { readAgentConfig } from '../../src/host/agent/open-agent.ts';
import { readServerConfig } from '../../src/host/server/server-config.ts';

const directory = mkdtempSync(join(tmpdir(), 'drydock-deployment-'));
afterAll(() => rmSync(directory, { recursive: true }));

const common = { apiServers: [{ host: 's', port: 6443 }], failover: 'fast', pkiDirectory: 'pki' };

function loadAgent(host, serviceCidr, podCidr, more = {}) {
  const kubeletListen = { host, port: 10_250 };
  const stored = {
    ...common,
    nodeName: 'n',
    kubeletListen,
    serviceCidr,
    podCidr,
    serviceBlock: '127.96.0.0/16',
  };
  writeFileSync(join(directory, 'agent.json'), JSON.stringify({ ...stored, ...more }));
  return readAgentConfig(directory);
}

function loadServer(host, more = {}) {
  const members = [{ name: 's', peerAddress: { host, port: 2380 }, user: 'u' }];
  const stored = { ...common, name: 's', clusterToken: 't', members, apiListen: { host, port: 6443 } };
  writeFileSync(
    join(directory, 'server.json'),
    JSON.stringify({ ...stored, serviceCidr: '10.96.0.0/16', ...more }),
  );
  return readServerConfig(directory);
}

describe('deployment settings', () => {
  it.each([
    ['127.0.0.1', '127.96.0.0/16', '127.112.0.0/24', 'single-host', 'planned', 'loopback'],
    ['10.0.0.2', '10.96.0.0/16', '10.244.1.0/24', 'multi-host', 'claimed', 'cluster'],
    ['10.0.0.2', '10.96.0.0/16', '127.112.0.0/24', 'multi-host', 'claimed', 'loopback'],
    ['127.0.0.1', '10.96.0.0/16', '10.244.1.0/24', 'single-host', 'claimed', 'cluster'],
  ])(
    'are derived for an older agent.json (%s, %s, %s)',
    (host, services, pods, mode, registration, podNetwork) => {
      expect(loadAgent(host, services, pods)).toMatchObject({ mode, registration, podNetwork });
    },
  );

  it('are derived for an older server.json', () => {
    expect([loadServer('127.0.0.1').mode, loadServer('10.0.0.1').mode]).toEqual([
      'single-host',
      'multi-host',
    ]);
  });

  it('take precedence over the addresses when they are stored', () => {
    const stored = { mode: 'multi-host', registration: 'claimed', podNetwork: 'cluster' };
    expect(loadAgent('127.0.0.1', '127.96.0.0/16', '127.112.0.0/24', stored)).toMatchObject(stored);
    expect(loadServer('10.0.0.1', { mode: 'single-host' }).mode).toBe('single-host');
  });
});
