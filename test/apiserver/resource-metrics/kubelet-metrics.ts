interface Container {
  readonly namespace: string;
  readonly pod: string;
  readonly name: string;
  readonly cores: number;
  readonly memoryBytes: number;
}

/**
 * Generates a kubelet's /metrics/resource. The node uses half a core and 1 GiB, and the containers use what
 * they specify.
 */
export class KubeletMetrics {
  readonly containers: Container[] = [];
  readonly #startedAtMillis: number;

  constructor(startedAtMillis: number) {
    this.#startedAtMillis = startedAtMillis;
  }

  text(nowMillis: number): string {
    const seconds = (nowMillis - this.#startedAtMillis) / 1000;
    const family = (name: string, type: string, samples: readonly string[]): string[] => [
      `# HELP ${name} [STABLE] As the real kubelet has it`,
      `# TYPE ${name} ${type}`,
      ...samples.map((sample) => `${name}${sample}`),
    ];
    const each = (value: (container: Container) => string): string[] =>
      this.containers.map((one) => {
        const labels = `{container="${one.name}",namespace="${one.namespace}",pod="${one.pod}"}`;
        return `${labels} ${value(one)}`;
      });
    const lines = [
      ...family(
        'container_cpu_usage_seconds_total',
        'counter',
        each(({ cores }) => `${seconds * cores} ${nowMillis}`),
      ),
      ...family(
        'container_memory_working_set_bytes',
        'gauge',
        each(({ memoryBytes }) => `${memoryBytes.toExponential()} ${nowMillis}`),
      ),
      ...family(
        'container_start_time_seconds',
        'gauge',
        each(() => (this.#startedAtMillis / 1000).toExponential()),
      ),
      ...family('node_cpu_usage_seconds_total', 'counter', [` ${seconds / 2} ${nowMillis}`]),
      ...family('node_memory_working_set_bytes', 'gauge', [` 1.073741824e+09 ${nowMillis}`]),
      ...family('pod_cpu_usage_seconds_total', 'counter', [
        `{namespace="default",pod="web"} ${seconds} ${nowMillis}`,
      ]),
      ...family('resource_scrape_error', 'gauge', [' 0']),
    ];
    return `${lines.join('\n')}\n`;
  }
}
