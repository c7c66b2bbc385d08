import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { chromium, type Browser, type Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';

import { requires } from '../requirements.ts';
import { findChromium } from '../tools.ts';
import { saveScreenshot } from './browser.ts';

/** Tests the output of `drydock sim view` in a real browser. */
const executablePath = findChromium();

const drydock = resolve(import.meta.dirname, '../../dist/program/cli/drydock.js');

const scenario = `
name: viewed
cluster: {store: 3}
workload: {kv: {clients: 3, keys: 2, watchers: 1, pause: 30ms}}
timeline:
  - {when: {leader: present}, crash: leader, as: lost}
  - {at: +2s, restart: lost}
  - {at: +1s, cut: 'follower[0]'}
expect: {always: [linearizable, no-lost-ack], liveness: 20s, finally: [{converged: true}]}
duration: 6s
`;
/** A scenario that always fails, to show how a violation is displayed. */
const hopeless = `
name: hopeless
cluster: {store: 3}
workload: {kv: {clients: 2, keys: 1, pause: 30ms}}
timeline:
  - {when: {leader: present}, crash: servers}
  - {when: {leader: present}, within: 1s, crash: leader}
expect: {always: [linearizable]}
duration: 6s
`;

/** The only replica of a Service is lost, and its replacement violates an assertion. */
const lostReplica = `
name: lost-replica
cluster: {servers: 1, agents: 2, timing: fast-failover}
objects:
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      selector: {matchLabels: {app: web}}
      template: {metadata: {labels: {app: web}}, spec: {containers: [{name: web, image: nginx}]}}
  - {apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 80}]}}
workload: {service: [{name: web}]}
timeline:
  - {at: 5s, crash: {pods: {app: web}}}
expect:
  always:
    - {name: no-replacement, cel: "size(pods.filter(p, has(p.spec.nodeName))) < 2 && '<img>' != ''"}
duration: 20s
`;

/** A pod outgrows its node, unless the node is larger. */
const outgrown = lostReplica.slice(0, lostReplica.indexOf('timeline:')).replace('lost-replica', 'outgrown')
  .concat(`behaviours: [{image: nginx, memory: [{use: 1Gi}, {at: 8s, use: 8150Mi}]}]
expect: {bounds: {longest-outage: 1s}}
duration: 30s
remedy: {cluster: {agents: [{capacity: {memory: 16Gi}}]}}
`);

/**
 * These limits only end a hang. A cluster's rerun needs 10 s of CPU time, and in CI the whole browser may get a
 * tenth of a core.
 */
const rerunMillisMax = 300_000;
const testMillisMax = 600_000;

describe('the simulation viewer', { ...requires('chromium'), timeout: testMillisMax }, () => {
  const directory = mkdtempSync(join(tmpdir(), 'drydock-view-'));
  let browser: Browser;

  beforeAll(async () => {
    browser = await chromium.launch({ executablePath: executablePath!, args: ['--no-sandbox'] });
  });

  afterAll(async () => {
    await browser.close();
    rmSync(directory, { recursive: true });
  });

  function view(text: string, seed: number): string {
    const name = /name: (.*)/.exec(text)![1]!;
    const file = join(directory, `${name}.yaml`);
    writeFileSync(file, text);
    const out = join(directory, `${name}.html`);
    execFileSync(process.execPath, [drydock, 'sim', 'view', file, '--seed', String(seed), '--out', out]);
    return out;
  }

  /** Opens a page. Fails the test if the page throws or makes a network request. */
  async function open(path: string, hash = ''): Promise<Page> {
    const page = await browser.newPage({ viewport: { width: 1500, height: 1000 } });
    // An open page keeps requesting frames. On a busy machine, that starves the pages of later tests.
    onTestFinished(() => page.close());
    page.on('pageerror', (error) => expect.unreachable(String(error)));
    page.on('request', (request) => expect(request.url()).toMatch(/^(file|blob|data):/));
    await page.goto(`file://${path}${hash}`);
    await page.waitForFunction(`document.querySelector('#clock').textContent !== ''`);
    return page;
  }

  /** A page draws the result of an input in its next frame. */
  async function nextFrame(page: Page): Promise<void> {
    await page.evaluate('new Promise(requestAnimationFrame)');
  }

  it('shows an outage in the top bar and on its Node, and both runs of a pair', async () => {
    const page = await open(view(outgrown, 1));
    const isBarRedAtEnd = () =>
      page.evaluate(`(() => {
        const canvas = document.querySelector('header canvas');
        const [red, green] = canvas.getContext('2d').getImageData(0.95 * canvas.width, 22, 1, 1).data;
        return red > green;
      })()`);
    const pressures = page.locator('#health .failed[title*=MemoryPressure]');
    expect(await page.textContent('#verdict')).toBe('reproduced');
    expect(await page.textContent('#pair')).toContain('sets cluster.agents');
    expect(await isBarRedAtEnd()).toBe(true);
    expect(await pressures.count()).toBeGreaterThan(0);
    await page.click('#show-remedy');
    await page.waitForSelector('#show-remedy[aria-pressed=true]');
    await page.waitForFunction(`document.querySelector('#clock').textContent !== ''`);
    expect(await isBarRedAtEnd()).toBe(false);
    expect(await pressures.count()).toBe(0);
  });

  it('states that its runs can differ only if it has placeholders', async () => {
    const withPassword = `${scenario.replace('viewed', 'hidden')}about: uses db://me:changeme@db\n`;
    expect(await (await open(view(withPassword, 5))).isVisible('header >> text=can differ')).toBe(true);
    expect(await (await open(view(scenario, 5))).isVisible('header >> text=can differ')).toBe(false);
  });

  it('navigates through time, and stores the position in its URL', async () => {
    const page = await open(view(scenario, 2), '#t=0&from=0&to=1000');
    expect(await page.textContent('#verdict')).toBe('passed');
    const members = page.locator('table', { hasText: 'Members at this time' });
    const before = await members.textContent();
    for (let i = 0; i < 30; i++) await page.keyboard.press('ArrowRight');
    await nextFrame(page);
    const after = await page.textContent('#clock');
    expect(Number.parseFloat(after!)).toBeGreaterThan(0);
    await page.mouse.click(1200, 70);
    await nextFrame(page);
    expect(await members.textContent()).not.toBe(before);
    expect(await members.textContent()).toContain('leader');
    expect(page.url()).toMatch(/#scenario=viewed&seed=2&t=\d/);
    const again = await open(join(directory, 'viewed.html'), new URL(page.url()).hash);
    expect(await again.textContent('#clock')).toBe(await page.textContent('#clock'));
    await again.keyboard.press('Space');
    await expect.poll(() => again.textContent('#clock')).not.toBe(await page.textContent('#clock'));
    await saveScreenshot(page, 'sim-view');
  });

  it('reruns the simulation with the same seed, another seed, a reseeded continuation, and without a step', async () => {
    const page = await open(view(scenario, 5));
    const traceOf = async (): Promise<string> => {
      await page.waitForFunction(
        `!document.querySelector('#status').textContent.startsWith('running')`,
        null,
        { timeout: rerunMillisMax },
      );
      return (await page.getAttribute('main', 'data-trace'))!;
    };
    const { report } = JSON.parse(
      execFileSync(
        process.execPath,
        [drydock, 'sim', 'view', join(directory, 'viewed.yaml'), '--seed', '6', '--json'],
        {
          maxBuffer: 1 << 30,
        },
      ).toString(),
    ) as { report: { traceHash: string } };
    await page.click('#run');
    await page.waitForSelector('#runs button', { timeout: rerunMillisMax });
    expect(await page.textContent('#status')).toContain('the same history, to the last packet');
    await page.fill('#seed', '6');
    await page.click('#run');
    expect(await traceOf()).toBe(report.traceHash);
    expect(await page.textContent('#status')).toContain('The two histories part at');
    await page.click('#fork');
    expect(await traceOf()).not.toBe(report.traceHash);
    await page.uncheck('input[aria-label="keep step 3"]');
    await page.click('#without');
    await traceOf();
    expect(await page.textContent('#runs [aria-pressed=true]')).toMatch(
      /^passed: seed 5 without step 3 .*cut/,
    );
    await saveScreenshot(page, 'sim-view-futures');
  });

  it("opens at a cluster's violation, with its objects and the outage before it", async () => {
    const page = await open(view(lostReplica, 1));
    const violation = page.locator('.violation');
    expect(await page.textContent('#clock')).toBe(await violation.locator('.time').first().textContent());
    expect(await violation.textContent()).toContain("'<img>' != ''` is false");
    const replacement = await violation.locator('.involved li').textContent();
    expect(replacement).toMatch(/^Pod default\/web-/);
    expect(await page.getAttribute('#objects .marked', 'data-name')).toBe(replacement);
    expect(`Pod default/${await page.textContent('.pod.marked')}`).toBe(replacement);
    expect(await page.textContent('#availability .outage')).toMatch(/^full outage.*only replica of web/);
    const titles = await page
      .locator('#availability .requests')
      .evaluateAll((bars) => bars.map(({ title }) => title));
    expect(titles[0]).toMatch(/: (\d+) of \1 requests succeeded$/);
    expect(titles.at(-1)).toMatch(/: 0 of \d+ requests succeeded$/);
    expect((await page.locator('ol.steps').boundingBox())!.y).toBeLessThan(300);
    expect(await page.locator('.caches').isVisible()).toBe(false);
    expect(await page.textContent('#chain')).toMatch(/step.*crash.*lost power.*violation.*'<img>'/);
    expect(await page.locator('#chain img').count()).toBe(0);
    expect(await page.locator('#health .state').allTextContents()).toContain('no power');
    // The lost pod's phase is still Running.
    expect(await page.locator('.pod.healthy').count()).toBe(0);
    await saveScreenshot(page, 'sim-view-objects');

    const deployment = page.locator('[data-name="Deployment default/web"]');
    expect(await deployment.locator('.state').textContent()).toMatch(/^0 of 1 ready/);
    // The Deployment's status outlasts its pod, so only the start of this period has a ready pod.
    await deployment.locator('.healthy').click({ position: { x: 5, y: 5 } });
    await deployment.locator('.state', { hasText: '1 of 1 ready' }).waitFor();
    expect(await page.locator('.pod.healthy').count()).toBe(1);
    expect(await page.textContent('#objects .marked .state')).toBe('');

    await page.click('#run');
    await page.waitForSelector('#runs button', { timeout: rerunMillisMax });
    expect(await page.textContent('#status')).toContain('the same history, to the last packet');
  });

  it('removes a fault with the steps that depend on it, and shows the new run in the same panels', async () => {
    const page = await open(view(scenario.replace('viewed', 'reduced'), 5));
    const panels = () => page.locator('main h2').allTextContents();
    const [before, downBefore] = [await panels(), await page.locator('#raft .track .down').count()];
    await page.uncheck('input[aria-label="keep step 1"]');
    expect(await page.isChecked('input[aria-label="keep step 2"]')).toBe(false);
    await page.click('#without');
    const tab = await page.waitForSelector('#runs [aria-pressed=true]', { timeout: rerunMillisMax });
    expect(await tab.textContent()).toMatch(/^passed: seed 5 without steps 1 .*crash.*, 2 .*restart/);
    expect((await tab.boundingBox())!.y).toBeLessThan(200);
    expect(await panels()).toEqual(before);
    expect(await page.locator('#raft .track .down').count()).toBe(downBefore - 1);
    // The remaining step was timed from the removed ones.
    const cutTime = () => page.locator('ol.steps li').nth(2).locator('.time').textContent();
    const reducedTime = Number.parseFloat((await cutTime())!);
    await page.click('#runs button');
    expect(Number.parseFloat((await cutTime())!)).toBeCloseTo(reducedTime, 2);
    for (const seed of ['-1', '1.5']) {
      await page.fill('#seed', seed);
      await page.click('#run');
      expect(await page.textContent('#status')).toContain(`invalid seed "${seed}"`);
    }
  });

  it('opens a store on its roles and logs, and steps through its messages', async () => {
    const figure = readFileSync(resolve(import.meta.dirname, '../../examples/raft/figure-8.yaml'), 'utf8');
    const page = await open(view(figure, 1), '#t=3990');
    expect(await page.locator('main h2').first().textContent()).toBe('Roles, terms and logs');
    expect(await page.textContent('#leader')).toBe('Raft leader: server-1, term 4');
    // Part (c) of the figure: the entry of term 2 is on a majority, but is not committed.
    const uncommitted = await page.locator('.logs tbody tr').evaluateAll((rows) =>
      rows.map((row) =>
        [...row.querySelectorAll('.entry:not(.committed)')]
          .map((one) => one.textContent)
          .join('')
          .trim(),
      ),
    );
    expect(uncommitted).toEqual(['24', '24', '2', '', '3']);
    expect(await page.textContent('#messages .current')).toMatch(/server-1 → server-\d +append .*lost$/);
    const seen = new Set<string>();
    await page.focus('#next-message');
    for (let i = 0; i < 12; i++) {
      await page.keyboard.press('Space');
      await nextFrame(page);
      seen.add((await page.textContent('#messages .current'))!);
    }
    expect(seen.size).toBe(12);
    expect([...seen].join('\n')).toMatch(/server-5 → server-\d +vote \(term 4/);
    // Space has pressed the button, and has not started the playback.
    expect(await page.getByRole('button', { name: '▶ play' }).count()).toBe(1);
    await saveScreenshot(page, 'sim-view-raft');
  });

  it('highlights a violation', async () => {
    const page = await open(view(hopeless, 1));
    expect(await page.textContent('#verdict')).toBe('failed');
    expect(await page.textContent('.violation')).toMatch(
      /scenario at [\d.]+ s.*condition was not met within 1000 ms/,
    );
    expect(await page.textContent('#health [data-name=store] .state')).toMatch(/^no quorum/);
    expect(readFileSync(join(directory, 'hopeless.html'), 'utf8')).toContain('<!doctype html>');
  });
});
