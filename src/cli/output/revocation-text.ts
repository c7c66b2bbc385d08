import { formatTime } from '../../api/formats/time.ts';
import type { HostStatus, RemovalReport } from '../../cluster/revocation/revocation-api.ts';
import type { Revocation } from '../../cluster/revocation/revocation-list.ts';
import { textTable } from './tables.ts';

const problems = {
  behind: 'has not saved the current list: see its log',
  unreachable: 'did not respond, and fetches the list when it reconnects',
  unsupported: "runs another kubelet than drydock's, which accepts revoked certificates",
};

/** Counts the hosts that have confirmed the list, and names the others. */
export function hostsText(hosts: readonly HostStatus[]): string {
  const [servers, nodes] = ['server', 'node'].map((role) => {
    const all = hosts.filter((host) => host.role === role);
    return `${all.filter(({ state }) => state === 'confirmed').length} of ${all.length} ${role}s`;
  });
  const others = hosts.map(({ role, name, state }) =>
    state === 'confirmed' ? '' : `not confirmed: ${role} ${name} ${problems[state]}\n`,
  );
  return `confirmed by ${servers} and ${nodes}\n${others.join('')}`;
}

export function revocationsText(revocations: readonly Revocation[]): string {
  if (revocations.length === 0) return 'no revocations\n';
  const rows = revocations.map(({ kind, name, changedMillis, issuedUntilMillis, isBarred, except }) => [
    kind,
    name || '*',
    formatTime(changedMillis),
    (isBarred ? 'all' : `issued until ${formatTime(issuedUntilMillis)}`) +
      (except === undefined ? '' : `, except ${except}`),
  ]);
  return `${textTable(['KIND', 'NAME', 'CHANGED', 'REVOKED CREDENTIALS'], rows)}\n`;
}

/** Describes what the removal of the server `name` revoked. */
export function removalText(name: string, { revocation }: RemovalReport): string {
  const rotation = `${name} still has the CA key and the server token. Unless its disk is erased, run \`drydock token rotate\` and \`drydock certs rotate-ca\`\n`;
  const { includesNode, includesCaller, hosts } = revocation;
  return [
    `revoked its certificates, including every copy of its kubeconfig unless release 0.1.0 issued that\n`,
    includesNode
      ? `if ${name} ran pods, also run \`kubectl delete node ${name}\`\n`
      : `the node ${name} joined separately and stays valid: see \`drydock certs revoke --node\`\n`,
    includesCaller
      ? 'this command used such a copy: get a new one with `drydock kubeconfig` on another server\n'
      : '',
    hosts === undefined
      ? 'to see which hosts have confirmed this, run `drydock certs revocations` on a remaining server\n'
      : hostsText(hosts),
    rotation,
  ].join('');
}
