import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { ConsoleLogger } from '../../platform/os/console-logger.ts';
import { Scheduler } from '../../scheduler/scheduler.ts';
import { administratorFile } from '../pki/apiserver-administrator.ts';
import { connect, type ApiConnection } from '../api-connection.ts';
import { Children, tailOf, type Child } from '../supervisor/children.ts';
import { UserError } from '../../base/user-error.ts';
import { freePorts } from '../ports.ts';

const readyMillisMax = 30_000;

/**
 * An API server before a real disk, and a scheduler before it. `together`: the store is in the API server's process and the scheduler in
 * this one; else each is a process of its own.
 */
export async function withControlPlane<T>(
  together: boolean,
  use: (connection: ApiConnection) => Promise<T>,
): Promise<T> {
  const folder = mkdtempSync(join(tmpdir(), 'drydock-bench-'));
  const children = new Children(folder);
  const stop = new AbortController();
  try {
    const [port = 0, clients = 0, peers = 0] = await freePorts(3);
    const store = `http://127.0.0.1:${clients}`;
    if (!together) {
      children.start('etcd', [
        'etcd',
        `--data-dir=${folder}/store`,
        `--listen-client-urls=${store}`,
        `--advertise-client-urls=${store}`,
        `--listen-peer-urls=http://127.0.0.1:${peers}`,
        `--initial-advertise-peer-urls=http://127.0.0.1:${peers}`,
        `--initial-cluster=default=http://127.0.0.1:${peers}`,
      ]);
    }
    const server = children.start('apiserver', [
      'apiserver',
      `--cert-dir=${folder}`,
      '--bind-address=127.0.0.1',
      `--secure-port=${port}`,
      together ? `--data-dir=${folder}/store` : `--etcd-servers=${store}`,
      // Nobody makes service accounts here, and no kubelet says that nodes are ready.
      '--disable-admission-plugins=ServiceAccount,TaintNodesByCondition',
    ]);
    const kubeconfig = join(folder, administratorFile);
    const connection = await connected(server, kubeconfig);
    let scheduling = Promise.resolve();
    if (together) {
      const { platform, client } = connect({ ...access(kubeconfig), userAgent: 'drydock-scheduler' });
      scheduling = new Scheduler(platform, { client, identity: 'bench', lease: 'none' }).run(stop.signal);
    } else {
      const flags = [`--kubeconfig=${kubeconfig}`, '--leader-elect=false', '--secure-port=0'];
      children.start('scheduler', ['scheduler', ...flags]);
    }
    const result = await use(connection);
    stop.abort();
    await scheduling;
    return result;
  } finally {
    stop.abort();
    await children.stopAll();
    rmSync(folder, { recursive: true, force: true });
  }
}

function access(kubeconfig: string) {
  return { flag: 'kubeconfig', kubeconfig, logger: new ConsoleLogger({ level: 'error' }) };
}

async function connected(server: Child, kubeconfig: string): Promise<ApiConnection> {
  const endMillis = performance.now() + readyMillisMax;
  let connection: ApiConnection | undefined;
  while (performance.now() < endMillis && server.exitStatus === undefined) {
    await sleep(50);
    if (!existsSync(kubeconfig) || readFileSync(kubeconfig).length === 0) continue;
    connection ??= connect({ ...access(kubeconfig), userAgent: 'drydock-bench' });
    if ((await connection.client.read('/api/v1/namespaces/default').catch(() => undefined)) !== undefined)
      return connection;
  }
  throw new UserError(`the API server is not ready:\n${tailOf(server)}`);
}
