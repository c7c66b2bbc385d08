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
 * Starts a temporary control plane on a real disk for `drydock bench perf`, and calls `use`. With `embedded`,
 * the store runs in the API server's process and the scheduler in this one. Otherwise each has its own process.
 */
export async function withControlPlane<T>(
  embedded: boolean,
  use: (connection: ApiConnection) => Promise<T>,
): Promise<T> {
  const directory = mkdtempSync(join(tmpdir(), 'drydock-bench-'));
  const children = new Children(directory);
  const stop = new AbortController();
  try {
    const [port = 0, clients = 0, peers = 0] = await freePorts(3);
    const store = `http://127.0.0.1:${clients}`;
    if (!embedded) {
      children.start('etcd', [
        'etcd',
        `--data-dir=${directory}/store`,
        `--listen-client-urls=${store}`,
        `--advertise-client-urls=${store}`,
        `--listen-peer-urls=http://127.0.0.1:${peers}`,
        `--initial-advertise-peer-urls=http://127.0.0.1:${peers}`,
        `--initial-cluster=default=http://127.0.0.1:${peers}`,
      ]);
    }
    const server = children.start('apiserver', [
      'apiserver',
      `--cert-dir=${directory}`,
      '--bind-address=127.0.0.1',
      `--secure-port=${port}`,
      embedded ? `--data-dir=${directory}/store` : `--etcd-servers=${store}`,
      // No controller creates service accounts here, and no kubelet marks nodes as ready.
      '--disable-admission-plugins=ServiceAccount,TaintNodesByCondition',
    ]);
    const kubeconfig = join(directory, administratorFile);
    const connection = await connectWhenReady(server, kubeconfig);
    let scheduling = Promise.resolve();
    if (embedded) {
      const { platform, client } = connect({
        ...connectionOptions(kubeconfig),
        userAgent: 'drydock-scheduler',
      });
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
    rmSync(directory, { recursive: true, force: true });
  }
}

function connectionOptions(kubeconfig: string) {
  return { flag: 'kubeconfig', kubeconfig, logger: new ConsoleLogger({ level: 'error' }) };
}

async function connectWhenReady(server: Child, kubeconfig: string): Promise<ApiConnection> {
  const endMillis = performance.now() + readyMillisMax;
  let connection: ApiConnection | undefined;
  while (performance.now() < endMillis && server.exitStatus === undefined) {
    await sleep(50);
    if (!existsSync(kubeconfig) || readFileSync(kubeconfig).length === 0) continue;
    connection ??= connect({ ...connectionOptions(kubeconfig), userAgent: 'drydock-bench' });
    if ((await connection.client.read('/api/v1/namespaces/default').catch(() => undefined)) !== undefined)
      return connection;
  }
  throw new UserError(`the API server is not ready:\n${tailOf(server)}`);
}
