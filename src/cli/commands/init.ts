import { join, relative, resolve } from 'node:path';

import type { Command } from 'commander';

import { UserError } from '../../base/user-error.ts';
import { writeFileAtomically } from '../../host/files/atomic-file.ts';
import { kubeconfig } from '../../host/files/kubeconfig.ts';
import { addPlanOptions } from '../flags/plan-options.ts';
import { loadOrPlan, savePlan, type PlanOptions } from '../../host/supervisor/cluster-files.ts';
import { prepareCertificates } from '../../host/supervisor/cluster-certificates.ts';

/** Adds `drydock init`, which writes the same files as `drydock up` but starts no processes. */
export function addInitCommand(program: Command): void {
  addPlanOptions(
    program
      .command('init')
      .description('write the plan, certificates and configuration of a local cluster without starting it'),
  )
    .addHelpText(
      'after',
      `
Afterwards, start each process manually in its own terminal:
  drydock init --data-dir lab --servers 3 --agents 2
  drydock server --data-dir lab/server-1      and server-2, server-3
  drydock agent --data-dir lab/agent-1        and agent-2
  drydock status --data-dir lab

\`drydock up\` with the same flags can also start this cluster. Running init again only adds missing files.
All processes listen on 127.0.0.1. For a multi-host cluster, see \`drydock server --help\`.`,
    )
    .action(async (options: PlanOptions & { readonly dataDir: string }) => {
      const dataDirectory = resolve(options.dataDir);
      const plan = loadOrPlan(dataDirectory, options);
      if (plan.settings.namespaces !== undefined) {
        throw new UserError(
          `the hosts of the cluster in ${dataDirectory} run in namespaces, and cannot be started by hand: run \`drydock local start --data-dir ${options.dataDir}\`, or choose another --data-dir`,
        );
      }
      savePlan(dataDirectory, plan);
      const admin = await prepareCertificates(dataDirectory, plan);
      const kubeconfigPath = join(dataDirectory, 'kubeconfig');
      writeFileAtomically(kubeconfigPath, kubeconfig(plan.servers, admin, undefined, dataDirectory));
      const relativePath = (name: string): string => relative(process.cwd(), join(dataDirectory, name));
      const lines = [
        ...plan.servers.map(({ name }) => `drydock server --data-dir ${relativePath(name)}`),
        ...plan.agents.map(({ nodeName }) => `drydock agent --data-dir ${relativePath(nodeName)}`),
      ];
      process.stdout.write(`${lines.join('\n')}\n`);
    });
}
