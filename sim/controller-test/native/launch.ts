/** The arguments and the environment of a native controller. */

import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

import { listOf, mapOf } from '../../../src/api/formats/json.ts';
import type { ApiObject, NewObject } from '../../../src/api/types/meta.ts';
import type { Container, Pod } from '../../../src/api/types/pod.ts';
import { isApiError } from '../../../src/api/meta/status.ts';
import type { ApiClient, ResourceRef } from '../../../src/client/api-client.ts';
import { configMaps, secrets } from '../../../src/client/resources.ts';
import { usageError } from '../../../src/host/options.ts';
import { expandVariables, resolveEnvironment, sourcesOf } from '../../../src/kubelet/pod/environment.ts';
import type { ControllerTest, TestedController } from '../../scenario/controller-run/controller-test.ts';
import { argumentsOf } from '../../cluster/guests/guest-container.ts';
import { fakeNodeCapacity } from '../../test-control-plane/fake-nodes.ts';
import { defaultMounts, readMounts, writeMounts, type Mounts, type TlsFiles } from './mounts.ts';
import type { Launch } from './supervised-process.ts';

/** What a program inherits: enough to find its runtime and libraries, and no credentials or proxies. */
const inherited =
  /^(PATH|LANG|LC_\w+|TZ|USER|LOGNAME|(DY)?LD_LIBRARY_PATH|NODE_PATH|PYTHON(PATH|HOME)|VIRTUAL_ENV|JAVA_HOME|DOTNET_ROOT)$/;
/** Variables with which a client would choose another server than that of its kubeconfig. */
const serverVariables = /^KUBERNETES_(SERVICE_|MASTER$|PORT)/;
/** controller-runtime reads the lease's namespace from a file that only a pod has, so `make run` omits this too. */
const leaderElection = /^--?(leader-elect|enable-leader-election)(=true)?$/;
/** kubebuilder's servers that nothing calls here. A free port avoids conflicts with other programs and runs. */
const unusedServer = /(?<=^--?(metrics|health-probe)-bind-address=).*:\d+$/;

interface Settings {
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string>>;
}

/** The arguments, variables and files of the controller's container. */
export interface ContainerSettings extends Settings {
  readonly mounts: Mounts;
}

/**
 * Writes the container's files and `kubeconfig` below `directory`, and returns a launch in which every way to find a kubeconfig leads to that
 * file: `KUBECONFIG`, the home directory and `--kubeconfig`.
 */
export function prepareLaunch(
  command: Launch['command'],
  container: ContainerSettings,
  additions: Settings,
  { directory, kubeconfig }: { readonly directory: string; readonly kubeconfig: string },
): Launch {
  const root = join(directory, 'root');
  const [home, temporary] = [join(directory, 'home'), join(root, 'tmp')];
  const moved = writeMounts(container.mounts, root);
  const env = Object.fromEntries(Object.entries(container.env).map(([name, value]) => [name, moved(value)]));
  const settings = [{ args: container.args.map(moved), env }, additions];
  const path = join(home, '.kube', 'config');
  for (const each of [dirname(path), temporary]) mkdirSync(each, { recursive: true });
  writeFileSync(path, kubeconfig, { mode: 0o600 });
  const variables = [
    ...Object.entries(process.env).filter(([name]) => inherited.test(name)),
    ['TMPDIR', temporary],
    ...settings.flatMap((each) => Object.entries(each.env)).filter(([name]) => !serverVariables.test(name)),
    ['HOME', home],
    ['KUBECONFIG', path],
  ];
  const args = settings
    .flatMap((each) => each.args)
    .map((arg, i, all) =>
      /^--?kube-?config$/.test(all[i - 1] ?? '')
        ? path
        : arg.replace(/(?<=^--?kube-?config=).*/s, () => path),
    );
  return { command: [...command, ...args], env: Object.fromEntries(variables) as Launch['env'] };
}

/**
 * Returns what the controller's workload in the manifests gives its container, if there is one.
 *
 * @throws UserError if a variable refers to something that does not exist
 */
export async function readContainerSettings(
  { controller, objects }: ControllerTest,
  client: ApiClient,
  tls: TlsFiles,
): Promise<ContainerSettings> {
  const [found] = objects.flatMap((object) => findContainer(object, controller) ?? []);
  if (found === undefined) return { args: [], env: {}, mounts: defaultMounts(tls) };
  const { pod, container } = found;
  const read = async <T extends ApiObject>(ref: ResourceRef<T>, names: readonly string[]) => {
    const byName = new Map<string, T>();
    for (const name of names) {
      try {
        byName.set(name, await client.resource(ref).get(name, pod.metadata.namespace));
      } catch (error) {
        if (!isApiError(error, 'NotFound')) throw error;
      }
    }
    return byName;
  };
  const sources = sourcesOf(container);
  const env = resolveEnvironment(container, {
    pod,
    podIPs: ['127.0.0.1'],
    hostIP: '127.0.0.1',
    configMaps: await read(configMaps, sources.configMaps),
    secrets: await read(secrets, sources.secrets),
    capacity: fakeNodeCapacity,
    services: {},
  });
  if (!env.ok)
    throw usageError(`failed to build the environment of container ${container.name}: ${env.error}`);
  const args = argumentsOf([...(container.command ?? []), ...(container.args ?? [])], container)
    .map((arg) => expandVariables(arg, env.value).replace(unusedServer, '127.0.0.1:0'))
    .filter((arg) => !leaderElection.test(arg));
  // The image's search path does not apply to this host.
  const { PATH: _path, ...variables } = env.value;
  return { args, env: variables, mounts: await readMounts(pod, container, client, tls) };
}

function findContainer(
  object: NewObject<ApiObject>,
  { image, name, serviceAccount }: TestedController,
): { readonly pod: Pod; readonly container: Container } | undefined {
  const template = mapOf(object.kind === 'Pod' ? object : mapOf(mapOf(object)['spec'])['template']);
  const spec = mapOf(template['spec']);
  const container = listOf(spec['containers']).find((each) => mapOf(each)['image'] === image);
  if (image === undefined || container === undefined) return undefined;
  const [namespace, serviceAccountName] = serviceAccount.split('/');
  const metadata = { ...mapOf(template['metadata']), name, namespace, uid: name };
  const pod = { metadata, spec: { ...spec, serviceAccountName, nodeName: 'agent-1' } };
  return { pod: pod as unknown as Pod, container: container as unknown as Container };
}
