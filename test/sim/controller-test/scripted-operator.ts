/** A small operator as a scripted guest, with optional bugs. It costs far less than a Go program. */
import { decodeUtf8, readAllBytes } from '../../../src/base/bytes.ts';
import type { ControllerTest } from '../../../sim/scenario/controller-run/controller-test.ts';
import { Search, type SearchOptions } from '../../../sim/controller-test/search.ts';
import { testScenario } from '../../../sim/controller-test/test-scenario.ts';
import type { GuestEnvironment } from '../../../sim/cluster/guests/guest.ts';
import { simulateRequest } from '../../../sim/controller-test/runner/controller-simulation.ts';
import {
  account,
  configMapsPath,
  parseScripted,
  send,
  type Script,
} from '../cluster/guests/scripted-guest.ts';

const request = (size: string) => ({
  apiVersion: 'v1',
  kind: 'ConfigMap',
  metadata: { name: 'app' },
  data: { size },
});
export const [create, shrink, remove] = [
  [{ apply: request('2') }],
  [{ patch: { configmap: 'app', merge: { data: { size: '1' } } } }],
  [{ delete: { configmap: 'app' } }],
];

export interface Api {
  /** The informer's cache, by name. */
  readonly cache: Map<string, unknown>;
  readonly environment: GuestEnvironment;
  create(name: string, data?: object): Promise<unknown>;
  delete(name: string, preconditions?: object): Promise<unknown>;
  get(name: string): Promise<unknown>;
}

/** Returns a guest with an informer of ConfigMaps. It calls `reconcile` after each list and each watch event. */
export function operator(reconcile: (api: Api, event?: unknown) => Promise<unknown>): Script {
  return async (environment) => {
    const call = async (method: string, path: string, body?: object) => {
      const response = await send(environment, method, configMapsPath + path, body);
      if (response.status >= 500 || response.status === 403) throw new Error(`status ${response.status}`);
      return response.status === 404
        ? undefined
        : JSON.parse(decodeUtf8(await readAllBytes(response.body, Infinity)));
    };
    const api: Api = {
      cache: new Map(),
      environment,
      create: (name, data) => call('POST', '', { metadata: { name }, data }),
      delete: (name, preconditions) => call('DELETE', `/${name}`, { preconditions }),
      get: (name) => call('GET', `/${name}`),
    };
    const listAndWatch = async (version: string) => {
      const { items, metadata } = await call('GET', `?resourceVersion=${version}`);
      api.cache.clear();
      for (const item of items) api.cache.set(item.metadata.name, item);
      await reconcile(api);
      const { body } = await send(
        environment,
        'GET',
        `${configMapsPath}?watch=true&resourceVersion=${metadata.resourceVersion}`,
      );
      for await (const chunk of body instanceof Uint8Array ? [] : body) {
        for (const event of decodeUtf8(chunk)
          .trim()
          .split('\n')
          .map((line) => JSON.parse(line))) {
          if (event.type === 'ERROR') return;
          if (event.type === 'DELETED') api.cache.delete(event.object.metadata.name);
          else api.cache.set(event.object.metadata.name, event.object);
          await reconcile(api, event);
        }
      }
    };
    for (let version = '0'; ; version = '') {
      await listAndWatch(version).catch(() => {});
      await environment.clock.sleep(200);
    }
  };
}

/** Keeps `size` ConfigMaps `part-N`. */
export async function syncParts(api: Api, app: unknown): Promise<void> {
  for (const i of [0, 1]) {
    const [name, isWanted] = [`part-${i}`, i < Number(app?.data.size ?? 0)];
    if (isWanted && !api.cache.has(name)) await api.create(name);
    if (!isWanted && api.cache.has(name)) await api.delete(name);
  }
}

export function searchOf(
  script: Script,
  changes: ControllerTest['changes'],
  options: Partial<SearchOptions> = {},
  objects: object[] = account,
  replaces: string[] = [],
  behaviours: object[] = [],
): Search {
  const controller = { name: 'app', program: './app', args: [], env: {}, serviceAccount: 'default/app' };
  // The script also runs as this guest, under the name `cluster`.
  const replacements = replaces.length === 0 ? [] : [{ name: 'cluster', program: './app', replaces }];
  const test = { controller, replacements, objects, changes, behaviours, defaults: options.defaults };
  const base = { seed: 1, nodes: 1, settleMillis: 2000, waitMillis: 5000, ignore: [] };
  const { seed, ...settings } = base;
  const parsed = parseScripted(
    JSON.stringify(testScenario(test, { ...settings, plan: { seed, changes: [], faults: [] } })),
    script,
  );
  if (!parsed.ok) throw new Error(parsed.error.join('\n'));
  // One thread simulates one run at a time.
  let last: Promise<unknown> = Promise.resolve();
  const executor = {
    concurrency: 1,
    // This gives the fewest fault-free runs.
    isSimulated: options.isSimulated ?? false,
    run: (run) => (last = last.then(() => simulateRequest(parsed.value, run))),
    close: async () => {},
  };
  return new Search(test, executor, {
    ...base,
    strategies: [],
    seeds: [],
    failFast: true,
    notices: [],
    isOver: () => false,
    commandsFor: () => ({ replay: '' }),
    onProgress: () => {},
    ...options,
  });
}
