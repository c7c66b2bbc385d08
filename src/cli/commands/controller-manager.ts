import { hostname } from 'node:os';

import type { Command } from 'commander';

import { legacyCidrProblems } from '../../api/formats/ip.ts';
import { reloadNow } from '../../base/reloadable.ts';
import { ControllerManager } from '../../controllers/controller-manager.ts';
import type { ClusterSettings, Controller } from '../../controllers/controller.ts';
import { controllers, drydockControllers } from '../../controllers/registry.ts';
import { defaultControllerTiming } from '../../controllers/timing.ts';
import type { SignCertificate } from '../../platform/credentials.ts';
import { certificateSignerOf } from '../../platform/os/crypto/certificate-signer.ts';
import { authorityOf } from '../../platform/os/crypto/pki.ts';
import { connect } from '../../host/api-connection.ts';
import { serveComponentPages } from '../flags/component-serving.ts';
import { flagGroups, type FlagName } from '../flags/controller-manager-flag-table.ts';
import {
  readFlagFile,
  durationMillis,
  FlagSet,
  listValue,
  type FlagValues,
  type ExplicitFlags,
} from '../flags/flag-set.ts';
import { configureComponentCommand, componentLogger, electionTiming } from '../flags/kube-command.ts';
import { flagFile, loadKeyPair } from '../../host/pki/tls-files.ts';
import { openTokenKeyRing } from '../../host/pki/token-key.ts';
import { usageError } from '../../host/options.ts';

type Flags = FlagValues<FlagName>;

const flagSet = new FlagSet<FlagName>(flagGroups);

/**
 * Adds `drydock controller-manager`, which runs the controllers against any API server, either instead of
 * kube-controller-manager or alongside it.
 */
export function addControllerManagerCommand(program: Command): void {
  const command = program
    .command('controller-manager')
    .description(
      'run the controllers against an API server; accepts the common flags of kube-controller-manager',
    )
    .addHelpText(
      'after',
      `
Examples:
  For a standalone API server (drydock apiserver --cert-dir /tmp/lab ...):
    drydock controller-manager --kubeconfig /tmp/lab/admin.kubeconfig
  Only the Job controller, alongside a manager started with --controllers='*,-job':
    drydock controller-manager --kubeconfig admin.conf --controllers job --leader-elect-resource-name jobs --secure-port 0`,
    );
  configureComponentCommand(command, flagSet, runControllerManager);
}

async function runControllerManager(explicit: ExplicitFlags<FlagName>, signal: AbortSignal): Promise<void> {
  const warnings: string[] = [];
  const flags = flagSet.values(explicit, (warning) => warnings.push(warning));
  const logger = componentLogger(flags);
  for (const warning of warnings) logger.warn(warning);
  const millisOf = (flag: FlagName): number => durationMillis(flag, String(flags[flag]));
  const leaderElection = electionTiming(millisOf);
  const selected = selectControllers(listValue(flags.controllers));
  const connection = connect({
    context: String(flags.context ?? ''),
    kubeconfig: String(flags.kubeconfig ?? ''),
    master: String(flags.master ?? ''),
    userAgent: 'drydock-controller-manager',
    logger,
  });
  const lease = {
    namespace: String(flags['leader-elect-resource-namespace']),
    name: String(flags['leader-elect-resource-name']),
  };
  const manager = new ControllerManager(connection.platform, {
    ...(await readClusterSettings(flags, connection.ca)),
    client: connection.client,
    identity: hostname(),
    controllers: selected,
    usesServiceAccounts: flags['use-service-account-credentials'] === true,
    leaderElection,
    lease: flags['leader-elect'] === true ? lease : 'none',
    timing: {
      ...defaultControllerTiming,
      nodeMonitorPeriodMillis: millisOf('node-monitor-period'),
      nodeMonitorGraceMillis: millisOf('node-monitor-grace-period'),
      nodeStartupGraceMillis: millisOf('node-startup-grace-period'),
    },
  });
  const listener = await serveComponentPages('kube-controller-manager', connection, flags);
  logger.info('starting controllers', { controllers: selected.length });
  try {
    await manager.run(signal);
  } finally {
    await listener?.close();
  }
}

/**
 * Resolves `--controllers` to a list of controllers. Legacy names are accepted too, such as `tokencleaner`
 * for `token-cleaner-controller`.
 *
 * @throws UserError
 */
export function selectControllers(selectors: readonly string[]): readonly Controller[] {
  const normalize = (name: string): string => name.replace(/-controller$/, '').replaceAll('-', '');
  const selected = new Set(
    selectors.includes('*') ? controllers.filter((each) => !drydockControllers.includes(each)) : [],
  );
  for (const selector of selectors.filter((each) => each !== '*')) {
    const controller = controllers.find(({ name }) => normalize(name) === normalize(selector));
    if (controller === undefined) {
      throw usageError(
        `invalid --controllers: unknown controller "${selector}"; expected one of ${controllers.map(({ name }) => name).join(', ')}`,
      );
    }
    if (selector.startsWith('-')) selected.delete(controller);
    else selected.add(controller);
  }
  return [...selected];
}

/**
 * Reads the cluster's CAs, keys and CIDRs from the flags. `apiServerCa`, with which this process verifies the
 * API server, is the default root CA.
 */
async function readClusterSettings(flags: Flags, apiServerCa: string): Promise<ClusterSettings> {
  const tokenFlag = 'service-account-private-key-file';
  const tokenKey = readFlagFile(flags, tokenFlag);
  return {
    rootCa: readFlagFile(flags, 'root-ca-file') ?? apiServerCa,
    tokenKeys:
      tokenKey === undefined ? undefined : await openTokenKeyRing(String(flags[tokenFlag]), tokenKey),
    signCertificate: await readSigner(flags),
    clusterCidrs: flags['allocate-node-cidrs'] === true ? readClusterCidrs(flags) : undefined,
  };
}

async function readSigner(flags: Flags): Promise<SignCertificate | undefined> {
  const pair = loadKeyPair(
    flagFile(flags, 'cluster-signing-cert-file'),
    flagFile(flags, 'cluster-signing-key-file'),
  );
  if (pair.cert === '') return undefined;
  // Reject an unsupported key type at startup.
  await authorityOf(pair.cert, pair.key);
  return async (request, terms) => {
    const { cert, key } = reloadNow(pair);
    return certificateSignerOf(await authorityOf(cert, key))(request, terms);
  };
}

function readClusterCidrs(flags: Flags): readonly string[] {
  const cidrs = listValue(flags['cluster-cidr']);
  if (cidrs.length === 0 || cidrs.some((cidr) => legacyCidrProblems(cidr).length > 0))
    throw usageError('--allocate-node-cidrs requires a valid --cluster-cidr, such as 10.244.0.0/16');
  return cidrs;
}
