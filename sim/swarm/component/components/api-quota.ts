import { ApiError } from '../../../../src/api/meta/status.ts';
import { IdentityLease } from '../../../../src/apiserver/registration/identity-lease.ts';
import { EtcdError } from '../../../../src/etcd/errors.ts';
import { defineRules } from '../../../checks/rules/rule.ts';
import type { Component } from '../component.ts';
import type { ApiStep } from '../stand-ins/api-servers.ts';
import { countSchema, instanceSchema, positiveSchema } from '../value-schemas.ts';
import { addWrites, apiDefaults, createServers, namespacePath } from './api-storage.ts';

const rules = defineRules('API servers', {
  'object-quota':
    'A server admits no new object of a user beyond the quota, counting the objects that it has cached.',
  'full-store-shrinks': 'The quota of objects rejects no deletion.',
});

const path = `${namespacePath}/configmaps`;
const prefix = '/registry/configmaps/';

interface Settings {
  readonly storedBytes: number;
  /** The first server's memory for objects, which is half that of the second. 0 sets no limit. */
  readonly memoryBytes: number;
}

/** API servers whose quota of objects holds only a few ConfigMaps. */
export const apiQuota: Component<Settings> = {
  ...apiDefaults,
  name: 'api-quota',
  weight: 0.5,
  watches: ['configmaps'],
  durationsMillis: [1000, 5000, 20_000],
  settings: { storedBytes: positiveSchema, memoryBytes: countSchema },
  actions: { ...apiDefaults.actions, register: instanceSchema },
  generate(plan) {
    const { random } = plan;
    // Above 32 KiB, a write cannot use the reserve.
    const bytesMax = random.pick([4000, 40_000]);
    const bodyOf = () => ({ data: { text: 'x'.repeat(random.integer(bytesMax)) } });
    for (let i = 0; i < 2; i++) addWrites(plan, path, bodyOf);
    plan.mix(4, [(at) => plan.add(at, 'register', random.integer(2))]);
    const storedBytes = plan.magnitude(bytesMax / 2, 3 * bytesMax);
    return { storedBytes, memoryBytes: random.pick([0, storedBytes, 10 * storedBytes]) };
  },
  async setUp(run, { storedBytes, memoryBytes }) {
    const servers = await createServers(run);
    const quotaOf = (index: number) => ({ storedBytes, memoryBytes: (index + 1) * memoryBytes || undefined });
    await servers.store.put('/registry/namespaces/kube-system', {
      kind: 'Namespace',
      apiVersion: 'v1',
      metadata: { name: 'kube-system', uid: 'kube-system' },
    });
    /** The size of all ConfigMaps from each revision on, and what that revision has added. */
    const totals = [{ revision: 0, bytes: 0, added: 0 }];
    servers.store.onRevision.add((events, revision) => {
      let added = 0;
      for (const { type, kv, prevKv } of events.filter((event) => event.kv.key.startsWith(prefix)))
        added += (type === 'put' ? kv.value.length : 0) - (prevKv?.value.length ?? 0);
      totals.push({ revision, bytes: totals.at(-1)!.bytes + added, added });
    });
    servers.onRequest.add(({ line }: ApiStep, { registries }, { host }) => {
      const { cache } = [...registries.all()].find(({ resource }) => resource.resource === 'configmaps')!;
      const cachedRevision = cache.ready ? cache.revision : undefined;
      return (status, text) => {
        if (line.startsWith('DELETE'))
          run.check(
            rules['full-store-shrinks'],
            !text.includes('delete objects'),
            () => `${line} returned ${text}`,
          );
        // A server that is still filling its cache admits small objects.
        if (line !== `POST ${path}` || status !== 201 || cachedRevision === undefined) return;
        const created = totals.findIndex(({ revision }) => text.includes(`"resourceVersion":"${revision}"`));
        const seen = totals.findLastIndex(({ revision }) => revision <= cachedRevision);
        const bytes =
          Math.min(...totals.slice(seen, created).map((one) => one.bytes)) + totals[created]!.added;
        // An object needs more memory than its stored size.
        const limit = Math.min(storedBytes, quotaOf(host.index).memoryBytes ?? Infinity);
        run.check(
          rules['object-quota'],
          bytes <= limit,
          () => `${host.name} admitted ${bytes} of ${limit} bytes`,
        );
      };
    });
    const contract = servers.contract({
      extraResources: ['leases'],
      probe: { line: `GET ${path}` },
      quotaOf,
    });
    /** Exchanges the servers' limits, as each round of a server's registration does. */
    const register = (index: number) =>
      servers.withParts(index, async ({ registries }, { platform }) => {
        const lease = new IdentityLease(platform, registries);
        try {
          await lease.renew();
          registries.quota!.peerMemoryBytes = await lease.findPeerMemoryBytes();
        } catch (error) {
          if (!(error instanceof ApiError || error instanceof EtcdError)) throw error;
        }
      });
    return { ...contract, actions: { ...contract.actions, register } };
  },
};
