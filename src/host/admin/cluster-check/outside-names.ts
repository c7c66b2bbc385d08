/** Checks that pods resolve a name outside the cluster wherever their node can. */

import type { CheckRun } from './check-run.ts';
import type { Observation } from './diagnosis.ts';
import { reportOf, runPod } from './pods.ts';
import type { LookupReport } from './probe.ts';
import { passedOn, untestedOn } from './wording.ts';

/** RFC 2606 reserves this name, and it has an address. */
export const outsideName = 'example.com';
const what = 'outside names';

export async function checkOutsideNames(run: CheckRun, observations: readonly Observation[]): Promise<void> {
  const hostsWith = (problem: string | undefined): readonly string[] =>
    observations
      .filter(({ report }) => report.outside?.problem === problem)
      .map(({ node }) => node.metadata.name);
  run.findings.push(
    ...passedOn(hostsWith(''), what, `pods resolve ${outsideName}`),
    ...untestedOn(hostsWith(undefined), what, 'pods have no cluster DNS there'),
  );
  const hostsByReason = new Map<string, string[]>();
  await Promise.all(
    observations.map(async ({ node, report: { outside } }, i) => {
      if (outside === undefined || outside.problem === '') return;
      const host = node.metadata.name;
      const pod = await runPod(run, `resolve-${i}`, node, { role: 'resolve', outsideName }, { what });
      const own = reportOf(pod) as LookupReport | undefined;
      if (own?.problem === '') {
        const found = `pods cannot resolve ${outsideName} (${outside.problem}), although their node can with ${own.servers}: cluster DNS does not reach those resolvers`;
        const remedy = `restart the agent on ${host}; with --disable coredns, check where your DNS server forwards to`;
        return run.fail({ what, host, found, remedy });
      }
      const reason =
        own === undefined
          ? 'the pod returned no result'
          : `the node itself cannot resolve ${outsideName} with ${own.servers} (${own.problem})`;
      hostsByReason.getOrInsert(reason, []).push(host);
    }),
  );
  for (const [reason, hosts] of hostsByReason)
    run.findings.push(...untestedOn(hosts.toSorted(), what, reason));
}
