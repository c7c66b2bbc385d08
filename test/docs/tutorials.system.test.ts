/** Runs the commands of the manual as they are written, with the installed package. */
import { execFile, execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';

import { copyRelease } from '../../sim/live/test-hosts/release-install.ts';
import { TestHosts } from '../../sim/live/test-hosts/test-hosts.ts';
import { buildRelease } from '../../src/tools/release/archive.js';
import { installPackage } from '../package/install.ts';
import { requires } from '../requirements.ts';
import { findTool } from '../tools.ts';
import { joinSteps, readPage, readSteps } from './pages.ts';

const timeout = 300_000;
const serverDirectory = '/var/lib/drydock/server';

let directory;
let setPath;

beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), 'drydock-tutorials-'));
  const bin = dirname(await installPackage(directory));
  for (const tool of ['kubectl', 'etcdctl']) {
    if (findTool(tool) !== undefined) symlinkSync(findTool(tool), join(bin, tool));
  }
  setPath = `export PATH=${bin}:$PATH\n`;
}, timeout);

afterAll(() => rmSync(directory, { recursive: true, force: true }));

function expectSuccess({ code, stdout, stderr }) {
  expect(code, `${stdout}\n${stderr}`).toBe(0);
  return stdout;
}

async function runLocally(name) {
  const cwd = join(directory, name);
  mkdirSync(cwd);
  const script = setPath + joinSteps(readSteps(`docs/guides/${name}.md`));
  const result = await new Promise((resolve) =>
    execFile('bash', ['-c', script], { cwd }, (error, stdout, stderr) =>
      resolve({ code: error === null ? 0 : error.code, stdout, stderr }),
    ),
  );
  return { stdout: expectSuccess(result), read: (path) => readFileSync(join(cwd, path), 'utf8') };
}

const shellArguments = (script) => ['-c', `${setPath}mkdir -p ~ && cd\n${script}`];

const runOn = async (host, script) => expectSuccess(await host.run('bash', shellArguments(script)));

describe('the manual', { timeout }, () => {
  it('finds, shrinks and fixes a failing scenario', async () => {
    const { stdout, read } = await runLocally('failure-scenarios');
    expect(stdout).toContain('write-gap');
    expect(stdout).toContain('the only replica of web was on agent-');
    expect(read('outage-1-min.yaml')).toContain('cut: leader');
    expect(read('outage-1-min.yaml')).not.toContain('clock:');
  });

  it('compares policies and replays a job log', async () => {
    const { read } = await runLocally('scheduling-policies');
    expect(read('results/report.html')).toContain('<svg');
  });

  it('runs the examples of the library reference', () => {
    const examples = [...readPage('docs/reference/library.md').matchAll(/^```js\n([^]*?)^```$/gm)];
    // The package is in lib/node_modules, so scripts in lib can import it.
    symlinkSync(realpathSync('node_modules/fast-check'), join(directory, 'lib/node_modules/fast-check'));
    const options = { cwd: join(directory, 'lib'), encoding: 'utf8' } as const;
    expect(
      examples.map(([, input]) =>
        execFileSync(process.execPath, ['--input-type=module'], { ...options, input }),
      ),
    ).toEqual([
      expect.stringMatching(/^passed \w{16}\n$/),
      '',
      expect.stringMatching(/^\S*[\d.]+\S* \w{64}\n$/),
    ]);
  });

  it('builds and operates a cluster on three hosts', requires('systemd-hosts', 'kubectl'), async () => {
    const release = join(directory, 'release');
    buildRelease(release, { gzipLevel: 1 });
    await using hosts = await TestHosts.create(3, { init: 'systemd' });
    const [h1, , h3] = hosts.all;
    const hostNamed = (name) => hosts.all.find((host) => host.name === name);
    for (const host of hosts.all) {
      copyRelease(host, release);
      expectSuccess(await host.run('ln', ['-sf', findTool('kubectl'), '/usr/local/bin/kubectl']));
    }
    const tokenFile = h1.pathOf(`${serverDirectory}/server-token`);
    // The hosts use the program that install.sh installs, not the npm package.
    let exports = 'export PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin\n';
    const run = (host, script) => runOn(host, exports + script);

    async function follow(page) {
      for (const step of readSteps(page)) {
        if (step.power !== undefined) {
          const host = hostNamed(step.power.host);
          await (step.power.isOn ? host.boot() : host.crash({ silently: true }));
          continue;
        }
        const token = existsSync(tokenFile) ? readFileSync(tokenFile, 'utf8').trim() : '';
        const script = `SERVER_TOKEN=${token}\n${joinSteps([step]).replaceAll('10.0.0.100', '10.77.0.100').replaceAll('10.0.0.1', h1.address)}`;
        await Promise.all((step.hosts ?? ['h1']).map((name) => run(hostNamed(name), script)));
        exports += step.script.match(/^export .*\n/m) ?? '';
      }
    }

    await follow('docs/guides/three-hosts.md');
    const ready = `kubectl get pods -o jsonpath='{.items[?(@.status.containerStatuses[0].ready==true)].spec.nodeName}'`;
    expect((await run(h1, ready)).match(/h[23]/g)).toHaveLength(3);
    expect(await run(h1, 'kubectl config view --minify')).toContain('server: https://10.77.0.100:6443');
    expect(await run(h1, 'systemd-analyze verify /etc/systemd/system/drydock-server.service 2>&1')).toBe('');
    const podProcesses = `pgrep -f '^sh -c while dat[e]'`;
    const before = await run(h3, podProcesses);
    expect(await run(h3, `sh install.sh >&2 && ${podProcesses}`)).toBe(before);

    // The guide to operations replaces this server.
    await h3.crash({ silently: true });
    await vi.waitFor(() => run(h1, 'kubectl label --overwrite --request-timeout 2s node h1 a=b'), 60_000);
    await follow('docs/guides/operations.md');
  });

  // These pages use the default ports, so they need a network of their own.
  it('runs single components', requires('test-hosts', 'kubectl', 'etcdctl'), async () => {
    await using hosts = await TestHosts.create(1);
    const stdout = await runOn(hosts.all[0], joinSteps(readSteps('docs/guides/components.md')));
    expect(stdout).toContain('deployment.apps/web condition met');
  });

  it('runs the examples of the reference on a local cluster', requires('test-hosts', 'kubectl'), async () => {
    await using hosts = await TestHosts.create(1);
    const [host] = hosts.all;
    const up = host.start('bash', shellArguments('drydock up'));
    await vi.waitFor(() => expect(up.output).toContain('everything verified'), 120_000);
    const pages = [
      'guides/console',
      ...['apiserver', 'controllers', 'nodes'].map((name) => `reference/${name}`),
    ];
    const steps = pages.flatMap((page) => readSteps(`docs/${page}.md`));
    const stdout = await runOn(host, `export KUBECONFIG=$PWD/.drydock/kubeconfig\n${joinSteps(steps)}`);
    expect(stdout).toContain('node_cpu_usage_seconds_total');
  });
});
