/** Finds the program that owns a chain, and the commands with which it allows what the chain drops. */

import type { BaseChain, Packet, Trace } from './filter-rules.ts';
import type { Flow } from './traffic.ts';

/** Stands for the cluster's range on an agent that knows only its own part. */
export const unknownCidr = 'CLUSTER_CIDR';

export interface BlockingFirewall {
  readonly problem: string;
  readonly remedy: string;
}

type DroppedFlow = Flow & Trace;

interface Owner {
  readonly name: string;
  /** Returns the commands that accept packets from the pods, and on the forward hook also to them. */
  allowPods(cidr: string): readonly string[];
  allowPort(packet: Packet): string;
  readonly lastCommands?: readonly string[];
  /** How to make the change permanent, if the commands do not. */
  readonly afterwards?: string;
}

/** `dropped` must not be empty. */
export function describeBlocking(
  chain: BaseChain,
  dropped: readonly DroppedFlow[],
  cidr: string,
): BlockingFirewall {
  const { table, name, hook } = chain;
  const owner = ownerOf(chain, dropped);
  const fromHosts = dropped.filter(({ kind }) => kind === 'from-hosts');
  const ofPods = dropped.filter(({ kind }) => kind !== 'from-hosts');
  const commands = new Set([
    ...fromHosts.map(({ packet }) => owner.allowPort(packet)),
    ...(ofPods.length === 0 ? [] : owner.allowPods(cidr)),
    ...(owner.lastCommands ?? []),
  ]);
  const input = [...portsFrom('other hosts', fromHosts), ...portsFrom('pods', ofPods)].join(' and ');
  const place = typeof table === 'string' ? table : `nftables, table ${table.family} ${table.name}`;
  const mayAccept = dropped.every(({ skipped }) => skipped.some(({ verdict }) => verdict !== 'drop'));
  const doubt = mayAccept ? ', unless a rule that drydock cannot evaluate accepts it' : '';
  const effect = hook === 'forward' ? 'pods cannot reach other pods or DNS' : 'these connections fail';
  const note = ofPods.length > 0 && cidr === unknownCidr ? ` with the first server's --cluster-cidr` : '';
  return {
    problem: `${owner.name} drops ${hook === 'forward' ? 'forwarded traffic' : `input ${input}`} (${place}, chain ${name})${doubt}`,
    remedy: `${effect}: run \`${[...commands].join(' && ')}\`${note}${owner.afterwards ?? ''}`,
  };
}

function portsFrom(source: string, flows: readonly Flow[]): readonly string[] {
  const ports = new Set(flows.map(({ packet }) => `${packet.dport}/${packet.protocol}`));
  return ports.size === 0 ? [] : [`from ${source} to ${[...ports].join(', ')}`];
}

function ownerOf(chain: BaseChain, dropped: readonly DroppedFlow[]): Owner {
  const { table, name, hook, chains } = chain;
  const targets = (chains.get(name) ?? []).map(({ verdict }) =>
    typeof verdict === 'string' ? '' : verdict.chain,
  );
  if (targets.some((target) => /^(filter_)?(INPUT|FORWARD)_(direct|ZONES)$/.test(target)))
    return firewalld(dropped);
  if (typeof table !== 'string' && table.name === 'firewalld') return firewalld(dropped);
  if (targets.some((target) => /^ufw6?-/.test(target))) return ufw(hook, dropped);
  const sides = hook === 'forward' ? ['s', 'd'] : ['s'];
  if (typeof table === 'string') {
    const isDocker = targets.some((target) => target.startsWith('DOCKER'));
    return {
      name: isDocker ? 'Docker' : 'a firewall',
      allowPods: (cidr) => sides.map((side) => `${table} -I ${name} -${side} ${cidr} -j ACCEPT`),
      allowPort: ({ protocol, dport }) => `${table} -I ${name} -p ${protocol} --dport ${dport} -j ACCEPT`,
      afterwards: isDocker
        ? ' after every boot, or set "ip-forward-no-drop": true in /etc/docker/daemon.json (Docker 28) and reboot'
        : ', and save the rules',
    };
  }
  const insert = `nft insert rule ${table.family} ${table.name} ${name}`;
  const ip = dropped[0]?.packet.family === 'ipv6' ? 'ip6' : 'ip';
  return {
    name: 'a firewall',
    allowPods: (cidr) => sides.map((side) => `${insert} ${ip} ${side}addr ${cidr} accept`),
    allowPort: ({ protocol, dport }) => `${insert} ${protocol} dport ${dport} accept`,
    afterwards: ', and add these rules to /etc/nftables.conf',
  };
}

function firewalld(dropped: readonly DroppedFlow[]): Owner {
  return {
    name: 'firewalld',
    allowPods: (cidr) => [`firewall-cmd --permanent --zone=trusted --add-source=${cidr}`],
    allowPort(packet) {
      // The interface or the source may belong to another zone than the default one.
      const { entered = [] } = dropped.find((flow) => flow.packet === packet) ?? {};
      const [zone] = entered.flatMap(
        (chain) => /^(?:filter_)?IN_(?!policy_|allow-host-ipv6)(.+)/.exec(chain)?.[1] ?? [],
      );
      return `firewall-cmd --permanent${zone === undefined ? '' : ` --zone=${zone}`} --add-port=${packet.dport}/${packet.protocol}`;
    },
    lastCommands: ['firewall-cmd --reload'],
  };
}

function ufw(hook: BaseChain['hook'], dropped: readonly DroppedFlow[]): Owner {
  // A new rule comes last by default, where it has no effect on a packet that a rule of the user denies.
  const isDenied = dropped.some(({ decidedIn = '' }) => /^ufw6?-user-/.test(decidedIn));
  const allow = isDenied ? 'prepend allow' : 'allow';
  return {
    name: 'ufw',
    allowPods: (cidr) =>
      hook === 'forward'
        ? [`ufw route ${allow} from ${cidr}`, `ufw route ${allow} to ${cidr}`]
        : [`ufw ${allow} from ${cidr}`],
    // ufw does not prepend a rule that differs from another only in its action, so this one names the interface.
    allowPort: ({ protocol, iifname, dport }) =>
      isDenied
        ? `ufw ${allow} in${iifname && ` on ${iifname}`} to any port ${dport} proto ${protocol}`
        : `ufw allow ${dport}/${protocol}`,
  };
}
