/** Measures how a one-line edit of a large image gets to run on the three nodes of a local cluster. */

import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { copyFileSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { drydockCommand } from '../../../../src/host/program.ts';
import { baselineCommand, compared } from '../baseline.ts';
import type { BenchCase } from '../bench-case.ts';

const nodeCount = 3;
/** The unchanged part of the image: 200 MB of random bytes. */
const library = { files: 2000, bytesEach: 100_000 };

interface Edit {
  readonly seconds: number;
  readonly megabytes: number;
}

export const edit: BenchCase = {
  summary:
    'time and disk space of a one-line edit of a 200 MB image on three nodes (needs kubectl and busybox)',
  async measure(options) {
    const baseline = baselineCommand(options);
    const other = baseline === undefined ? [] : await runEdits(baseline, options.rounds);
    const own = await runEdits(drydockCommand, options.rounds);
    const figure = (title: string, key: keyof Edit) =>
      compared(
        { title, values: own.map((each) => each[key]) },
        other.map((each) => each[key]),
      );
    return [...figure('edit runs on three nodes, s', 'seconds'), ...figure('more on disk, MB', 'megabytes')];
  },
};

/** Each edit lasts from the start of `image build` until all nodes have a ready pod of the new image. */
async function runEdits(program: readonly string[], rounds: number): Promise<readonly Edit[]> {
  const home = mkdtempSync(join(tmpdir(), 'drydock-bench-'));
  const env = {
    ...process.env,
    XDG_DATA_HOME: home,
    KUBECONFIG: join(home, 'drydock/clusters/bench/kubeconfig'),
  };
  const run = async (...[command, ...args]: readonly string[]): Promise<string> =>
    (await promisify(execFile)(command!, args, { env, cwd: home })).stdout;
  const build = (directory: string, tag: string, ...flags: readonly string[]): Promise<string> =>
    run(...program, 'image', 'build', directory, '--cluster', 'bench', '--tag', tag, ...flags);
  // The servers' logs and databases also grow, but not because of the image.
  const usedMegabytes = async (): Promise<number> =>
    Number.parseInt(await run('du', '-sxB1', '--exclude=server-*', join(home, 'drydock')), 10) / 1e6;
  try {
    await run(...program, 'local', 'create', 'bench', '--servers', '1', '--agents', String(nodeCount));
    writeRoot(join(home, 'root'));
    // A build without `--from` has to pack the whole root again.
    const hasBase = (await run(...program, 'image', 'build', '--help')).includes('--from');
    if (hasBase) await build('root', 'base:1');
    const source = hasBase ? 'app' : 'root';
    mkdirSync(join(home, source), { recursive: true });
    const edits: Edit[] = [];
    // The first round deploys the application, and is not measured.
    for (let round = 0; round <= rounds; round++) {
      writeFileSync(join(home, source, 'main.sh'), `echo version ${round}; exec /busybox sleep 3600\n`);
      writeFileSync(join(home, 'pods.json'), JSON.stringify(podsOf(round)));
      await run('sync', '-f', home);
      const [megabytes, startMillis] = [await usedMegabytes(), performance.now()];
      await build(source, `app:${round}`, ...(hasBase ? ['--from', 'base:1'] : []));
      await run('kubectl', 'create', '--validate=false', '-f', 'pods.json');
      await run('kubectl', 'wait', '--for', 'condition=Ready', '--timeout', '300s', '-f', 'pods.json');
      const seconds = (performance.now() - startMillis) / 1000;
      const log = await run('kubectl', 'logs', `app-${round}-${nodeCount}`);
      if (log !== `version ${round}\n`) throw new Error(`the pod does not run the edit: ${log}`);
      edits.push({ seconds, megabytes: (await usedMegabytes()) - megabytes });
    }
    return edits.slice(1);
  } finally {
    await run(...program, 'local', 'delete', 'bench').finally(() =>
      rmSync(home, { recursive: true, force: true }),
    );
  }
}

function writeRoot(root: string): void {
  mkdirSync(join(root, 'library'), { recursive: true });
  copyFileSync('/bin/busybox', join(root, 'busybox'));
  for (let i = 0; i < library.files; i++)
    writeFileSync(join(root, 'library', String(i)), randomBytes(library.bytesEach));
}

function podsOf(round: number): object {
  const containers = [{ name: 'app', image: `app:${round}`, command: ['/busybox', 'sh', '/main.sh'] }];
  const items = Array.from({ length: nodeCount }, (_, i) => ({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: `app-${round}-${i + 1}` },
    spec: { nodeName: `agent-${i + 1}`, containers },
  }));
  return { apiVersion: 'v1', kind: 'List', items };
}
