import { writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

import { createAuthority, issueCertificate, type Authority } from '../../../src/platform/os/crypto/pki.ts';
import {
  cpuMillis,
  freePort,
  residentBytes,
  type RunningProcess,
  type Workspace,
} from '../etcd/processes.ts';
import { Http1Client, type Credentials } from './client.ts';

const startMillisMax = 30_000;

/** An API server and its store as separate processes, so that their CPU times can be measured separately. */
export class Server {
  readonly credentials: Credentials;
  readonly port: number;
  /** Time from process start until /readyz succeeded. */
  readonly readyMillis: number;
  readonly #authority: Authority;
  readonly #running: RunningProcess;

  private constructor(
    authority: Authority,
    credentials: Credentials,
    port: number,
    running: RunningProcess,
    readyMillis: number,
  ) {
    this.#authority = authority;
    this.credentials = credentials;
    this.port = port;
    this.#running = running;
    this.readyMillis = readyMillis;
  }

  /**
   * Starts `drydock etcd` and then the given program, which must accept the flags of kube-apiserver.
   *
   * @throws Error with the server's log if it exits or does not become ready
   */
  static async start(
    workspace: Workspace,
    drydock: string,
    [program, ...args]: readonly [string, ...string[]],
  ): Promise<Server> {
    const directory = workspace.createDirectory('apiserver');
    const authority = await createAuthority(directory);
    const server = await issueCertificate(authority, {
      commonName: 'kube-apiserver',
      organizations: [],
      hosts: ['127.0.0.1'],
    });
    const admin = await issueCertificate(authority, {
      commonName: 'admin',
      organizations: ['system:masters'],
      hosts: [],
    });
    writeFileSync(`${directory}/server.crt`, server.cert);
    writeFileSync(`${directory}/server.key`, server.key);
    const [client, peer, port] = [await freePort(), await freePort(), await freePort()];
    workspace.start(process.execPath, [
      drydock,
      'etcd',
      `--data-dir=${directory}/etcd`,
      `--listen-client-urls=http://127.0.0.1:${client}`,
      `--advertise-client-urls=http://127.0.0.1:${client}`,
      `--listen-peer-urls=http://127.0.0.1:${peer}`,
      `--initial-advertise-peer-urls=http://127.0.0.1:${peer}`,
      `--initial-cluster=default=http://127.0.0.1:${peer}`,
      // Only the API server's time is measured, so skip waiting for the disk.
      '--unsafe-no-fsync',
    ]);
    // Let the store start first, so that its startup is not included in the measurement.
    await sleep(2000);
    const startedAt = performance.now();
    const running = workspace.start(program, [
      ...args,
      `--etcd-servers=http://127.0.0.1:${client}`,
      '--bind-address=127.0.0.1',
      `--secure-port=${port}`,
      `--tls-cert-file=${directory}/server.crt`,
      `--tls-private-key-file=${directory}/server.key`,
      `--client-ca-file=${directory}/ca.crt`,
      '--service-account-issuer=https://kubernetes.default.svc',
      `--service-account-key-file=${directory}/server.crt`,
      `--service-account-signing-key-file=${directory}/server.key`,
      '--disable-admission-plugins=ServiceAccount',
    ]);
    const http = new Http1Client(port, admin);
    let ended: string | undefined;
    void running.exited.then((how) => (ended = how));
    const isReady = async (): Promise<boolean> =>
      (await http.request('GET', '/readyz').catch(() => undefined))?.status === 200;
    while (!(await isReady())) {
      if (ended !== undefined) throw new Error(`the API server exited (${ended}): ${running.log()}`);
      if (performance.now() - startedAt > startMillisMax)
        throw new Error(`the API server did not become ready: ${running.log()}`);
      await sleep(10);
    }
    http.close();
    return new Server(authority, admin, port, running, performance.now() - startedAt);
  }

  get pid(): number {
    return this.#running.pid;
  }

  /** Issues credentials for a user without groups. */
  user(commonName: string): Promise<Credentials> {
    return issueCertificate(this.#authority, { commonName, organizations: [], hosts: [] });
  }

  /** Returns the CPU time that the process has used so far. */
  cpuMillis(): number {
    return cpuMillis(this.#running.pid);
  }

  residentBytes(): number {
    return residentBytes(this.#running.pid).total;
  }

  stop(workspace: Workspace): Promise<void> {
    return workspace.stop(this.#running);
  }
}
