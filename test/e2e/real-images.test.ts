/** `drydock sim --real` with real images, as an ordinary user on a machine without a route to any registry but its own. */
import { join } from 'node:path';
import { chromium } from 'playwright-core';
import { describe, expect, it, onTestFinished } from 'vitest';

import { requires } from '../requirements.ts';
import { oneOf } from '../thorough.ts';
import { findChromium, toolCache } from '../tools.ts';
import { bootUserMachine } from './user-machine.ts';

const helpers = `export TMPDIR=~/tmp; mkdir -p $TMPDIR
eventually() { local end=$((SECONDS + 120)); until "$@"; do ((SECONDS < end)) || return 1; sleep 0.2; done; }
leftovers() { ls $TMPDIR | grep drydock-cluster || :; ls .local/share/drydock/images/clusters; pgrep -u $UID -l 'node|Main|slirp|pasta|unshare|sleep' || :; }
isClean() { [ -z "$(leftovers)" ]; }`;

const buildApp = `mkdir -p app/bin; cp /bin/busybox app/bin; for name in sh sleep cat; do ln -s busybox app/bin/$name; done
build() { echo $1 >app/name; drydock image build app --tag $1:1 --env PATH=/bin "\${@:2}" >&2; }
build saved --output saved.tar`;

/** The registry accepts any image, and stays until the machine is closed. */
const pushImage = `build pushed --output layout
echo '{version: 0.1, storage: {filesystem: {rootdirectory: storage}}, http: {addr: "127.0.0.1:5000"}}' >registry.yaml
docker-registry serve registry.yaml >registry.log 2>&1 & eventually curl -sfo /dev/null 127.0.0.1:5000/v2/
for blob in layout/blobs/sha256/*; do
  upload=$(curl -sf -X POST -w '%header{location}' 127.0.0.1:5000/v2/pushed/blobs/uploads/)
  curl -sf -T $blob "$upload&digest=sha256:\${blob##*/}"
done
curl -sf -T layout/blobs/$(grep -oP 'sha256:\\w+' layout/index.json | tr : /) \\
  -H 'content-type: application/vnd.oci.image.manifest.v1+json' 127.0.0.1:5000/v2/pushed/manifests/latest
echo '{mirrors: {registry.test: {endpoint: ["http://127.0.0.1:5000"]}}}' >registries.yaml`;

const script = 'trap "echo bye; exit" TERM; echo "$(cat /name) <b>$PASSWORD"; sleep 600 & wait';
const env = [{ name: 'PASSWORD', valueFrom: { secretKeyRef: { name: 'login', key: 'password' } } }];
const secret = {
  apiVersion: 'v1',
  kind: 'Secret',
  metadata: { name: 'login' },
  stringData: { password: 'hunter22' },
};
const pod = (name, ...images) => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name },
  spec: {
    containers: images.map((image, i) => ({ name: `c${i}`, image, env, command: ['sh', '-c', script] })),
  },
});

const writeScenario = (fields) => {
  const scenario = {
    name: 's',
    modes: ['real'],
    images: ['saved.tar'],
    cluster: { servers: 1, agents: 1 },
    objects: [secret, pod('app', 'saved:1')],
    expect: { finally: [{ settled: true }] },
    duration: '1s',
    ...fields,
  };
  return `cat >s.yaml <<'END'\n${JSON.stringify(scenario)}\nEND`;
};

async function bootMachine() {
  const bare = await bootUserMachine();
  await bare.asRoot(`cp ${join(toolCache, 'registry')}/* ../bin`);
  return (text) => bare(`${helpers}\n${text}`);
}

describe(
  'sim --real with images',
  requires('rootless-tools', 'busybox', 'kubectl', 'helm', 'workloads', 'registry', 'chromium'),
  () => {
    it('runs each from its source, keeps the record and the failed cluster, and then leaves nothing', async () => {
      const run = await bootMachine();
      const images = ['saved:1', 'stored:1', 'localhost:5000/pushed', 'registry.test/pushed'];
      const output = await run(`${buildApp}\n${pushImage}
drydock local create --servers 1 --agents 1 >&2; build stored; drydock local stop >&2
${writeScenario({
  images: ['saved.tar', { registries: 'registries.yaml' }, { 'stand-in': 'missing' }],
  objects: [secret, pod('app', ...images), pod('other', 'missing:1')],
  timeline: [{ at: '0s', recreate: { pod: 'app' } }],
  expect: {
    always: [{ name: 'both', cel: 'size(pods) == 2', from: '0s' }],
    finally: [{ cel: 'size(pods) == 2' }],
  },
  duration: '8s',
})}
drydock sim s.yaml --real --json --keep --out run || [ $? = 1 ]`);
      const { violations, kept, ...report } = JSON.parse(output);
      expect(violations).toMatchObject([{ checker: 'both' }]);
      const digest = expect.stringMatching(/^sha256:\w{64}$/);
      expect(report.images).toEqual([
        ...['archive', 'store', 'registry', 'registry'].map((source, i) => ({
          image: images[i],
          source,
          digest,
        })),
        { image: 'missing:1', source: 'stand-in' },
      ]);

      expect(await run(`kubectl --kubeconfig ${kept.kubeconfig} get pods -o name`)).toContain('pod/other');
      await run(`drydock local delete --data-dir ${kept.dataDir}; drydock local delete default
eventually isClean || { leftovers >&2; false; }`);

      const logs = await run(`cut -c11- $(grep -l bye run/pods/*_app_*); ! grep -r hunter22 run`);
      expect(logs.replaceAll(/ <b>redacted-\d+\nbye/g, '')).toBe('saved\nstored\npushed\npushed\n');
      expect(await run('drydock sim view run --json')).not.toContain('stored <b>');
      const browser = await chromium.launch({ executablePath: findChromium(), args: ['--no-sandbox'] });
      onTestFinished(() => browser.close());
      const page = await browser.newPage();
      await page.route('http://localhost/', async (route) =>
        route.fulfill({
          contentType: 'text/html',
          body: await run('drydock sim view run --include-secrets --out p.html >&2; cat p.html'),
        }),
      );
      await page.goto('http://localhost/');
      expect(await page.textContent('#verdict')).toBe('failed');
      expect(await page.textContent('.output')).toContain('Normal Scheduled Pod default/app');
      const titles = await page.locator('#outputs option').allTextContents();
      await page.selectOption('#outputs select', {
        index: titles.findIndex((title) => title.endsWith(' c1')),
      });
      expect(await page.textContent('.output')).toMatch(/stored <b>redacted-\d+.*bye/);
    }, 400_000);

    it('ends before the timeline if a later step names an image that is unavailable', async () => {
      const run = await bootMachine();
      const output = await run(`${buildApp}
${writeScenario({ timeline: [{ at: '1h', apply: pod('later', 'localhost:5000/absent:1') }] })}
drydock sim s.yaml --real 2>&1 || echo "code $?"; leftovers; ls .local/share/drydock/runs`);
      expect(output).toMatch(
        /s\.yaml:1: cannot get the image localhost:5000\/absent:1: .*refused.*stand-in.*\ncode 2\n$/,
      );
    }, 240_000);

    it.for(oneOf(['INT', 'KILL']))('leaves nothing after SIG%s', { timeout: 240_000 }, async (signal) => {
      const run = await bootMachine();
      const output = await run(`${buildApp}
${writeScenario({ timeline: [{ at: '0s', pause: { host: 'agent-1', for: '1h' } }], duration: '1h' })}
set -m; drydock sim s.yaml --real >log 2>&1 & eventually grep -q pause log; if isClean; then exit 1; fi
kill -${signal} -$!; wait $! || echo "code $?"; eventually isClean || leftovers`);
      expect(output).toBe(`code ${signal === 'INT' ? 130 : 137}\n`);
    });
  },
);
