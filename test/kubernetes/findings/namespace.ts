import type { ApiServerProcess } from '../../e2e/apiserver-process.ts';
import { eventually } from '../../e2e/live-cluster.ts';

export const templateOf = (image: string, app = 'shop') => ({
  metadata: { labels: { app } },
  spec: { containers: [{ name: 'main', image }] },
});

export const workloadOf = (spec = {}, name = 'shop') => ({
  metadata: { name },
  spec: { selector: { matchLabels: { app: name } }, template: templateOf('shop:1', name), ...spec },
});

const isReady = ({ metadata, status }) =>
  metadata.deletionTimestamp === undefined && status.conditions?.some(({ type }) => type === 'Ready');

/** Sends a user's requests in one namespace, and marks pods ready in place of a kubelet. */
export class Namespace {
  readonly #server: ApiServerProcess;
  readonly #name: string;

  static async create(server: ApiServerProcess): Promise<Namespace> {
    const { metadata } = await server.requestOk('POST', '/api/v1/namespaces', {
      metadata: { generateName: 'case-' },
    });
    return new Namespace(server, metadata.name);
  }

  private constructor(server: ApiServerProcess, name: string) {
    this.#server = server;
    this.#name = name;
  }

  /** `path` starts with a resource of the core group or of `apps`. */
  send(method: string, path: string, body?: object) {
    const group = /^(pods|configmaps)/.test(path) ? 'api/v1' : 'apis/apps/v1';
    const headers = method === 'PATCH' ? { 'content-type': 'application/merge-patch+json' } : {};
    return this.#server.requestOk(method, `/${group}/namespaces/${this.#name}/${path}`, body, headers);
  }

  async list(resource: string) {
    return (await this.send('GET', resource)).items;
  }

  async listReadyPods() {
    return (await this.list('pods')).filter(isReady);
  }

  /** Marks all new pods ready, until `count` ready ones have the image. */
  async startPods(count: number, image = 'shop:1'): Promise<void> {
    const status = { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] };
    await eventually(`${count} pods are ready`, 120_000, async () => {
      for (const pod of await this.list('pods')) {
        if (!isReady(pod)) await this.send('PATCH', `pods/${pod.metadata.name}/status`, { status });
      }
      return (
        (await this.listReadyPods()).filter(({ spec }) => spec.containers[0].image === image).length === count
      );
    });
  }
}
