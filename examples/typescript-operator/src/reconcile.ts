// A Site with `pages: N` owns the ConfigMaps NAME-0 to NAME-(N-1).

import { ApiException, CoreV1Api, CustomObjectsApi } from '@kubernetes/client-node';
import type { KubeConfig, V1ObjectMeta } from '@kubernetes/client-node';

export const sites = { group: 'example.com', version: 'v1', plural: 'sites' };
export const siteLabel = 'example.com/site';

interface Site {
  metadata: V1ObjectMeta & { uid: string };
  spec: { pages: number };
  status?: { observedGeneration?: number };
}

export class Reconciler {
  readonly #core: CoreV1Api;
  readonly #custom: CustomObjectsApi;
  readonly #namespace: string;

  constructor(config: KubeConfig, namespace: string) {
    this.#core = config.makeApiClient(CoreV1Api);
    this.#custom = config.makeApiClient(CustomObjectsApi);
    this.#namespace = namespace;
  }

  /** Reads from the API server instead of from the informers, so that it never acts on a stale cache. */
  async reconcile(name: string): Promise<void> {
    const namespace = this.#namespace;
    const site = await this.#getSite(name);
    // The garbage collector deletes the pages of a deleted Site.
    if (site === undefined || site.metadata.deletionTimestamp !== undefined) return;
    const { uid, generation } = site.metadata;
    const missing = new Set(Array.from({ length: site.spec.pages }, (_, i) => `${name}-${i}`));
    const labelSelector = `${siteLabel}=${name}`;
    for (const { metadata } of (await this.#core.listNamespacedConfigMap({ namespace, labelSelector }))
      .items) {
      // A page of another Site with the same name is not ours. Creating ours fails until it is gone.
      if (metadata?.ownerReferences?.[0]?.uid !== uid || missing.delete(metadata.name!)) continue;
      const body = { preconditions: { uid: metadata.uid! } };
      await this.#core.deleteNamespacedConfigMap({ namespace, name: metadata.name!, body });
    }
    const ownerReferences = [{ apiVersion: 'example.com/v1', kind: 'Site', name, uid, controller: true }];
    for (const page of missing) {
      const metadata = { name: page, labels: { [siteLabel]: name }, ownerReferences };
      await this.#core.createNamespacedConfigMap({ namespace, body: { metadata, data: { title: page } } });
    }
    if (site.status?.observedGeneration === generation) return;
    const body = { ...site, status: { observedGeneration: generation } };
    await this.#custom.replaceNamespacedCustomObjectStatus({ ...sites, namespace, name, body });
    console.log(`reconciled ${name}: ${site.spec.pages} pages`);
  }

  async #getSite(name: string): Promise<Site | undefined> {
    try {
      return await this.#custom.getNamespacedCustomObject({ ...sites, namespace: this.#namespace, name });
    } catch (error) {
      if (error instanceof ApiException && error.code === 404) return undefined;
      throw error;
    }
  }
}
