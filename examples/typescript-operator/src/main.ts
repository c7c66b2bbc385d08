// An ordinary operator: nothing in it refers to drydock.

import { createServer } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';

import { CoreV1Api, CustomObjectsApi, KubeConfig, makeInformer } from '@kubernetes/client-node';
import type { KubernetesObject, ListPromise } from '@kubernetes/client-node';

import { Reconciler, siteLabel, sites } from './reconcile.ts';

const retryMillis = 1000;
const resyncMillis = 30_000;

const config = new KubeConfig();
config.loadFromDefault();
const namespace = config.getContextObject(config.getCurrentContext())?.namespace ?? 'default';
const reconciler = new Reconciler(config, namespace);

/** The Sites that are being reconciled. The value is true if one has changed since its reconcile began. */
const active = new Map<string, boolean>();

async function enqueue(name: string | undefined): Promise<void> {
  if (name === undefined) return;
  const isActive = active.has(name);
  active.set(name, true);
  if (isActive) return;
  while (active.get(name)) {
    active.set(name, false);
    try {
      await reconciler.reconcile(name);
    } catch (error) {
      console.error(`failed to reconcile ${name}, retrying: ${String(error).split('\n')[0]}`);
      active.set(name, true);
      await sleep(retryMillis);
    }
  }
  active.delete(name);
}

function watch(
  path: string,
  list: ListPromise<KubernetesObject>,
  siteOf: (object: KubernetesObject) => string | undefined,
) {
  const informer = makeInformer(config, path, list);
  const onChange = (object: KubernetesObject): void => void enqueue(siteOf(object));
  const start = (): void => void informer.start().catch(restart);
  // An informer stops after an error.
  const restart = (error: unknown): void => {
    console.error(`failed to watch ${path}, retrying: ${String(error).split('\n')[0]}`);
    setTimeout(start, retryMillis);
  };
  for (const verb of ['add', 'update', 'delete'] as const) informer.on(verb, onChange);
  informer.on('error', restart);
  start();
  setInterval(() => informer.list().forEach(onChange), resyncMillis);
}

const core = config.makeApiClient(CoreV1Api);
const custom = config.makeApiClient(CustomObjectsApi);
watch(
  `/apis/example.com/v1/namespaces/${namespace}/sites`,
  () => custom.listNamespacedCustomObject({ ...sites, namespace }),
  (site) => site.metadata?.name,
);
watch(
  `/api/v1/namespaces/${namespace}/configmaps`,
  () => core.listNamespacedConfigMap({ namespace }),
  (page) => page.metadata?.labels?.[siteLabel],
);

createServer((_request, response) => response.end('ok')).listen(8081);
process.on('SIGTERM', () => process.exit(0));
