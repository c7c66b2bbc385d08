import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, relative } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';

import { createApiClient } from '../../src/client/http-api-client.ts';
import { selectManifests } from '../../src/host/server/manifest-files.ts';
import { runManifestLoop } from '../../src/host/server/manifests.ts';
import { loadOrPlan, savePlan } from '../../src/host/supervisor/cluster-files.ts';
import {
  anything,
  odd,
  odds,
  serving,
  text as string,
  version,
} from '../apiserver/custom-resources/odd-kind.ts';
import { admin } from '../apiserver/harness.ts';
import { eventually } from '../e2e/live-cluster.ts';
import { fakeCluster } from '../cluster/fake-cluster.ts';

it('contains an exception for one manifest and applies the next', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'drydock-manifests-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  // stat fails with ELOOP.
  symlinkSync('a.yaml', join(directory, 'a.yaml'));
  writeFileSync(join(directory, 'b.yaml'), '{apiVersion: v1, kind: ConfigMap, metadata: {name: b}}');
  const { platform, server, client } = fakeCluster();
  const [contained, patched] = [[], []];
  const containment = { contain: (_site, _error, { path }) => contained.push(path) };
  server.intercept = ({ method, path }) => void (method === 'PATCH' && patched.push(path));
  const stop = new AbortController();
  const running = runManifestLoop(
    { clock: platform.clock, logger: platform.logger, containment },
    client,
    directory,
    stop.signal,
  );
  await eventually('b.yaml is applied', 5000, () => patched.length > 0);
  stop.abort();
  await running;
  expect(contained).toEqual([join(directory, 'a.yaml')]);
  expect(patched[0]).toContain('/configmaps/b');
});

function directoryWith(names, text = '') {
  const directory = mkdtempSync(join(tmpdir(), 'drydock-manifests-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  for (const name of names) {
    mkdirSync(dirname(join(directory, name)), { recursive: true });
    writeFileSync(join(directory, name), text);
  }
  return directory;
}

it.each([
  [true, ['a.yaml', 'team/deep/c.yml', 'z.json'], []],
  [undefined, ['a.yaml', 'z.json'], ['team']],
])('honors .skip files with appliesSubdirectories %s', (appliesSubdirectories, applied, reported) => {
  const directory = directoryWith(
    `a.yaml b.yaml b.yaml.skip addon.yaml.skip z.json .git/e.yaml notes/todo.txt old/f.yaml old.skip
     team/deep/c.yml team/d.yaml team/d.yaml.skip`.split(/\s+/),
  );
  const { paths, failures } = selectManifests(directory, {
    addonFiles: ['/shipped/addon.yaml'],
    appliesSubdirectories,
  });
  expect(paths.map((path) => relative(directory, path))).toEqual(applied);
  expect(failures.map(({ object }) => relative(directory, object))).toEqual(reported);
});

it('drops only those nulls of a custom resource that its schema does not allow', async () => {
  const h = await serving(version({ a: string, values: anything }));
  const directory = directoryWith(['a.json'], JSON.stringify(odd({ a: null, values: { b: null } })));
  const request = (_, sent) => h.server.handle({ ...sent, remoteHost: '127.0.0.1', identity: admin });
  const stop = new AbortController();
  const platform = {
    ...h.platform,
    network: { http: { request } },
    lastingErrors: { replace: () => stop.abort() },
  };
  const client = createApiClient(platform, {
    servers: [{ host: 's', port: 1 }],
    tls: 'mutual',
    userAgent: 'test',
  });
  await runManifestLoop(platform, client, directory, stop.signal);
  expect((await h.must('GET', `${odds}/a`))['spec']).toEqual({ values: { b: null } });
});

it.each([
  ['a.yaml:2 is invalid', 'kind: Secret\nstringData: {password: *hunter2}'],
  ['a.yaml: it is not valid UTF-8', Buffer.from('kind: Secret\nstringData: {password: hunter2é}', 'latin1')],
])('publishes "%s" without the text of the Secret', async (cause, text) => {
  const directory = directoryWith(['a.yaml'], text);
  const { platform, client } = fakeCluster();
  const stop = new AbortController();
  const published = [];
  const lastingErrors = {
    replace(_, failures) {
      published.push(...failures);
      stop.abort();
    },
  };
  await runManifestLoop(
    { clock: platform.clock, logger: platform.logger, lastingErrors },
    client,
    directory,
    stop.signal,
  );
  expect(published).toMatchObject([{ cause: expect.stringContaining(cause) }]);
  expect(published[0].cause).not.toContain('hunter2');
});

it('applies subdirectories in a new local cluster, and in an older one after the remedy', () => {
  const root = directoryWith([]);
  const read = (name) => JSON.parse(readFileSync(join(root, name), 'utf8'));
  const start = (policy) => {
    savePlan(
      root,
      loadOrPlan(root, { servers: '1', agents: '1', basePort: '20000', loopbackBlock: '9', policy }),
    );
    return read('server-1/server.json').appliesManifestSubdirectories;
  };
  const save = (appliesManifestSubdirectories) =>
    writeFileSync(
      join(root, 'cluster.json'),
      JSON.stringify({ ...read('cluster.json'), appliesManifestSubdirectories }),
    );
  expect([start(), start()]).toEqual([true, true]);
  save(undefined);
  // A change of the policy rewrites cluster.json.
  expect([start('spread'), start()]).toEqual([undefined, undefined]);
  save(true);
  expect(start()).toBe(true);
});

it.each([
  [['cluster.json'], 'in cluster.json'],
  [[], 'in server.json'],
])('names the file that keeps the setting, beside %j', (files, expected) => {
  const root = directoryWith([...files, 'server/manifests/team/a.yaml']);
  expect(selectManifests(join(root, 'server/manifests'), {}).failures[0].remedy).toContain(expected);
});
