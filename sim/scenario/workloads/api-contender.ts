import type { ConfigMap } from '../../../src/api/types/core.ts';
import type { ResourceClient } from '../../../src/client/api-client.ts';
import type { Platform } from '../../../src/platform/platform.ts';

/** The quotas of a scenario rarely cover this namespace. */
const namespace = 'kube-public';
const names = ['a', 'b', 'c', 'd'].map((suffix) => `contended-${suffix}`);
const selectors = [
  {},
  { labelSelector: 'side=left' },
  { labelSelector: 'side!=left' },
  { fieldSelector: `metadata.name!=${names[1]}` },
];
/** The longest pause between two pages of a list, and the longest watch. */
const pageMillisMax = 300;
const watchMillisMax = 1000;

/**
 * Returns a function that performs one random operation on a few shared ConfigMaps. It uses the options that
 * components rarely use, so that `api-responses` checks them.
 */
export function createContender(
  { clock, random, hostname }: Platform,
  maps: ResourceClient<ConfigMap>,
): () => Promise<unknown> {
  const pick = <T>(choices: readonly T[]): T => choices[random.integer(choices.length)]!;
  /** The version of each object that was read last. It may be stale, or belong to a deleted object. */
  const known = new Map<string, ConfigMap>();
  let listedVersion = '0';
  let writes = 0;
  const remember = (map: ConfigMap): unknown => known.set(map.metadata.name, map);
  const version = () => pick([{}, {}, { resourceVersion: '0' }, { resourceVersion: listedVersion }]);
  const dryRun = () => pick([{}, {}, {}, { dryRun: 'All' as const }]);
  const preconditions = (name: string) => {
    const old = known.get(name)?.metadata;
    return old === undefined ? {} : pick([{}, { uid: old.uid }, { resourceVersion: old.resourceVersion }]);
  };
  const mapNamed = (name: string, metadata = {}) => ({
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: {
      name,
      namespace,
      labels: { side: pick(['left', 'right']) },
      finalizers: pick([[], [], ['example.com/hold']]),
      ...metadata,
    },
    data: { [hostname]: String(++writes) },
  });
  const list = async (): Promise<void> => {
    const options = { namespace, limit: random.integer(3), ...pick(selectors) };
    let page = await maps.list({ ...options, ...version() });
    listedVersion = page.metadata.resourceVersion;
    while (page.metadata.continue) {
      await clock.sleep(pageMillisMax * random.float());
      page = await maps.list({ ...options, continue: page.metadata.continue });
    }
  };
  const watch = async (): Promise<void> => {
    const cancellation = new AbortController();
    const timer = clock.setTimer(watchMillisMax * random.float(), () => cancellation.abort());
    const options = {
      namespace,
      resourceVersion: listedVersion,
      signal: cancellation.signal,
      ...pick(selectors),
    };
    try {
      for await (const { type, object } of maps.watch(options)) if (type !== 'BOOKMARK') remember(object);
    } finally {
      timer.cancel();
    }
  };
  const operations: readonly ((name: string) => Promise<unknown>)[] = [
    list,
    watch,
    (name) => maps.get(name, namespace, version()).then(remember),
    (name) => maps.create(mapNamed(name)).then(remember),
    (name) => maps.update(mapNamed(name, preconditions(name)) as unknown as ConfigMap).then(remember),
    (name) =>
      maps.patch(name, mapNamed(name, preconditions(name)), { type: 'merge', namespace, ...dryRun() }),
    (name) =>
      maps.patch(name, mapNamed(name), { type: 'apply', fieldManager: hostname, namespace, ...dryRun() }),
    (name) => maps.delete(name, { namespace, ...preconditions(name), ...dryRun() }),
  ];
  return () => pick(operations)(pick(names));
}
