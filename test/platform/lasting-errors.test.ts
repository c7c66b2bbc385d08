import { describe, expect, it } from 'vitest';

import { ApiError } from '../../src/api/meta/status.ts';
import { PublishedKeys } from '../../src/apiserver/authentication/openid/published-keys.ts';
import { Metrics } from '../../src/base/metrics.ts';
import { Reflector } from '../../src/client/reflector.ts';
import { WorkQueue } from '../../src/client/work-queue.ts';
import { maintainTunnels } from '../../src/cluster/agent/tunnels.ts';
import { runWorkers } from '../../src/controllers/reconcile-loop.ts';
import { SlowSyncs } from '../../src/etcd/storage/slow-syncs.ts';
import { ContainerStopper } from '../../src/kubelet/container/stopper.ts';
import { PluginWatcher } from '../../src/kubelet/plugins/plugin-watcher.ts';
import { VolumeWorker } from '../../src/kubelet/volumes/csi/volume-worker.ts';
import { runContained } from '../../src/platform/containment.ts';
import { NetworkError } from '../../src/platform/errors.ts';
import { errorsPerComponentMax, LastingErrors } from '../../src/platform/lasting-errors.ts';
import { ServiceListener } from '../../src/proxy/service-listener.ts';
import { Extenders } from '../../src/scheduler/extenders/extenders.ts';
import { settle, testPlatform } from '../apiserver/test-platform.ts';

const failure = { component: 'disk', object: 'a', cause: 'broken', remedy: 'repair it' };

function setUp() {
  const base = testPlatform(1);
  const errors = new LastingErrors(base.clock);
  /** Returns the list after that time. */
  async function after(seconds) {
    await settle();
    for (let i = 0; i < seconds; i++) await base.clock.advance(1000);
    return errors.list().map(({ object, cause }) => `${object}: ${cause}`);
  }
  return { errors, after, platform: { ...base, lastingErrors: errors, containment: { contain() {} } } };
}

it('lists only an error that recurs, and counts from the start after a success', async () => {
  const { errors, after } = setUp();
  errors.publish(failure);
  expect(await after(20)).toEqual([]);
  errors.replace('disk', [failure]);
  expect(errors.list()).toEqual([{ ...failure, ageSeconds: 20 }]);
  errors.replace('disk', []);
  errors.publish(failure);
  expect(errors.list()).toEqual([]);
});

it('bounds each component by itself, and says so', () => {
  const { errors } = setUp();
  for (let i = 0; i < 1000; i++)
    errors.publish({ ...failure, component: 'pods', object: `${i}`, isImmediate: true });
  errors.publish({ ...failure, isImmediate: true });
  expect(errors.list().slice(errorsPerComponentMax)).toMatchObject([{ object: 'other objects' }, failure]);
  const metrics = new Metrics();
  errors.addMetric(metrics);
  expect(metrics.text()).toContain('drydock_lasting_errors{component="disk"} 1');
});

it.each([
  ['GET https://me:pw@s3/x?Signature=abc failed', 'GET https://[redacted]@s3/x?[redacted] failed'],
  ['token abcdef.0123456789abcdef is unknown', 'token [redacted] is unknown'],
  ['mount -o user=me,password=pw,ro', 'mount -o user=me,password=[redacted],ro'],
  ['data: Invalid value: "p\\"w": too long', 'data: Invalid value: [redacted]: too long'],
  ['mount -o pass=pw,ro', 'mount -o pass=[redacted],ro'],
  ['an error on the server ("{\\"a\\":\\"pw\\"}") has', 'an error on the server ([redacted]) has'],
  ["a:2: unknown anchor 'pw' referenced", 'a:2: unknown anchor [redacted] referenced'],
  ['cannot decode !!str `pw` as a !!int', 'cannot decode !!str [redacted] as a !!int'],
  [`Unexpected token 'p', "pw" is not valid JSON`, 'Unexpected token [redacted] is not valid JSON'],
  ['bad -----BEGIN PRIVATE KEY-----\nabc', 'bad [redacted]'],
])('removes the credential from %s', (cause, expected) => {
  const { errors } = setUp();
  errors.publish({ ...failure, object: cause, cause, isImmediate: true });
  expect(errors.list()[0]).toMatchObject({ object: expected, cause: expected });
});

it("lists a controller's key until it succeeds or the leadership ends", async () => {
  const { platform, after } = setUp();
  const failing = new Set(['a', 'b']);
  const queue = new WorkQueue(platform.clock);
  const stop = new AbortController();
  const reconcile = async (key) => {
    if (failing.has(key)) throw new NetworkError('EOTHER', 'refused');
  };
  void runWorkers(
    queue,
    1,
    reconcile,
    { platform, logger: platform.logger, controller: 'test' },
    stop.signal,
  );
  for (const key of failing) queue.add(key);
  expect(await after(5)).toEqual([]);
  expect(await after(30)).toEqual(['a: refused', 'b: refused']);
  failing.delete('a');
  expect(await after(30)).toEqual(['b: refused']);
  stop.abort();
  expect(await after(1)).toEqual([]);
});

it('lists a background task until it keeps running', async () => {
  const { platform, after } = setUp();
  let isBroken = true;
  const run = () => (isBroken ? Promise.reject(new Error('read-only')) : new Promise(() => {}));
  void runContained(platform, 'renewal', run, new AbortController().signal);
  expect(await after(20)).toEqual(['renewal: read-only']);
  isBroken = false;
  expect(await after(30)).toEqual([]);
});

it('lists a slow fsync while it runs, and for five minutes afterwards', async () => {
  const { platform, after } = setUp();
  const syncs = new SlowSyncs(platform);
  syncs.start('wal')();
  expect(await after(5)).toEqual([]);
  const finish = syncs.start('wal');
  expect(await after(8)).toEqual([expect.stringContaining('has not finished')]);
  finish();
  expect(await after(299)).toEqual([expect.stringContaining('took 8.0 s')]);
  expect(await after(1)).toEqual([]);
});

const forever = new Promise(() => {});
const rejection = (code) => new ApiError({ code, reason: 'Rejected', message: 'refused' });

/** Each function starts a loop whose operation is `attempt`, which resolves with its argument or rejects. */
const loops = {
  reflector(platform, attempt, signal, code = 403) {
    const list = () => attempt({ metadata: { resourceVersion: '1' }, items: [] }, rejection(code));
    async function* watch() {
      yield await forever;
    }
    const client = { resource: () => ({ list, watch }) };
    void new Reflector(platform, client, { resource: 'pods' }, {}, { *replace() {} }).run(signal);
  },
  tunnel(platform, attempt, signal) {
    platform.network.http.request = () => attempt({ status: 101 });
    void maintainTunnels(platform, { servers: () => [{ host: 'server', port: 1 }] }, signal);
  },
  'plugin watcher'(platform, attempt, signal) {
    const disk = { exists: async () => true, makeDirectory: async () => {}, list: () => attempt([]) };
    void new PluginWatcher({ ...platform, disk, files: { watch() {} } }, '/plugins', new Map()).run(signal);
  },
  'CSI volume'(platform, attempt, signal) {
    const record = { volumeHandle: 'a', targets: [], stagingPath: '/a' };
    const mounter = { record, unstage: async () => (record.stagingPath = await attempt(undefined)) };
    void new VolumeWorker({ platform, retryMillisMax: 10_000 }, mounter).run(signal, () => {});
  },
  'Service port'(platform, attempt, signal) {
    platform.network.streams.listen = () => attempt({});
    const rule = { service: 'default/web', protocol: 'TCP', endpoints: [] };
    const listener = new ServiceListener(platform, {}, { rule, address: { host: 'node', port: 1 } });
    signal.addEventListener('abort', () => void listener.close());
    void listener.open();
  },
};

/** These are called on demand, so without a further call their errors expire. */
const calls = {
  'OIDC issuer'(platform, attempt) {
    const url = 'https://issuer';
    const body = Buffer.from(JSON.stringify({ issuer: url, jwks_uri: url, keys: [] }));
    platform.network.http.request = () => attempt({ status: 200, headers: {}, body });
    const keys = new PublishedKeys(platform, { url });
    return () => keys.refresh();
  },
  extender(platform, attempt) {
    platform.network.http.request = () => attempt({ status: 200, body: Buffer.from('{}') });
    const extenders = new Extenders(platform, [
      { urlPrefix: 'http://extender', filterVerb: 'filter', ignorable: true },
    ]);
    return () => extenders.evaluate({}, { requests: {} }, [{ metadata: { name: 'node' } }]);
  },
  'container stop'(platform, attempt) {
    const stopper = new ContainerStopper(
      platform,
      { stopContainer: () => attempt() },
      { record() {} },
      () => {},
    );
    const pod = { metadata: { name: 'web' }, spec: { containers: [] } };
    return () => stopper.stop(pod, '', { id: '1', name: 'main', graceMillis: 0, reason: 'terminating' });
  },
};

describe.each(['succeeds', 'ends'])('an error is listed until its operation %s', (outcome) => {
  function failing() {
    let isBroken = true;
    const attempt = (value, error = new NetworkError('EOTHER', 'refused')) =>
      isBroken ? Promise.reject(error) : Promise.resolve(value);
    return { ...setUp(), attempt, repair: () => (isBroken = false) };
  }

  it.each(Object.keys(loops))('%s', async (name) => {
    const { platform, after, attempt, repair } = failing();
    const stop = new AbortController();
    loops[name](platform, attempt, stop.signal);
    expect(await after(60)).toEqual([expect.stringContaining('refused')]);
    if (outcome === 'ends') stop.abort();
    else repair();
    expect(await after(outcome === 'ends' ? 0 : 30)).toEqual([]);
  });

  it.each(Object.keys(calls))('%s', async (name) => {
    const { platform, after, attempt, repair } = failing();
    const call = calls[name](platform, attempt);
    await call();
    await after(15);
    await call();
    expect(await after(1)).toEqual([expect.stringContaining('refused')]);
    repair();
    await (outcome === 'ends' ? platform.clock.advance(360_000) : call());
    expect(await after(0)).toEqual([]);
  });
});

it('does not list every reflector during an outage', async () => {
  const { platform, after } = setUp();
  loops.reflector(platform, (_, error) => Promise.reject(error), new AbortController().signal, 503);
  expect(await after(60)).toEqual([]);
});
