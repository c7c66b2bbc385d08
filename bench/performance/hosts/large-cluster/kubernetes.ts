import { mkdirSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';

import type { HostProcess } from '../../../../sim/test-hosts/host-process.ts';
import { adminKubeconfig, apiPort } from '../../../../sim/test-hosts/hosted-cluster.ts';
import type { TestHost } from '../../../../sim/test-hosts/test-host.ts';
import { generateRsaKey } from '../../../../src/host/pki/token-key.ts';
import { createAuthority, issueCertificate } from '../../../../src/platform/os/crypto/pki.ts';

export const kubernetesPrograms = ['etcd', 'kube-apiserver', 'kube-controller-manager', 'kube-scheduler'];
export const pkiDirectory = '/var/lib/drydock/server/pki';
/** Each node gets a /24, so the default CIDR has room for only 256. */
export const clusterCidr = '10.128.0.0/11';

/**
 * Starts Kubernetes' control plane from the programs in `directory`. The CA and the administrator's kubeconfig are
 * where a drydock server has them.
 */
export async function startKubernetes(
  host: TestHost,
  directory: string,
  waitForApi: () => Promise<void>,
): Promise<readonly HostProcess[]> {
  mkdirSync(host.pathOf(pkiDirectory), { recursive: true });
  const authority = await createAuthority(host.pathOf(pkiDirectory));
  const writeKubeconfig = async (path: string, commonName: string, ...organizations: string[]) => {
    const issued = await issueCertificate(authority, {
      commonName,
      organizations,
      hosts: [host.address, '127.0.0.1'],
    });
    const cluster = { server: `https://127.0.0.1:${apiPort}`, 'certificate-authority-data': btoa(issued.ca) };
    const user = { 'client-certificate-data': btoa(issued.cert), 'client-key-data': btoa(issued.key) };
    const name = 'bench';
    const entries = { clusters: [{ name, cluster }], users: [{ name, user }] };
    const contexts = [{ name, context: { cluster: name, user: name } }];
    writeFileSync(host.pathOf(path), JSON.stringify({ ...entries, contexts, 'current-context': name }));
    return issued;
  };
  const start = (name: string, ...flags: string[]): HostProcess =>
    host.start(resolve(directory, name), flags);
  const startClient = async (name: string, ...flags: string[]): Promise<HostProcess> => {
    const kubeconfig = `${pkiDirectory}/${name}.conf`;
    await writeKubeconfig(kubeconfig, `system:${name}`);
    // The default rate limits would stretch the run, and so add idle CPU time.
    return start(
      name,
      `--kubeconfig=${kubeconfig}`,
      '--kube-api-qps=5000',
      '--kube-api-burst=5000',
      ...flags,
    );
  };
  const { cert, key } = await writeKubeconfig(adminKubeconfig, 'admin', 'system:masters');
  const [ca, pair] = [`${pkiDirectory}/ca.crt`, `${pkiDirectory}/server.pem`];
  writeFileSync(host.pathOf(pair), `${key}\n${cert}`);
  // drydock and kubeadm sign tokens with RSA, which costs much more than the certificate's ECDSA key would.
  const tokenKey = `${pkiDirectory}/sa.key`;
  writeFileSync(host.pathOf(tokenKey), await generateRsaKey());
  const etcd = start('etcd', '--data-dir=/var/lib/etcd');
  const apiServer = start(
    'kube-apiserver',
    '--etcd-servers=http://127.0.0.1:2379',
    `--advertise-address=${host.address}`,
    `--client-ca-file=${ca}`,
    ...['tls-cert', 'tls-private-key'].map((name) => `--${name}-file=${pair}`),
    ...['service-account-key', 'service-account-signing-key'].map((name) => `--${name}-file=${tokenKey}`),
    '--service-account-issuer=https://kubernetes.default.svc',
    '--service-cluster-ip-range=10.96.0.0/16',
    '--authorization-mode=Node,RBAC',
    '--enable-admission-plugins=NodeRestriction',
  );
  await waitForApi();
  const controllers = await startClient(
    'kube-controller-manager',
    '--use-service-account-credentials',
    `--root-ca-file=${ca}`,
    '--allocate-node-cidrs',
    `--cluster-cidr=${clusterCidr}`,
    '--flex-volume-plugin-dir=/var/lib/kubelet/volume-plugins',
  );
  return [etcd, apiServer, controllers, await startClient('kube-scheduler')];
}
