import { spawnSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { appendFileSync, existsSync, mkdirSync, mkdtempSync, readdirSync } from 'node:fs';
import { readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parse } from 'yaml';

import { exportMonitoring } from '../../src/host/admin/monitoring-export.ts';
import { drydock } from '../e2e/live-cluster.ts';
import { requires } from '../requirements.ts';
import { findCachedTool } from '../tools.ts';

describe('drydock monitoring export', () => {
  const root = mkdtempSync(join(tmpdir(), 'drydock-monitoring-'));
  const server = join(root, 'cluster/server-1');
  beforeAll(() => {
    const init = spawnSync(process.execPath, [drydock, 'init', '--data-dir', join(root, 'cluster')]);
    expect(init.status, String(init.stderr)).toBe(0);
  });
  afterAll(() => rmSync(root, { recursive: true }));

  it('writes a private certificate of the monitoring group, and a configuration for all servers', async () => {
    const target = join(root, 'first');
    const servers = await exportMonitoring(server, target);
    expect(servers).toHaveLength(3);
    const { scrape_configs: jobs } = parse(readFileSync(join(target, 'prometheus.yml'), 'utf8'));
    const addresses = servers.map(({ host, port }) => `${host}:${port}`);
    for (const job of jobs) {
      const discovered = job.kubernetes_sd_configs?.map(({ api_server: url }) => new URL(url).host);
      expect(discovered ?? job.static_configs[0].targets).toEqual(addresses);
    }
    const { subject } = new X509Certificate(readFileSync(join(target, 'client.crt')));
    expect(subject.split('\n').toSorted()).toEqual(['CN=drydock:prometheus', 'O=system:monitoring']);
    expect(statSync(join(target, 'client.key')).mode & 0o777).toBe(0o600);
  });

  it('keeps additions when it exports again, and satisfies promtool', requires('prometheus'), async () => {
    const file = join(root, 'second/prometheus.yml');
    await exportMonitoring(server, join(root, 'second'));
    appendFileSync(file, '\n  # Mine.\n  - job_name: mine\n');
    const edited = readFileSync(file, 'utf8');
    await exportMonitoring(server, join(root, 'second'));
    expect(readFileSync(file, 'utf8')).toBe(edited);
    const check = spawnSync(findCachedTool('promtool'), ['check', 'config', '--lint-fatal', file]);
    expect(check.status, String(check.stderr)).toBe(0);
  });

  it.each([
    ['foreign', 'scrape_configs: []\n', /was not written by this command/],
    ['broken', 'a: [\n', /failed to update .*prometheus.yml: .* at line/],
  ])('leaves a directory with a %s prometheus.yml unchanged', async (name, text, message) => {
    const target = join(root, name);
    mkdirSync(target);
    writeFileSync(join(target, 'prometheus.yml'), text);
    await expect(exportMonitoring(server, target)).rejects.toThrow(message);
    expect([readdirSync(target), readFileSync(join(target, 'prometheus.yml'), 'utf8')]).toEqual([
      ['prometheus.yml'],
      text,
    ]);
  });

  it.each(['server.json', 'server.json/below', 'missing/parent'])('rejects the directory %s', (name) => {
    const args = [drydock, 'monitoring', 'export', join(server, name), '--data-dir', server];
    const { status, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' });
    expect([status > 0, stderr]).toEqual([true, expect.stringMatching(/^drydock: .*\n$/)]);
  });

  it('writes nothing on a host without a server', async () => {
    await expect(exportMonitoring(root, join(root, 'none'))).rejects.toThrow(
      'is not the data directory of a server',
    );
    expect(existsSync(join(root, 'none'))).toBe(false);
  });
});
