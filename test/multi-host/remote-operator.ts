import { readFileSync, writeFileSync } from 'node:fs';
import { expect, vi } from 'vitest';

import { adminKubeconfig } from '../../sim/test-hosts/hosted-cluster.ts';
import { findTool } from '../tools.ts';

export const kubeconfigCopy = '/var/lib/kubeconfig';
export const eventually = (check) => vi.waitFor(check, { timeout: 90_000, interval: 200 });

/** Returns the commands of an operator who uses a copy of a server's kubeconfig on the host `client`. */
export function remoteOperator(client, servers) {
  const kubectl = (...args) => client.run(findTool('kubectl'), ['--kubeconfig', kubeconfigCopy, ...args]);
  let writes = 0;
  return {
    kubectl,
    write: (...args) => kubectl(...args, 'create', 'configmap', `c${writes++}`),
    /** Copies the kubeconfig of `host`, once its default context has `url` and it has every server. */
    copyKubeconfig: (host, url) =>
      eventually(() => {
        const text = readFileSync(host.pathOf(adminKubeconfig), 'utf8');
        expect(/server: (.*)/.exec(text)[1]).toBe(url);
        for (const { address } of servers) expect(text).toContain(address);
        writeFileSync(client.pathOf(kubeconfigCopy), text);
      }),
  };
}
