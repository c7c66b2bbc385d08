/** The JSON schemas of what the file of a local cluster adds to cluster.json. */

const text = { type: 'string' } as const;
const listOf = (items: object) => ({ type: 'array', items }) as const;
const mapOf = (values: object) => ({ type: 'object', additionalProperties: values }) as const;

function recordOf(
  required: Readonly<Record<string, object>>,
  optional: Readonly<Record<string, object>> = {},
) {
  return {
    type: 'object',
    properties: { ...required, ...optional },
    required: Object.keys(required),
  } as const;
}

export const plannedNodesSchema = listOf(
  recordOf({
    number: { type: 'integer', minimum: 1, maximum: 16 },
    labels: mapOf(text),
    taints: listOf(recordOf({ key: text, effect: text }, { value: text })),
    capacity: mapOf(text),
  }),
);

export const definitionSchema = recordOf(
  {
    path: text,
    server: mapOf(listOf(text)),
    agent: mapOf(listOf(text)),
    publish: listOf(text),
    mounts: listOf(recordOf({ source: text, target: text, isReadOnly: { type: 'boolean' } })),
    machinePorts: listOf({ type: 'integer' }),
    paths: listOf(text),
    inputsDigest: text,
  },
  {
    hostCidr: text,
    serviceCidr: text,
    clusterCidr: text,
    network: { type: 'object' },
    failover: { enum: ['default', 'fast'] },
    mirrors: { type: 'object' },
  },
);
