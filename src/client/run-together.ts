import { TaskScope, type Task } from '../base/task-scope.ts';

/** Runs a fixed list of tasks in a TaskScope, and resolves when all have returned. */
export async function runTogether(tasks: readonly Task[], signal: AbortSignal): Promise<void> {
  const scope = new TaskScope(signal);
  for (const task of tasks) scope.add(task, true);
  await scope.join();
}

/** Like `runTogether`, but aborts the `supporting` tasks only after `main` has returned. */
export async function runWithSupport(
  main: Task,
  supporting: readonly Task[],
  signal: AbortSignal,
): Promise<void> {
  const returned = new AbortController();
  await runTogether(
    [(each) => main(each).finally(() => returned.abort()), () => runTogether(supporting, returned.signal)],
    signal,
  );
}
