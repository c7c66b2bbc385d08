/** Finds and kills the processes of containers, from the records of the embedded runtime on their host. */

import { quote } from '../../../src/base/shell.ts';
import { supervisorName } from '../../../src/kubelet/runtime/isolation/container-script.ts';
import { startedFile } from '../../../src/kubelet/runtime/oci/start-scripts.ts';
import type { ContainerRecord, StoredSandbox } from '../../../src/kubelet/runtime/records.ts';
import type { LiveAccess } from '../live-access.ts';
import { runOn } from './fault-host.ts';

const supervisorDepthMax = 8;

/** Returns the runtime's records of a pod's containers, including earlier attempts. A host that is down has none. */
export async function readContainers(
  { cluster }: LiveAccess,
  node: string,
  podUid: string,
): Promise<readonly ContainerRecord[]> {
  const script = `for file in "$2"/pods/*_"$1"/state.json; do cat "$file" 2>/dev/null || :; done`;
  const text = await runOn(cluster.machineOf({ name: node }), 'read the containers of a pod', script, {
    args: [podUid, cluster.dataDirectoryOf(node)],
  });
  return text ? (JSON.parse(text) as StoredSandbox).containers : [];
}

/** Returns a script that sets `pid` to the container's first process, or to nothing if it has exited. */
function findScript({ place }: ContainerRecord): string {
  if (place?.oci !== undefined)
    return `pid=$(sed -n 's/.*"pid": *\\([0-9]*\\).*/\\1/p' ${quote(startedFile(place.oci))} 2>/dev/null) || :`;
  return `pid=
read -r parent _ <${quote(`${place?.runFolder}/report`)} || parent=
for _ in $(seq ${supervisorDepthMax}); do
  child=
  [ -e "/proc/$parent/task" ] || break
  read -r child _ <"/proc/$parent/task/$parent/children" || :
  if grep -qzx ${supervisorName} "/proc/$parent/cmdline"; then pid=$child; break; fi
  parent=$child
done`;
}

/** Sends SIGKILL to the running containers of a pod that have one of the names. Returns how many it has killed. */
export async function killContainers(
  live: LiveAccess,
  node: string,
  podUid: string,
  names: readonly string[],
): Promise<number> {
  const running = (await readContainers(live, node, podUid)).filter(
    ({ name, state }) => state === 'Running' && names.includes(name),
  );
  const script = running.map((one) => `${findScript(one)}\n[ -z "$pid" ] || ! kill -s KILL "$pid" || echo`);
  return (
    (await runOn(live.cluster.machineOf({ name: node }), 'kill containers', script.join('\n')))?.length ?? 0
  );
}

/** Returns the PID, on its host, of the first process of each running container of a pod, by name. */
export async function findFirstProcesses(
  live: LiveAccess,
  node: string,
  podUid: string,
): Promise<ReadonlyMap<string, number>> {
  const running = (await readContainers(live, node, podUid)).filter(({ state }) => state === 'Running');
  const script = running.map((one) => `${findScript(one)}\necho "$pid"`).join('\n');
  const lines =
    (await runOn(live.cluster.machineOf({ name: node }), 'find containers', script))?.split('\n') ?? [];
  return new Map(running.flatMap(({ name }, i) => (lines[i] ? [[name, Number(lines[i])] as const] : [])));
}
