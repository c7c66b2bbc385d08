import { emptyBytes, readAllBytes } from '../../../src/base/bytes.ts';
import type { ApiClient } from '../../../src/client/api-client.ts';
import type { Clock } from '../../../src/platform/clock.ts';
import { NetworkError } from '../../../src/platform/errors.ts';
import type { HttpResponse, HttpServerRequest } from '../../../src/platform/http.ts';
import type { Listener } from '../../../src/platform/network.ts';
import { must } from '../../../src/base/assert.ts';
import type { ControllerTest, ControllerWebhooks } from '../../scenario/controller-run/controller-test.ts';
import type { RunObserver, TestCluster } from '../../scenario/controller-run/executor.ts';
import { connectWebhooks } from '../../scenario/controller-run/webhooks.ts';
import type { TestControlPlane } from '../../test-control-plane/control-plane.ts';
import { issueAccountCredentials, kubeconfigText } from '../../test-control-plane/kubeconfigs.ts';
import { prepareLaunch, readContainerSettings } from './launch.ts';
import { ObjectFeed } from './object-feed.ts';
import { SupervisedProcess, type Launch } from './supervised-process.ts';
import type { Workspace } from './workspace.ts';

const containerRequest = /^\/api\/v1\/namespaces\/[^/]+\/pods\/[^/]+\/(exec|attach|portforward|log)\b/;
const probeMillisMax = 5000;

/**
 * The cluster of one native run. The controller has its own port of the API server, on which every request passes
 * through the run's observer.
 */
export class NativeCluster implements TestCluster {
  readonly clock: Clock;
  readonly api: ApiClient;
  readonly #controlPlane: TestControlPlane;
  readonly #workspace: Workspace;
  readonly #onLog: ((line: string) => void) | undefined;
  readonly #failed = Promise.withResolvers<never>();
  #listener: Listener | undefined;
  #launch: Launch | undefined;
  #webhooks: ControllerWebhooks | undefined;
  #attached: { observer: RunObserver; feed: ObjectFeed; controller: SupervisedProcess } | undefined;

  /** `onLog` receives the controller's output, and a line for each of its exits. */
  constructor(controlPlane: TestControlPlane, workspace: Workspace, onLog?: (line: string) => void) {
    this.#onLog = onLog;
    this.clock = controlPlane.platform.clock;
    this.api = controlPlane.client;
    this.#controlPlane = controlPlane;
    this.#workspace = workspace;
  }

  /** Rejects if the controller cannot be started. */
  get failed(): Promise<never> {
    return this.#failed.promise;
  }

  /** Opens the controller's port and writes its kubeconfig. The test's objects must have been installed. */
  async prepare(test: ControllerTest, command: Launch['command']): Promise<void> {
    const controlPlane = this.#controlPlane;
    const [namespace = '', name = ''] = test.controller.serviceAccount.split('/');
    const credentials = await issueAccountCredentials(controlPlane, { namespace, name });
    this.#listener = await controlPlane.serve((request) => this.#handle(request));
    const { cert, key } = controlPlane.authority.issueServer();
    const tls = { 'tls.crt': cert, 'tls.key': key, 'ca.crt': controlPlane.authority.certificatePem };
    this.#webhooks = test.webhooks;
    this.#launch = prepareLaunch(command, await readContainerSettings(test, this.api, tls), test.controller, {
      directory: this.#workspace.directory,
      kubeconfig: kubeconfigText(controlPlane, this.#listener.address, credentials),
    });
  }

  attach(observer: RunObserver): void {
    const feed = new ObjectFeed(this.#controlPlane.store, observer);
    const controller = new SupervisedProcess(must(this.#launch), this.#workspace, {
      logged: (line) => {
        this.#onLog?.(line);
        observer.logged(line);
      },
      exited: (code) => {
        this.#onLog?.(`--- the controller exited with code ${code}`);
        observer.exited(code);
      },
    });
    controller.ended.catch((error: unknown) => this.#failed.reject(error));
    this.#attached = { observer, feed, controller };
  }

  async connectWebhooks(): Promise<string | undefined> {
    if (this.#webhooks === undefined) return undefined;
    const { platform, authority } = this.#controlPlane;
    const address = { host: '127.0.0.1', port: this.#webhooks.port };
    const ca = authority.certificatePem;
    try {
      // Only the controller has a certificate of this run's CA, so no other server receives a request.
      const options = { tls: { ca, serverName: address.host }, timeoutMillis: probeMillisMax };
      const request = { method: 'GET', path: '/', headers: {}, body: emptyBytes };
      await readAllBytes((await platform.network.http.request(address, request, options)).body, 0);
    } catch (error) {
      if (!(error instanceof NetworkError)) throw error;
      return connectWebhooks(this.#webhooks, undefined, this);
    }
    return connectWebhooks(this.#webhooks, { address, ca }, this);
  }

  sync(): Promise<void> {
    return must(this.#attached).feed.sync();
  }

  killController(): void {
    this.#onLog?.('--- the controller is killed');
    must(this.#attached).controller.kill();
  }

  async stop(): Promise<void> {
    // `failed` has reported the error.
    await this.#attached?.controller.stop().catch(() => {});
    await this.#attached?.feed.stop();
    await this.#listener?.close();
  }

  async #handle(request: HttpServerRequest): Promise<HttpResponse> {
    try {
      const { observer } = this.#attached ?? {};
      if (observer === undefined) throw new NetworkError('ECONNRESET', 'the run has not started');
      if (containerRequest.test(request.path))
        observer.noticed(
          'exec, logs and port forwarding fail with an API error, because fake nodes run no containers',
        );
      return await observer.intercept(request, (each) => this.#controlPlane.handle({ ...request, ...each }));
    } catch (error) {
      if (!(error instanceof NetworkError)) throw error;
      // The server closes the connection of a response whose body fails.
      const body = { [Symbol.asyncIterator]: () => ({ next: () => Promise.reject(error) }) };
      return { status: 502, headers: {}, body };
    }
  }
}
