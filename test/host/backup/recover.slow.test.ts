import { once } from 'node:events';
import { createServer as createTcpServer } from 'node:net';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';

import { encodeUtf8 } from '../../../src/base/bytes.ts';
import { serverUser } from '../../../src/cluster/settings.ts';
import { encodeProposal } from '../../../src/etcd/member/proposal-codec.ts';
import { addMember, Membership } from '../../../src/etcd/membership/membership.ts';
import { restoreDataDirectory } from '../../../src/etcd/storage/restore.ts';
import { recoverServer } from '../../../src/host/backup/recover.ts';
import { openServer } from '../../../src/host/server/open-server.ts';
import { LmdbBackends } from '../../../src/host/store/lmdb/lmdb-backend.ts';
import { createOsPlatform } from '../../../src/platform/os/os-platform.ts';
import { encodeConfChange } from '../../../src/raft/conf-change.ts';
import { contentsOf, scratch, withStore } from './fixtures.ts';

/** Listens on a free port. With `isOpen` false, nothing listens there afterwards. */
async function peerAddress(isOpen) {
  const { network } = createOsPlatform({ hostname: 'test' });
  const listener = await network.http.serve({ host: '127.0.0.1', port: 0 }, async () => ({}), {
    tls: 'none',
  });
  if (!isOpen) await listener.close();
  return listener;
}

/** Returns the directory of the server `a`, in a cluster with a server at each of `others`. */
async function createServer(...others) {
  const directory = scratch();
  const { config } = await openServer(directory, { name: 'a', advertiseAddress: '127.0.0.1' });
  const members = [
    ...config.members,
    ...others.map(({ address }, i) => ({ name: `lost-${i}`, peerAddress: address })),
  ];
  const edit = (store) => store.put({ key: 'applied', value: encodeUtf8('1') });
  await restoreDataDirectory(
    createOsPlatform({ hostname: 'a' }),
    new LmdbBackends(),
    { batches: [], edit },
    {
      directory: join(directory, 'etcd'),
      name: 'a',
      cluster: { token: config.clusterToken, members },
    },
  );
  return directory;
}

it('a recovery keeps the writes in the log that the survivor does not know to be committed', async () => {
  const directory = await createServer(await peerAddress(false), await peerAddress(false));
  const { port } = (await peerAddress(false)).address;
  const joining = { peerUrls: [`https://127.0.0.1:${port}`], learner: true, user: serverUser('joining') };
  await withStore(directory, ({ log, applied, identity }) => {
    const proposal = (request) => ({
      type: 'normal',
      data: encodeProposal(1, 1, request, undefined, undefined),
    });
    const put = (key) => proposal({ type: 'put', request: { key, value: encodeUtf8('2') } });
    const entries = [
      { type: 'normal', data: new Uint8Array() },
      put('logged'),
      put('/registry/masterleases/10.0.0.2'),
      { type: 'conf-change', data: encodeConfChange(addMember('99', joining)) },
      proposal({ type: 'alarm', action: 'activate', alarm: 'nospace', memberId: identity.memberId }),
      put('rejected'),
    ].map((entry, i) => ({ ...entry, term: 2, index: applied.index + 1 + i }));
    return log.append(entries, undefined, true);
  });
  await withStore(directory, () =>
    expect(recoverServer(directory)).rejects.toThrow('is running: stop it first'),
  );
  for (const replace of [false, true])
    await expect(recoverServer(directory, { replace })).rejects.toThrow(
      /joining, lost-0, lost-1 are stopped, and may hold newer writes.* start them.* --discard-writes/,
    );
  expect((await recoverServer(directory, { discardWrites: true })).removed.toSorted()).toEqual([
    'lost-0',
    'lost-1',
  ]);
  await withStore(directory, ({ store, backend }) => {
    expect(contentsOf(store)).toEqual({ applied: '1', logged: '2' });
    expect(store.compactRevision).toBeGreaterThan(1e9);
    expect(new Membership(backend).members().map(({ name }) => name)).toEqual(['a']);
    expect([...backend.values('alarm/')]).toEqual([]);
  });
  await expect(recoverServer(directory)).rejects.toThrow('it is the only voter');
});

it('a recovery needs --force if a program that cannot be authenticated has the address of another server', async () => {
  const other = await peerAddress(true);
  try {
    const directory = await createServer(other);
    for (const replace of [false, true])
      await expect(recoverServer(directory, { replace })).rejects.toThrow(
        /lost-0 may be running .* add --force/,
      );
    expect((await recoverServer(directory, { force: true })).removed).toEqual(['lost-0']);
  } finally {
    await other.close();
  }
});

it('a recovery needs --replace for a silent minority, and --discard-writes for a stopped server', async () => {
  const silent = createTcpServer((client) => client.on('error', () => {}).resume());
  onTestFinished(() => silent.close());
  await once(silent.listen(0, '127.0.0.1'), 'listening');
  const address = { host: '127.0.0.1', port: silent.address().port };
  const directory = await createServer({ address }, await peerAddress(false));
  await expect(recoverServer(directory, { discardWrites: true })).rejects.toThrow(
    /lost-0 does not respond, .* --replace/,
  );
  expect((await recoverServer(directory, { replace: true, discardWrites: true })).removed).toHaveLength(2);
});
