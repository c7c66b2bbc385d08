import { parseAbsolutePath, parseName } from '../../linux/command-values.ts';
import { NetworkCommandError, NetworkCommands } from '../../linux/network-commands.ts';
import { ProcessError } from '../../platform/errors.ts';
import type { Platform } from '../../platform/platform.ts';
import { RuntimeError } from '../runtime/runtime.ts';
import type { HostPort } from '../runtime/runtime.ts';
import { podCidrProblem } from './address-block.ts';
import { bridgeNameLengthMax, BridgeNetwork } from './bridge-network.ts';

const cniVersions = ['0.3.0', '0.3.1', '0.4.0', '1.0.0', '1.1.0'];

/** The plugin's standard input: its entry in the network configuration, plus the runtime's additions. */
interface CniConfig {
  readonly cniVersion?: string;
  readonly podCidrs?: readonly string[];
  readonly bridge?: string;
  readonly runtimeConfig?: { readonly portMappings?: readonly object[] };
}

/** The plugin's exit code and standard output. */
export interface CniOutcome {
  readonly exitCode: 0 | 1;
  readonly output: string;
}

/**
 * Runs the bridge network as a CNI 1.1 plugin, so that an external container runtime can attach its pods'
 * namespaces to the node's bridge. `environment` holds the CNI variables, and `input` is the configuration as
 * JSON.
 */
export async function runCniPlugin(
  platform: Pick<Platform, 'processes'> & Partial<Pick<Platform, 'logger'>>,
  environment: Readonly<Record<string, string | undefined>>,
  input: string,
): Promise<CniOutcome> {
  let cniVersion = '1.0.0';
  const fail = (code: number, msg: string): CniOutcome => ({
    exitCode: 1,
    output: JSON.stringify({ cniVersion, code, msg }),
  });
  let config: CniConfig;
  try {
    config = JSON.parse(input) as CniConfig;
  } catch {
    return fail(6, 'invalid configuration on standard input: expected JSON');
  }
  cniVersion = config.cniVersion ?? cniVersion;
  const { CNI_COMMAND: command = '', CNI_CONTAINERID: id = '' } = environment;
  if (command === 'VERSION') {
    return { exitCode: 0, output: JSON.stringify({ cniVersion, supportedVersions: cniVersions }) };
  }
  const [podCidr, ...others] = config.podCidrs ?? [];
  if (podCidr === undefined)
    return fail(7, "missing podCidrs in the configuration: specify this node's pod CIDR");
  for (const cidr of [podCidr, ...others]) {
    const problem = podCidrProblem(String(cidr));
    if (problem !== undefined) return fail(7, `invalid podCidrs entry ${JSON.stringify(cidr)}: ${problem}`);
  }
  const bridge = parseName(config.bridge);
  if (config.bridge !== undefined && (bridge === undefined || bridge.length > bridgeNameLengthMax)) {
    const expected = `an interface name of at most ${bridgeNameLengthMax} characters`;
    return fail(7, `invalid bridge ${JSON.stringify(config.bridge)}: expected ${expected}`);
  }
  const network = BridgeNetwork.existing({
    podCidrs: [podCidr, ...others],
    commands: new NetworkCommands(platform),
    ...(bridge !== undefined && { bridge }),
    ...(platform.logger !== undefined && { logger: platform.logger }),
  });
  const { CNI_NETNS: namespacePath = '', CNI_IFNAME: interfaceName = 'eth0' } = environment;
  try {
    switch (command) {
      case 'ADD': {
        if (id === '' || namespacePath === '') return fail(4, 'ADD requires CNI_CONTAINERID and CNI_NETNS');
        const invalid = (variable: string, expected: string): CniOutcome =>
          fail(4, `invalid ${variable} ${JSON.stringify(environment[variable])}: expected ${expected}`);
        const [sandbox, path, link] = [
          parseName(id),
          parseAbsolutePath(namespacePath),
          parseName(interfaceName),
        ];
        const allowedCharacters = 'letters, digits, "_", "." and "-"';
        if (sandbox === undefined) return invalid('CNI_CONTAINERID', allowedCharacters);
        if (path === undefined) return invalid('CNI_NETNS', `an absolute path of ${allowedCharacters}`);
        if (link === undefined) return invalid('CNI_IFNAME', allowedCharacters);
        await network.ensureBridge();
        const { ips } = await network.plug(sandbox, path, link, hostPortsOf(config));
        const { gateways } = network;
        const result = {
          cniVersion,
          interfaces: [{ name: interfaceName, sandbox: namespacePath }],
          ips: ips.map((ip, i) => ({
            ...(cniVersion.startsWith('0.') && { version: ip.includes(':') ? '6' : '4' }),
            address: `${ip}/${ip.includes(':') ? 128 : 32}`,
            gateway: gateways[i],
            interface: 0,
          })),
          routes: ips.map((ip, i) => ({ dst: ip.includes(':') ? '::/0' : '0.0.0.0/0', gw: gateways[i] })),
          dns: {},
        };
        return { exitCode: 0, output: JSON.stringify(result) };
      }
      case 'DEL':
        await network.unplug(id);
        return { exitCode: 0, output: '' };
      case 'CHECK':
        if (!(await network.list()).has(id)) return fail(3, `container ${id} is not attached to the bridge`);
        return { exitCode: 0, output: '' };
      case 'STATUS':
      case 'GC':
        return { exitCode: 0, output: '' };
      default:
        return fail(4, `unknown CNI_COMMAND ${JSON.stringify(command)}`);
    }
  } catch (error) {
    const isExpected =
      error instanceof RuntimeError || error instanceof NetworkCommandError || error instanceof ProcessError;
    if (!isExpected) throw error;
    // CNI error code 11 means "try again later".
    return fail(error instanceof RuntimeError && error.code === 'NoAddress' ? 11 : 999, error.message);
  }
}

/**
 * Keys are matched without case, as in Go's JSON decoder: the CNI conventions specify `hostPort`, and
 * containerd sends `HostPort`. BridgeNetwork validates the values.
 */
function hostPortsOf({ runtimeConfig }: CniConfig): readonly HostPort[] {
  return (runtimeConfig?.portMappings ?? []).map((mapping) => {
    const fields = new Map(
      Object.entries(mapping).map(([key, value]) => [key.toLowerCase(), value as unknown]),
    );
    return {
      protocol: String(fields.get('protocol') || 'tcp').toUpperCase(),
      hostIP: fields.get('hostip'),
      hostPort: fields.get('hostport'),
      containerPort: fields.get('containerport'),
    } as HostPort;
  });
}
