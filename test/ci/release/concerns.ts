/**
 * Decides which long steps a change of the product concerns. A step runs more code than its subject: the conformance
 * suite also runs the store, for example. The tests, which every change repeats, cover those paths.
 */

/** What a long step examines. */
export type Subject = 'simulation' | 'controllers' | 'kubernetes' | 'host';

const simulator: readonly Subject[] = ['simulation', 'controllers'];
const node: readonly Subject[] = ['simulation', 'kubernetes', 'host'];

/** The first match counts. A path without an entry concerns every subject, so a new directory is not overlooked. */
export const subjectsByPrefix: Readonly<Record<string, readonly Subject[]>> = {
  'src/raft/': ['simulation'],
  'src/wal/': ['simulation'],
  'src/mvcc/': ['simulation'],
  'src/etcd/': ['simulation'],
  'src/api/': [...simulator, 'kubernetes'],
  'src/apiserver/': [...simulator, 'kubernetes'],
  'src/client/': [...simulator, 'kubernetes'],
  'src/controllers/': [...simulator, 'kubernetes'],
  'src/scheduler/': [...simulator, 'kubernetes'],
  'src/cluster/': node,
  'src/dns/': node,
  'src/kubelet/': node,
  'src/network-policy/': node,
  'src/proxy/': node,
  'src/streaming/': ['kubernetes'],
  'src/linux/': ['kubernetes', 'host'],
  'src/cli/': ['host'],
  'src/host/agent/': ['kubernetes', 'host'],
  'src/host/images/': ['kubernetes', 'host'],
  'src/host/runtime/': ['kubernetes', 'host'],
  'src/host/server/': ['kubernetes', 'host'],
  'src/host/': ['host'],
  'src/diagnosis/': ['host'],
  'src/console/': [],
  'src/page/': [],
  'sim/checks/': simulator,
  'sim/cluster/': simulator,
  'sim/engine/': simulator,
  'sim/runner/': simulator,
  'sim/scenario/': simulator,
  'sim/search/': simulator,
  'sim/swarm/': simulator,
  'sim/application/': [],
  'sim/controller-test/': [],
  'sim/envtest/': [],
  'sim/view/': [],
  'bench/plan/': [],
  'bench/scheduling/': [],
  'examples/': ['simulation'],
  'monitoring/': [],
  'scenarios/': ['simulation'],
};

export function concerns(path: string, subject: Subject): boolean {
  const entry = Object.entries(subjectsByPrefix).find(([prefix]) => path.startsWith(prefix));
  return entry?.[1].includes(subject) ?? true;
}
