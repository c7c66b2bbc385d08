/**
 * Runs all tasks until `signal` aborts, and resolves when all have finished. If one fails, it aborts the
 * others and throws that error. Each task gets its own signal, so that the shared one has a single listener;
 * Node warns about a leak above ten.
 */
export async function runTogether(
  tasks: readonly ((signal: AbortSignal) => Promise<void>)[],
  signal: AbortSignal,
): Promise<void> {
  const children = tasks.map(() => new AbortController());
  const abortAll = (): void => {
    for (const child of children) child.abort();
  };
  if (signal.aborted) abortAll();
  else signal.addEventListener('abort', abortAll);
  const failures: unknown[] = [];
  await Promise.all(
    tasks.map(async (task, i) => {
      try {
        await task(children[i]!.signal);
      } catch (error) {
        failures.push(error);
        abortAll();
      }
    }),
  );
  signal.removeEventListener('abort', abortAll);
  if (failures.length > 0) throw failures[0];
}
