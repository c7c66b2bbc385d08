import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import type { TlsMaterial } from '../../src/platform/network.ts';
import type { Platform } from '../../src/platform/platform.ts';
import { BrowserClock } from '../../src/platform/browser/browser-clock.ts';
import { browserRandom } from '../../src/platform/browser/browser-random.ts';
import { createOsPlatform } from '../../src/platform/os/os-platform.ts';
import { createAuthority, issueCertificate } from '../../src/platform/os/crypto/pki.ts';
import { clockCompliance } from './clock.compliance.ts';
import { diskCompliance } from './disk.compliance.ts';
import { filesCompliance } from './files.compliance.ts';
import { networkCompliance } from './network.compliance.ts';
import { processesCompliance } from './processes.compliance.ts';
import type { Program, World } from './worlds.ts';

/** The real world needs no driver. */
const real: World = { run: (work) => work(), close: async () => {} };

async function temporaryDirectory(): Promise<World & { readonly directory: string }> {
  const directory = await mkdtemp(join(tmpdir(), 'drydock-test-'));
  return { ...real, directory, close: () => rm(directory, { recursive: true, force: true }) };
}

interface Hosts {
  readonly a: Platform;
  readonly b: Platform;
  readonly tlsB: TlsMaterial;
  readonly stranger: Platform;
  readonly strangersCa: string;
}

async function makeHosts(): Promise<Hosts> {
  const temporary = await temporaryDirectory();
  try {
    const authority = await createAuthority(temporary.directory);
    // This CA has the same name, so only the keys distinguish the two.
    const other = await createAuthority(join(temporary.directory, 'other'));
    const issue = (commonName: string, by = authority): Promise<TlsMaterial> =>
      issueCertificate(by, {
        commonName,
        organizations: ['drydock:hosts'],
        hosts: ['127.0.0.1', 'localhost'],
      });
    const host = (hostname: string, tls: TlsMaterial): Platform => createOsPlatform({ hostname, tls });
    const tlsB = await issue('b');
    const stranger = { ...(await issue('stranger', other)), ca: tlsB.ca };
    return {
      a: host('a', await issue('a')),
      b: host('b', tlsB),
      tlsB,
      stranger: host('stranger', stranger),
      strangersCa: other.certificatePem,
    };
  } finally {
    await temporary.close();
  }
}

const hosts = makeHosts();

function shellScript(program: Program): string {
  switch (program.does) {
    case 'exit':
      return `printf %s '${program.stdout ?? ''}'; printf %s '${program.stderr ?? ''}' >&2; exit ${program.code}`;
    case 'run':
      // Wait in a child of the shell, so that a signal must reach the whole group.
      return 'echo started; sleep 60; exit 0';
    case 'ignore-sigterm':
      return "trap '' TERM; echo started; sleep 60 & while :; do wait; sleep 1; done";
    case 'print-environment':
      return `echo "$${program.variable}"`;
  }
}

const platform = createOsPlatform({ hostname: 'local' });

clockCompliance('browser', async () => ({ ...real, clock: new BrowserClock(), random: browserRandom }));
clockCompliance('os', async () => ({ ...real, clock: platform.clock, random: platform.random }));
for (const compliance of [diskCompliance, filesCompliance]) {
  const { disk, files } = platform;
  compliance('os', async () => ({ ...(await temporaryDirectory()), disk, files }));
}
networkCompliance('os', async () => ({ ...real, ...(await hosts), hostA: '127.0.0.1', hostB: '127.0.0.1' }));
processesCompliance('os', async () => ({
  ...(await temporaryDirectory()),
  processes: platform.processes,
  clock: platform.clock,
  environment: { PATH: '/usr/bin:/bin' },
  command: (program) => ['sh', '-c', shellScript(program)],
}));
