import type { LoadableCommand } from './load-commands.ts';

interface CommandEntry extends LoadableCommand {
  /** The command's line in `drydock --help`, which must print without loading any command. */
  readonly summary: string;
  /** Omits a command for drydock's developers from `drydock --help`. The reference still has it. */
  readonly isUnlisted?: true;
}

type Commands = Readonly<Record<string, CommandEntry>>;

/** The top-level commands, by their heading in the help. To add one, write its file and add an entry here. */
export const commandGroups: Readonly<Record<string, Commands>> = {
  'Run a cluster': {
    local: {
      summary: 'run clusters on this machine, without root or Docker',
      load: async () => (await import('./commands/local.ts')).addLocalCommand,
    },
    up: {
      summary: "run a local cluster whose pods share this machine's ports",
      load: async () => (await import('./commands/up.ts')).addUpCommand,
    },
    init: {
      summary: 'write the configuration of a local cluster',
      load: async () => (await import('./commands/init.ts')).addInitCommand,
    },
    check: {
      summary: 'check this host, or with --cluster a running cluster',
      load: async () => (await import('./commands/check.ts')).addCheckCommand,
    },
    server: {
      summary: 'run a control-plane host',
      load: async () => (await import('./commands/server.ts')).addServerCommand,
    },
    agent: {
      summary: 'run a worker node (kubelet and service proxy)',
      load: async () => (await import('./commands/agent.ts')).addAgentCommand,
    },
    status: {
      summary: 'show servers, nodes, rollouts and pending pods',
      load: async () => (await import('./commands/status.ts')).addStatusCommand,
    },
    console: {
      summary: 'print the web console URL and a read-only token',
      load: async () => (await import('./commands/console.ts')).addConsoleCommand,
    },
    token: {
      summary: 'create, list and delete join tokens',
      load: async () => (await import('./commands/token.ts')).addTokenCommand,
    },
    kubeconfig: {
      summary: 'print a kubeconfig for use on another machine',
      load: async () => (await import('./commands/kubeconfig.ts')).addKubeconfigCommand,
    },
    addon: {
      summary: 'print the manifest of an add-on, such as Traefik',
      load: async () => (await import('./commands/addon.ts')).addAddonCommand,
    },
    image: {
      summary: 'manage local container images',
      load: async () => (await import('./commands/image.ts')).addImageCommand,
    },
    cni: {
      summary: 'install the CNI plugin for containerd',
      load: async () => (await import('./commands/cni.ts')).addCniCommand,
    },
    snapshot: {
      summary: 'save and restore cluster snapshots',
      load: async () => (await import('./commands/snapshot.ts')).addSnapshotCommand,
    },
    'secrets-encrypt': {
      summary: 'manage the encryption of Secrets at rest',
      load: async () => (await import('./commands/secrets-encrypt.ts')).addSecretsEncryptCommand,
    },
    certs: {
      summary: 'show, renew and revoke certificates',
      load: async () => (await import('./commands/certs.ts')).addCertsCommand,
    },
    monitoring: {
      summary: 'write a Prometheus configuration and its credentials',
      load: async () => (await import('./commands/monitoring.ts')).addMonitoringCommand,
    },
    uninstall: {
      summary: 'remove the server and agent state from this host',
      load: async () => (await import('./commands/uninstall.ts')).addUninstallCommand,
    },
  },
  'Run one component of a cluster': {
    etcd: {
      summary: 'run an etcd-compatible store member',
      load: async () => (await import('./commands/etcd.ts')).addEtcdCommand,
    },
    apiserver: {
      summary: 'run a kube-apiserver-compatible API server',
      load: async () => (await import('./commands/apiserver.ts')).addApiServerCommand,
    },
    scheduler: {
      summary: 'run a kube-scheduler-compatible scheduler',
      load: async () => (await import('./commands/scheduler.ts')).addSchedulerCommand,
    },
    'controller-manager': {
      summary: 'run a kube-controller-manager-compatible process',
      load: async () => (await import('./commands/controller-manager.ts')).addControllerManagerCommand,
    },
    proxy: {
      summary: 'run a kube-proxy-compatible service proxy',
      load: async () => (await import('./commands/proxy.ts')).addProxyCommand,
    },
    maelstrom: {
      summary: 'run the store as a node of a Maelstrom test',
      isUnlisted: true,
      load: async () => (await import('./commands/maelstrom.ts')).addMaelstromCommand,
    },
  },
  'Test applications and controllers': {
    sim: {
      summary: 'simulate a failure scenario; `sim test` tests manifests',
      load: async () => (await import('./commands/sim/sim.ts')).addSimCommand,
    },
    envtest: {
      summary: "provide the executables for controller-runtime's envtest",
      load: async () => (await import('./commands/envtest.ts')).addEnvtestCommand,
    },
  },
  'Study scheduling': {
    bench: {
      summary: 'compare policies; `bench plan` evaluates cluster changes',
      load: async () => (await import('./commands/bench/bench.ts')).addBenchCommand,
    },
    policy: {
      summary: 'create, check and list scheduling policies',
      load: async () => (await import('./commands/policy.ts')).addPolicyCommand,
    },
    explain: {
      summary: 'explain a scheduling decision',
      load: async () => (await import('./commands/explain.ts')).addExplainCommand,
    },
  },
  'Other commands': {
    completion: {
      summary: 'print a shell completion script',
      load: async () => (await import('./commands/completion.ts')).addCompletionCommand,
    },
  },
};

export const commandTable: Commands = Object.assign({}, ...Object.values(commandGroups));

/** The commands that only drydock itself and its tools run. Neither the help nor the completion has them. */
export const internalCommands: Readonly<Record<string, LoadableCommand>> = {
  'address-keeper': {
    load: async () => (await import('./commands/address-keeper.ts')).addAddressKeeperCommand,
  },
  'describe-commands': {
    load: async () => (await import('./commands/describe-commands.ts')).addDescribeCommandsCommand,
  },
  'install-check': { load: async () => (await import('./commands/install-check.ts')).addInstallCheckCommand },
  'server-agent': { load: async () => (await import('./commands/server-agent.ts')).addServerAgentCommand },
};
