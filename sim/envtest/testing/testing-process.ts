/** The entry point of the process behind `drydock/testing`. Its argument is a directory that it removes on exit. */

import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { ApiError } from '../../../src/api/meta/status.ts';
import { must } from '../../../src/base/assert.ts';
import { UserError } from '../../../src/base/user-error.ts';
import { httpsUrl } from '../../../src/cluster/address.ts';
import { ConsoleLogger } from '../../../src/platform/os/console-logger.ts';
import { containUnhandledRejections } from '../../../src/platform/os/os-containment.ts';
import { ignoreSignals } from '../../../src/platform/os/process/signals.ts';
import { startTestControlPlane, type TestControlPlane } from '../../test-control-plane/control-plane.ts';
import {
  issueAccountCredentials,
  issueUserCredentials,
  kubeconfigText,
} from '../../test-control-plane/kubeconfigs.ts';
import { parseOptions, parseSubject } from './options.ts';
import type { Call, Reply, Results } from './protocol.ts';

const directory = must(process.argv[2]);
let controlPlane: TestControlPlane | undefined;
let kubeconfigs = 0;

const methods: { [Method in keyof Results]: (argument: unknown) => Promise<Results[Method]> } = {
  async start(argument) {
    const { manifests, nodes, logLevel } = parseOptions(argument);
    // Loaded only if needed, because the time until the first test counts.
    const install =
      manifests.length === 0 ? undefined : (await import('./manifests.ts')).readManifests(manifests);
    controlPlane = await startTestControlPlane({
      directory,
      logger: new ConsoleLogger({ level: logLevel }),
      nodes,
      // As in envtest, a pod needs no ServiceAccount.
      disabledAdmission: ['ServiceAccount'],
    });
    const [kubeconfig] = await Promise.all([
      methods.kubeconfigFor({ user: 'admin', groups: ['system:masters'] }),
      install?.(controlPlane),
    ]);
    return { url: httpsUrl(controlPlane.address), kubeconfig };
  },

  async kubeconfigFor(argument) {
    const plane = must(controlPlane);
    const subject = parseSubject(argument);
    const credentials =
      'user' in subject
        ? issueUserCredentials(plane, subject)
        : await issueAccountCredentials(plane, subject);
    const path = join(directory, `kubeconfig-${++kubeconfigs}`);
    writeFileSync(path, kubeconfigText(plane, plane.address, credentials), { mode: 0o600 });
    return path;
  },
};

async function respond({ id, method, argument }: Call): Promise<Reply> {
  try {
    return { id, value: await methods[method](argument) };
  } catch (error) {
    const isExpected = error instanceof UserError || error instanceof ApiError;
    return { id, error: isExpected ? error.message : String((error as Error).stack ?? error) };
  }
}

ignoreSignals();
containUnhandledRejections();
process.on('exit', () => rmSync(directory, { recursive: true, force: true, maxRetries: 3 }));
// The channel closes when the test's process ends, even by SIGKILL.
for (const event of ['disconnect', 'SIGTERM', 'SIGINT', 'SIGHUP']) process.on(event, () => process.exit());
if (!process.connected) process.exit();
// Standard error is the test's, and may close first.
process.stderr.on('error', () => {});
process.on('message', (call: Call) => void respond(call).then((reply) => process.send?.(reply, () => {})));
