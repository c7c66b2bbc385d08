import { expect, it } from 'vitest';

import { readPage } from './pages.ts';

/** For each row that can be supported, the step or the test file of the release check that covers it. */
const evidence = {
  'Debian 12 on x86-64': 'test/multi-host/cluster.test.ts',
  'Debian 13 on x86-64': 'vm',
  'Debian 13 on ARM64': 'vm-arm64',
  'runc, containerd 1.6': 'test/kubelet/runtime/same-as-runc.test.ts',
  'Traefik 3.7.1': 'test/multi-host/acceptance.test.ts',
  'kubectl, helm, etcdctl': 'test/e2e/kubectl.test.ts',
  "drydock's API server with etcd": 'test/kubernetes/mixed-cluster.test.ts',
  "kube-apiserver with drydock's store": 'test/kubernetes/mixed-cluster.test.ts',
};

it('calls a system supported exactly if the release check has passed on it', () => {
  const results = readPage('.ci/release-results.tsv')
    .split('\n')
    .map((line) => line.split('\t'));
  const outcomes = new Map(results.map(([, name, outcome]) => [name, outcome]));
  const rows = readPage('docs/reference/support.md')
    .split('\n')
    .map((line) => line.split('|').map((cell) => cell.trim()));
  const claimed = rows.filter(([, , status]) => status === 'Supported').map(([, system]) => system);
  const proven = Object.keys(evidence).filter((system) =>
    ['passed', 'carried'].includes(outcomes.get(evidence[system])),
  );
  expect(claimed).toEqual(proven.map((system) => expect.stringContaining(system)));
});
