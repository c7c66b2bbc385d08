import { JournalBackends } from '../engine/backend/journal-backend.ts';
import { simulatedKeyRing } from '../engine/core/simulated-key-ring.ts';
import { signSimulatedCertificate } from './credentials/simulated-pki.ts';
import { simulatedCiphers } from './credentials/simulated-ciphers.ts';

/**
 * Everything that the simulator sets differently from a real cluster, with the reason.
 *
 * Simulated hosts run the same `startServer` and `startAgent` as real ones (src/cluster). The simulator takes
 * each of these values from here. Apart from them, it replaces only the Platform and applies the scenario's
 * own settings. If a difference can turn a failure into a pass, sim/scenario/run-differences.ts must report it.
 */
export const differences = {
  storeBackend: {
    value: JournalBackends,
    reason:
      'LMDB is native code that bypasses the simulated disk. The journal backend has the same interface and commit ' +
      "interval. The member runs on the server's event loop, not on a thread, and is reached through a simulated link.",
  },
  firstStart: {
    value: true,
    reason:
      "A scenario's cluster exists before its first fault, so the initial members start with `--start-with-majority`. A member " +
      'whose disk was wiped starts without it.',
  },
  clusterCidr: {
    value: '10.244.0.0/14',
    reason: 'The real default, a /16, has pod CIDRs for 256 nodes. A scenario may have 1,000 agents.',
  },
  certificates: {
    value: signSimulatedCertificate,
    reason:
      'The simulated network carries identities instead of TLS. Agents request certificates, and the controllers approve ' +
      'and issue them, but without keys or signatures. Only servers reject an expired one, and there is no kubelet serving CA ' +
      'or front proxy.',
  },
  serverCertificates: {
    value: undefined,
    reason:
      'A server issues its own certificates, which involves no other host. They expire only in an `expire-certificates` step.',
  },
  revocations: {
    value: false,
    reason:
      'No scenario revokes a credential, so hosts exchange revocations only in tests that set the option of Cluster.',
  },
  rootCa: {
    value: '-----BEGIN CERTIFICATE-----\n-----END CERTIFICATE-----\n',
    reason:
      'There is no CA, but pods mount its certificate from kube-root-ca.crt, and cluster-info publishes it.',
  },
  clusterKeys: {
    value: { authorityKey: '', tokenKey: '' },
    reason:
      'A server that joins needs no keys. Only the hosts of `join` steps join with a token. The others boot with the ' +
      'settings that a join writes.',
  },
  secretsEncryption: {
    value: simulatedCiphers,
    reason:
      'Secrets are encrypted only with `secrets-encryption: true`, by ciphers that verify the key but hide nothing, ' +
      'because checkers and recordings read objects from the store.',
  },
  tokenKeys: {
    value: simulatedKeyRing,
    reason:
      'Service account tokens carry a hash instead of an RSA signature, which Node.js computes asynchronously.',
  },
  snapshotDownload: {
    value: undefined,
    reason:
      '`drydock snapshot save` goes through a temporary file. The `backup` step saves on the server, without the keys.',
  },
  hostExtras: {
    value: {},
    reason:
      "The console's files, gzip and the server's manifests directory need Node.js. Scenarios list their `objects` instead.",
  },
  routesToEndpoints: {
    value: false,
    reason:
      "No container runs the code of a webhook. traffic/modelled-webhooks.ts responds at its Service's cluster IP.",
  },
  suspicion: {
    value: false,
    reason:
      'Unless a scenario sets `suspicion`, it predicts Kubernetes: a lost host is noticed only by its Leases, and there are ' +
      'no tunnels. With it, tunnels carry only heartbeats, because simulated HTTP requests are objects, not bytes.',
  },
  proxyMode: {
    value: 'userspace',
    reason:
      'Simulated hosts have no kernel. As on a real host without nftables, there is no pod bridge. NetworkPolicies apply ' +
      'only to the requests of traffic/. Containers are processes that follow behaviour models, and containers/adapt-pod.ts lists what their ' +
      'kubelet is not shown.',
  },
  datagrams: {
    value: undefined,
    reason: 'The simulated network has no UDP, so cluster DNS is served over TCP only.',
  },
  upstreamDnsServers: {
    value: [],
    reason: 'Nothing exists outside the simulated cluster.',
  },
} as const satisfies Readonly<Record<string, { readonly value: unknown; readonly reason: string }>>;
