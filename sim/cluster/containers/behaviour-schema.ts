import { durationRangeSchema, quantitySchema } from '../input/ranges.ts';
import { either, objectSchema, type Schema } from '../input/schema.ts';
import { policyKeys } from '../load/request-policy.ts';
import { serveSchema } from '../load/serve.ts';
import { dependencyUses, probeKinds } from './behaviour.ts';
import { marked } from '../../manifests/field-marks.ts';

const behavioursMax = 5000;
const listMax = 100;

const name: Schema = { type: 'string', minLength: 1, maxLength: 512 };
const port: Schema = { type: 'integer', minimum: 1, maximum: 65_535, description: 'a port from 1 to 65535' };
const times: Schema = { type: 'integer', minimum: 1, description: 'a count of at least 1' };
const exitCode: Schema = { type: 'integer', minimum: 0, maximum: 255 };
const onset = { at: durationRangeSchema, after: durationRangeSchema };

function listOf(items: Schema, minItems = 1): Schema {
  return { type: 'array', items, minItems, maxItems: listMax };
}

/** Accepts a keyword, or an object with these properties. */
function keywordOr(keyword: string, properties: Schema, example: string): Schema {
  const description = `\`${keyword}\`, or an object such as \`${example}\``;
  return either({ type: 'object' }, objectSchema(properties), { const: keyword, description });
}

const shared = { shared: { type: 'boolean' } };
const growth = { 'per-second': quantitySchema('1Mi or 2') };

function usageSchema(examples: string, keys: Schema): Schema {
  const quantity = quantitySchema(examples);
  const step = objectSchema({ ...onset, use: quantity, ...keys }, ['use']);
  return either({ type: 'array' }, listOf(step), quantity);
}

const probeFailure = keywordOr(
  'always',
  { ...onset, for: durationRangeSchema, until: { enum: ['restart'] } },
  '{after: 10s, for: 5s}',
);

const portOrName = either({ type: 'string' }, name, port);

const serviceDependency = objectSchema(
  {
    service: name,
    namespace: name,
    port: portOrName,
    peers: times,
    for: { enum: dependencyUses },
    address: { enum: ['configured'] },
    ...policyKeys,
  },
  ['service'],
);
const withKey = (key: string): Schema => ({ type: 'object', properties: { [key]: {} }, required: [key] });
const dependency = either(
  withKey('container'),
  objectSchema({ container: name, drains: { type: 'boolean' } }),
  either(withKey('dns'), objectSchema({ dns: { enum: [true] } }), serviceDependency),
);

const behaviourKeys: Schema = {
  workload: {
    ...name,
    pattern: '^[^/]+/[^/]+/[^/]+$',
    description: 'KIND/NAMESPACE/NAME, such as Deployment/default/web',
  },
  image: name,
  labels: { type: 'object', additionalProperties: { type: 'string' } },
  container: name,
  pull: durationRangeSchema,
  start: durationRangeSchema,
  ready: durationRangeSchema,
  stop: durationRangeSchema,
  port: either({ type: 'array' }, listOf(port, 0), port),
  exit: keywordOr('never', { ...onset, code: exitCode, times }, '{after: 20s, code: 1}'),
  fail: objectSchema({
    pull: keywordOr('always', { at: durationRangeSchema, for: durationRangeSchema, times }, '{times: 2}'),
    ...Object.fromEntries(probeKinds.map((kind) => [kind, probeFailure])),
  }),
  cpu: usageSchema('500m or 2', shared),
  memory: either({ const: 'heap' }, {}, usageSchema('256Mi or 1Gi', { ...shared, ...growth })),
  uses: { type: 'object', additionalProperties: usageSchema('1Gi or 10', growth) },
  serve: serveSchema,
  'depends-on': listOf(dependency, 0),
  exec: marked(
    'patterns',
    listOf(objectSchema({ command: name, stdout: {}, stderr: { type: 'string' }, code: exitCode })),
  ),
  http: listOf(
    objectSchema({
      method: { enum: ['GET', 'HEAD', 'POST', 'PUT', 'PATCH', 'DELETE', 'OPTIONS'] },
      port,
      path: { ...name, pattern: '^[/*]', description: 'a path such as /status or /api/*' },
      status: { type: 'integer', minimum: 200, maximum: 599 },
      headers: { type: 'object', additionalProperties: { type: 'string' } },
      body: {},
    }),
  ),
};

const measured = objectSchema(
  {
    image: name,
    digest: {
      type: 'string',
      pattern: '^sha(256|512):[0-9a-f]+$',
      description: 'a digest such as sha256:0f3c',
    },
    configuration: { type: 'string', minLength: 1 },
    archive: { type: 'string', minLength: 1 },
  },
  ['image', 'digest'],
);

function behavioursWith(keys: Schema): Schema {
  return { type: 'array', maxItems: behavioursMax, items: objectSchema({ ...behaviourKeys, ...keys }) };
}

/** The JSON Schema of a scenario's behaviours. */
export const behavioursSchema = behavioursWith({
  measured,
  setting: name,
  guessed: listOf({ enum: Object.keys(behaviourKeys) }),
});

/** The JSON Schema of the list in the file of `--behaviours`. */
export const behavioursFileSchema = behavioursWith({
  measured,
  quorum: times,
  singleton: { type: 'boolean' },
  metrics: listOf(portOrName, 0),
});
