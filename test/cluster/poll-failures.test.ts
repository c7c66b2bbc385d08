import { describe, expect, it, onTestFinished } from 'vitest';

import { encodeUtf8 } from '../../src/base/bytes.ts';
import { Metrics } from '../../src/base/metrics.ts';
import { AgentRevocations } from '../../src/cluster/revocation/agent-revocations.ts';
import { emptyList } from '../../src/cluster/revocation/revocation-list.ts';
import { StoredRevocations } from '../../src/cluster/revocation/stored-revocations.ts';
import { runStoreSteps } from '../../src/cluster/store-steps.ts';
import { EtcdError } from '../../src/etcd/errors.ts';
import { CredentialGate } from '../../src/platform/credential-gate.ts';
import { NetworkError } from '../../src/platform/errors.ts';
import { SinkLogger } from '../../src/platform/logger.ts';
import { settle, testPlatform } from '../apiserver/test-platform.ts';

const host = {
  gate: new CredentialGate(),
  listeners: new Set(),
  beginCatchUp: () => () => {},
  adopt() {},
  save: async () => true,
};
const json = (status: number, body: object = {}) => ({
  status,
  headers: {},
  body: encodeUtf8(JSON.stringify(body)),
});
const healthy = json(200, { tag: 'a', digest: 'd', list: emptyList });

/** Starts `run` on a host whose requests go to `respond`. */
function start(run, respond?) {
  const lines: object[] = [];
  const logger = new SinkLogger({
    isEnabled: (level) => level !== 'debug',
    write: (level, message, fields) => lines.push({ level, message, ...fields }),
  });
  const platform = {
    ...testPlatform(1, async (_, { method }) => respond(method)),
    logger,
    metrics: new Metrics(),
  };
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  void run(platform, stop.signal);
  return {
    lines,
    count: () => platform.metrics.collect('drydock_poll_failures_total')[0].samples[0].value,
    async pass(seconds: number) {
      await settle();
      for (let i = 0; i < seconds; i++) await platform.clock.advance(1000);
    },
  };
}

function agent(platform, signal) {
  const servers = () => [{ host: 'server', port: 6443 }];
  return new AgentRevocations(platform, { host, settings: {}, client: {}, servers }).run(signal);
}

describe("an agent's poll for revocations", () => {
  it.each([
    ['GET', json(500, { message: 'broken' }), 'status 500: broken'],
    ['GET', json(401), 'status 401'],
    ['GET', json(200), 'the response is invalid'],
    ['POST', json(503), 'status 503'],
    ['POST', json(200, { list: 7 }), 'the response is invalid'],
  ])(
    'counts each failure, and logs the first and the recovery: %s %#',
    async (failing, response, problem) => {
      let isBroken = true;
      const { lines, count, pass } = start(agent, (method) =>
        isBroken && method === failing ? response : healthy,
      );
      await pass(9);
      isBroken = false;
      await pass(9);
      expect(count()).toBe(3);
      expect(lines).toMatchObject([
        { level: 'warn', server: 'server:6443', problem: expect.stringContaining(problem) },
        { message: 'a failing poll has recovered' },
      ]);
    },
  );
});

const unavailable = () => Promise.reject(new EtcdError('unavailable', 'down'));
const client = { watch: () => ({ cancel() {} }), range: unavailable };

it.each(
  Object.entries({
    'an agent': agent,
    'a server': (platform, signal) =>
      new StoredRevocations(platform, { client }, host).run(
        () => {},
        async () => true,
        signal,
      ),
    'a rotation': (platform, signal) =>
      runStoreSteps(
        platform,
        client,
        { name: 'a', prefix: '/a', step: unavailable, failure: 'failed' },
        signal,
      ),
  }),
)('%s counts an outage at once, and warns if it lasts', async (_, run) => {
  const { lines, count, pass } = start(run, () => Promise.reject(new NetworkError('ECONNREFUSED', 'down')));
  await pass(0);
  expect([count(), lines]).toEqual([1, []]);
  await pass(30);
  expect(lines).toMatchObject([{ level: 'warn', problem: 'down' }]);
});
