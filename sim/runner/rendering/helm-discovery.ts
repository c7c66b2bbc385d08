/**
 * Without a cluster, Helm offers a chart every API version that its client knows, including removed ones, and no flag
 * withdraws one. Only a server's discovery replaces that list.
 */

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Worker } from 'node:worker_threads';

import { splitGroupVersion } from '../../../src/api/meta/resource.ts';
import { embedFile } from '../../../src/embed/embed-file.ts';

const startMillisMax = 30_000;
/** It has its own thread, because the caller blocks until Helm exits. */
const server = embedFile(import.meta, 'discovery-thread.cjs');

export interface ServedKind {
  readonly apiVersion: string;
  readonly kind: string;
}

/** Calls `use` with an environment in which Helm finds an empty cluster with these kinds, and never the user's. */
export function withDiscovery<T>(
  kinds: readonly ServedKind[],
  gitVersion: string,
  use: (env: NodeJS.ProcessEnv) => T,
): T {
  const port = new Int32Array(new SharedArrayBuffer(4));
  const directory = mkdtempSync(join(tmpdir(), 'drydock-helm-'));
  const worker = new Worker(server, {
    eval: true,
    workerData: { documents: documentsOf(kinds, gitVersion), port },
  });
  try {
    Atomics.wait(port, 0, 0, startMillisMax);
    const KUBECONFIG = join(directory, 'config');
    const clusters = [{ name: 'empty', cluster: { server: `http://127.0.0.1:${port[0]}` } }];
    const contexts = [{ name: 'empty', context: { cluster: 'empty' } }];
    writeFileSync(KUBECONFIG, JSON.stringify({ clusters, contexts, 'current-context': 'empty' }));
    const inherited = Object.entries(process.env).filter(([name]) => !/^HELM_(?:KUBE|DRIVER)/.test(name));
    return use({ ...Object.fromEntries(inherited), KUBECONFIG, KUBECACHEDIR: directory });
  } finally {
    void worker.terminate();
    rmSync(directory, { recursive: true, force: true });
  }
}

function documentsOf(kinds: readonly ServedKind[], gitVersion: string): ReadonlyMap<string, object> {
  const [major, minor] = gitVersion.slice(1).split('.');
  const documents = new Map<string, object>()
    .set('/version', { major, minor, gitVersion })
    .set('/api', { versions: ['v1'] });
  const groups = new Map<string, object[]>();
  for (const groupVersion of new Set(kinds.map(({ apiVersion }) => apiVersion))) {
    const { group, version } = splitGroupVersion(groupVersion);
    const resources = kinds
      .filter(({ apiVersion }) => apiVersion === groupVersion)
      .map(({ kind }) => ({ name: `${kind.toLowerCase()}s`, kind, namespaced: true }));
    documents.set(`/${group === '' ? 'api' : 'apis'}/${groupVersion}`, { groupVersion, resources });
    if (group !== '') groups.getOrInsert(group, []).push({ groupVersion, version });
  }
  return documents.set('/apis', { groups: [...groups].map(([name, versions]) => ({ name, versions })) });
}
