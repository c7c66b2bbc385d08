import { spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  closeSync,
  mkdtempSync,
  openSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { get } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect, it, onTestFinished } from 'vitest';

import { tokenKeyFile } from '../../src/host/supervisor/cluster-plan.ts';
import { freePort } from '../free-port.ts';
import { drydock } from './live-cluster.ts';

const eventually = (read) => expect.poll(read, { timeout: 120_000, interval: 250 });

it('serves, restarts and stops while its logs are full, closed or not being read', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'drydock-failing-logs-'));
  onTestFinished(() => rmSync(directory, { recursive: true, maxRetries: 5 }));
  const [data, policy, log] = ['server', 'policy.yaml', 'audit.log'].map((name) => join(directory, name));
  writeFileSync(policy, 'apiVersion: audit.k8s.io/v1\nkind: Policy\nrules:\n- level: Metadata\n');
  const [port, peerPort] = [await freePort(), await freePort()];
  const host = '127.0.0.1';
  function start(auditPath, output, ...more) {
    const flags = {
      'data-dir': data,
      'advertise-address': host,
      'bind-address': host,
      port,
      'peer-port': peerPort,
      'audit-policy-file': policy,
      'audit-log-path': auditPath,
    };
    const args = Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
    const server = spawn(process.execPath, [drydock, 'server', ...args, ...more], {
      stdio: ['ignore', output, output],
    });
    onTestFinished(() => server.kill('SIGKILL'));
    return server;
  }
  async function read(path, headers = {}) {
    const [ca, cert, key] = ['ca.crt', 'host.crt', 'host.key'].map((name) =>
      readFileSync(join(data, 'pki/admin', name)),
    );
    const [response] = await once(get({ host, port, path, headers, ca, cert, key }), 'response');
    return text(response);
  }
  const lostEvents = async () =>
    Number(/^apiserver_audit_error_total.* (\d+)$/m.exec(await read('/metrics'))[1]);
  const stop = async (server) => (server.kill(), (await once(server, 'exit'))[0]);

  symlinkSync('/dev/full', log);
  const full = openSync('/dev/full', 'w');
  const first = start(log, full);
  closeSync(full);
  await eventually(() => read('/readyz')).toBe('ok');
  expect(await lostEvents()).toBeGreaterThan(0);
  rmSync(log);
  await read('/version?resumed');
  await eventually(() => readFileSync(log, 'utf8')).toContain('/version?resumed');

  // The check of a running server covers the files in its directory.
  const check = async () => (await once(start(log, 'ignore', '--check-config'), 'exit'))[0];
  expect(await check()).toBe(0);
  const tokenKey = join(data, 'pki', tokenKeyFile);
  renameSync(tokenKey, `${tokenKey}.away`);
  expect(await check()).toBe(1);
  renameSync(`${tokenKey}.away`, tokenKey);
  expect(await stop(first)).toBe(0);

  writeFileSync(join(data, 'api-access.json'), '');
  rmSync(join(data, 'decisions.jsonl'), { force: true });
  symlinkSync('missing/file', join(data, 'decisions.jsonl'));
  const second = start('-', 'pipe');
  second.stderr.destroy();
  await eventually(() => read('/readyz')).toBe('ok');
  // These 10 MB of events exceed what may wait for standard output.
  for (let i = 0; i < 100; i++) expect(await read('/livez', { 'user-agent': 'x'.repeat(50_000) })).toBe('ok');
  expect(await lostEvents()).toBeGreaterThan(0);
  expect(JSON.parse(readFileSync(join(data, 'api-access.json'), 'utf8')).members).toHaveLength(1);
  expect(await stop(second)).toBe(0);
}, 300_000);
