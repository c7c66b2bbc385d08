/** Runs the credential plugin of a kubeconfig's user (`client.authentication.k8s.io`). */
import { spawn, spawnSync } from 'node:child_process';
import type { SpawnOptions } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { isatty } from 'node:tty';

import { parseYaml } from '../../api/yaml/document.ts';
import { mapOf, textOf } from '../../api/formats/json.ts';
import { UserError } from '../../base/user-error.ts';
import { messageOf, systemCode } from '../../platform/os/system-errors.ts';
import type { YamlField } from '../files/yaml-field.ts';
import { isKeyPair, type KeyPair } from '../pki/key-pair.ts';

const apiVersions = ['client.authentication.k8s.io/v1', 'client.authentication.k8s.io/v1beta1'];
const interactiveModes = ['Never', 'IfAvailable', 'Always'];
/** Long enough for a login in a browser. */
const pluginMillisMax = 10 * 60_000;

export interface ExecPlugin {
  readonly command: string;
  readonly args: readonly string[];
  /** The variables to add to the environment, including KUBERNETES_EXEC_INFO. */
  readonly env: Readonly<Record<string, string>>;
  readonly apiVersion: string;
  readonly installHint: string;
  readonly isInteractive: boolean;
}

export interface ExecCredential {
  readonly authorization: string;
  readonly client: KeyPair;
  /** The wall-clock time at which the credentials expire, or Infinity. */
  readonly expiryMillis: number;
}

/** Reads the `exec` field of a user. @throws UserError */
export function readExecPlugin(
  exec: YamlField,
  cluster: YamlField,
  { server, ca, isUnchecked }: { readonly server: URL; readonly ca: string; readonly isUnchecked: boolean },
): ExecPlugin {
  const choice = (name: string, allowed: readonly string[], fallback = ''): string => {
    const value = exec.field(name).text() || fallback;
    if (allowed.includes(value)) return value;
    throw exec.field(name).error(`invalid ${name} "${value}" of exec: expected one of ${allowed.join(', ')}`);
  };
  const command = exec.field('command');
  if (command.text() === '') throw exec.error('exec has no command');
  const apiVersion = choice('apiVersion', apiVersions);
  const mode = choice('interactiveMode', interactiveModes, 'IfAvailable');
  if (mode === 'Always' && !isatty(0))
    throw exec.error(
      'the credential plugin has interactiveMode Always, but standard input is not a terminal',
    );
  const isInteractive = mode !== 'Never' && isatty(0);
  const extensions = cluster.field('extensions').items();
  const config = extensions.find((item) => item.field('name').text() === 'client.authentication.k8s.io/exec');
  const clusterInfo = {
    server: cluster.field('server').text() || server.href,
    'tls-server-name': cluster.field('tls-server-name').text() || undefined,
    'insecure-skip-tls-verify': isUnchecked || undefined,
    'certificate-authority-data': Buffer.from(ca).toString('base64') || undefined,
    'proxy-url': cluster.field('proxy-url').text() || undefined,
    config: config?.field('extension').plain() ?? null,
  };
  const spec = {
    ...(exec.field('provideClusterInfo').flag() && { cluster: clusterInfo }),
    interactive: isInteractive,
  };
  const variables = exec.field('env').items();
  return {
    // Only a command with a directory is relative to the kubeconfig. Others are on the PATH.
    command: command.text().includes('/') ? command.path() : command.text(),
    args: exec
      .field('args')
      .items()
      .map((item) => item.text()),
    env: {
      ...Object.fromEntries(variables.map((item) => [item.field('name').text(), item.field('value').text()])),
      KUBERNETES_EXEC_INFO: JSON.stringify({ kind: 'ExecCredential', apiVersion, spec }),
    },
    apiVersion,
    installHint: exec.field('installHint').text().trim(),
    isInteractive,
  };
}

/** Runs the plugin and blocks until it exits, so that no request times out during a login. @throws UserError */
export function runPluginSync(plugin: ExecPlugin): ExecCredential {
  const options = { ...spawnOptions(plugin), timeout: pluginMillisMax };
  const { error, status, signal, stdout } = spawnSync(plugin.command, plugin.args, options);
  if (error !== undefined) throw startError(plugin, error);
  return parseOutput(plugin, status ?? signal, stdout.toString());
}

/** Runs the plugin while the process continues its other work. Rejects with a UserError. */
export async function runPlugin(plugin: ExecPlugin): Promise<ExecCredential> {
  const child = spawn(plugin.command, plugin.args, spawnOptions(plugin));
  const timer = setTimeout(() => child.kill(), pluginMillisMax).unref();
  const [output] = await Promise.all([text(child.stdout!), once(child, 'close')])
    .catch((error: unknown) => Promise.reject(startError(plugin, error)))
    .finally(() => clearTimeout(timer));
  return parseOutput(plugin, child.exitCode ?? child.signalCode, output);
}

function spawnOptions({ env, isInteractive }: ExecPlugin): SpawnOptions {
  return {
    env: { ...process.env, ...env },
    stdio: [isInteractive ? 'inherit' : 'ignore', 'pipe', 'inherit'],
  };
}

function startError({ command, installHint }: ExecPlugin, error: unknown): UserError {
  const reason = systemCode(error) === 'ENOENT' ? `not found\n${installHint}`.trim() : messageOf(error);
  return new UserError(`failed to run the credential plugin ${command}: ${reason}`);
}

function parseOutput(
  { command, apiVersion }: ExecPlugin,
  exit: number | string | null,
  output: string,
): ExecCredential {
  const fail = (reason: string): UserError => new UserError(`the credential plugin ${command} ${reason}`);
  if (exit !== 0)
    throw fail(typeof exit === 'number' ? `exited with code ${exit}` : `was stopped by ${exit}`);
  let parsed: unknown;
  try {
    parsed = parseYaml(output);
  } catch {
    // The parser's message would quote the output, which may contain a token.
    throw fail('printed invalid JSON');
  }
  const credential = mapOf(parsed);
  if (credential['kind'] !== 'ExecCredential' || credential['apiVersion'] !== apiVersion)
    throw fail(`did not print an ExecCredential of ${apiVersion}`);
  const status = mapOf(credential['status']);
  const token = textOf(status['token']);
  const client = { cert: textOf(status['clientCertificateData']), key: textOf(status['clientKeyData']) };
  const hasClient = client.cert !== '' || client.key !== '';
  if (token === '' && !hasClient) throw fail('returned neither a token nor a client certificate');
  if (hasClient && !isKeyPair(client)) throw fail('returned an invalid client certificate or key');
  const expiry = textOf(status['expirationTimestamp']);
  const expiryMillis = expiry === '' ? Infinity : Date.parse(expiry);
  if (Number.isNaN(expiryMillis)) throw fail(`returned the invalid expirationTimestamp "${expiry}"`);
  return { authorization: token === '' ? '' : `Bearer ${token}`, client, expiryMillis };
}
