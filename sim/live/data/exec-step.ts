/** Performs the step `exec` on a real cluster. */

import type { Pod } from '../../../src/api/types/pod.ts';
import { keyOf } from '../../../src/client/informer.ts';
import { pods } from '../../../src/client/resources.ts';
import { RuntimeError } from '../../../src/kubelet/runtime/runtime.ts';
import { noPodError, sampleOf, selectsPod } from '../../cluster/admin/pod-selection.ts';
import type { Task } from '../../cluster/admin/task.ts';
import type { ClusterState } from '../../cluster/cluster-state.ts';
import { stepRandom } from '../../cluster/input/ranges.ts';
import { secondsText } from '../../engine/core/seconds-text.ts';
import type { OperatorContext } from '../../scenario/actions/action.ts';
import { CommandFailure, type ExecStep } from '../../scenario/actions/exec.ts';
import type { LiveAccess } from '../live-access.ts';
import { commandAccessOf, excerptOf, type ContainerExec } from './container-exec.ts';

const outputLengthMax = 4096;
/** How long a container may be down, for example because an earlier step has restarted it. */
const startMillisMax = 15_000;
const retryMillis = 250;

/** Runs the command in all selected pods at once. The pods are read from the store's history, so that no API server is needed. */
export async function runExecStep(step: ExecStep, context: OperatorContext, live: LiveAccess): Promise<void> {
  const { state } = live.bus;
  const { exec, redact } = commandAccessOf(live);
  const { command, container: _, ...selector } = step;
  const matches = state.list(pods).filter((pod) => selectsPod(selector, pod));
  if (matches.length === 0) throw noPodError(selector);
  const chosen = sampleOf(matches, selector.count, stepRandom('exec', step, context));
  const problems = await Promise.all(chosen.map((pod) => runIn(pod, step, context.task, state, exec)));
  const failures = chosen.flatMap((pod, i) => (problems[i] ? `in ${keyOf(pod)} ${redact(problems[i])}` : []));
  const text = typeof command === 'string' ? command.trim() : command.join(' ');
  if (failures.length > 0) throw new CommandFailure(`\`${redact(text)}\` ${failures.join(', and ')}`);
}

/** Returns how the command failed. It is tried again only if it has not started. */
async function runIn(
  { metadata }: Pod,
  { command, container }: ExecStep,
  { clock, timeoutMillis }: Task,
  state: ClusterState,
  exec: ContainerExec,
): Promise<string | undefined> {
  const words = typeof command === 'string' ? ['sh', '-c', command] : command.map(String);
  const startedMillis = clock.monotonicMillis();
  let text = '';
  const output = (_stream: unknown, bytes: Uint8Array): void => {
    text = (text + Buffer.from(bytes).toString()).slice(-outputLengthMax);
  };
  const withOutput = (what: string): string => (text.trim() === '' ? what : `${what}: ${excerptOf(text)}`);
  for (let hasStarted = false; ; await clock.sleep(retryMillis)) {
    let timer: NodeJS.Timeout | undefined;
    try {
      const pod = state.get(pods, metadata.namespace, metadata.name);
      if (pod?.spec.nodeName === undefined) throw new RuntimeError('NotFound', 'the pod is not on a node');
      const child = await exec({ pod, container, command: words, hasInput: false, output });
      hasStarted = true;
      const leftMillis = Math.max(0, startedMillis + timeoutMillis - clock.monotonicMillis());
      const late = new Promise<undefined>(
        (resolve) => (timer = setTimeout(() => resolve(undefined), leftMillis)),
      );
      const status = await Promise.race([child.exited, late]);
      if (status !== undefined)
        return status.exitCode === 0 ? undefined : withOutput(`exited with ${status.exitCode}`);
      child.signal('SIGKILL');
      return withOutput(`did not exit within the step's \`timeout\` of ${secondsText(timeoutMillis)}`);
    } catch (error) {
      if (!(error instanceof RuntimeError)) throw error;
      if (hasStarted) return withOutput(`failed (${error.message})`);
      if (clock.monotonicMillis() - startedMillis >= Math.min(timeoutMillis, startMillisMax))
        return `did not start: ${error.message}`;
    } finally {
      clearTimeout(timer);
    }
  }
}
