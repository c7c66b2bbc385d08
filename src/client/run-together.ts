import { TaskScope, type Task } from '../base/task-scope.ts';

/** Runs a fixed list of tasks in a TaskScope, and resolves when all have returned. */
export async function runTogether(tasks: readonly Task[], signal: AbortSignal): Promise<void> {
  const scope = new TaskScope(signal);
  for (const task of tasks) scope.add(task, true);
  await scope.join();
}
