/** One sample: its labels, its value and an optional wall-clock timestamp. */
export type Sample = readonly [labels: Readonly<Record<string, string>>, value: number, atMillis?: number];

export type Family = readonly [
  name: string,
  type: 'counter' | 'gauge',
  help: string,
  samples: readonly Sample[],
];

/** Renders the Prometheus text format 0.0.4. Families without samples are omitted. */
export function familiesText(families: readonly Family[]): string {
  return families
    .filter(([, , , samples]) => samples.length > 0)
    .map(
      ([name, type, help, samples]) =>
        `# HELP ${name} ${help}\n# TYPE ${name} ${type}\n${samples.map((sample) => `${name}${textOf(sample)}\n`).join('')}`,
    )
    .join('');
}

/** Formats a sample. Label values are not escaped, because Kubernetes names contain no special characters. */
function textOf([labels, value, atMillis]: Sample): string {
  const pairs = Object.entries(labels).map(([name, text]) => `${name}="${text}"`);
  const set = pairs.length === 0 ? '' : `{${pairs.join(',')}}`;
  return `${set} ${value}${atMillis === undefined ? '' : ` ${Math.round(atMillis)}`}`;
}
