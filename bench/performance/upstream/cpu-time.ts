/** Measures the process's CPU time since construction, including the JIT and garbage collector threads. */
export class CpuTime {
  readonly #start = process.cpuUsage();

  get seconds(): number {
    const { user, system } = process.cpuUsage(this.#start);
    return (user + system) / 1e6;
  }
}
