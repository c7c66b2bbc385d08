/** Builds a copy of examples/go-operator that also has the bugs of bugs.go. */

import { appendFileSync, cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { assert } from '../../../src/base/assert.ts';
import { packageDirectory } from '../../../src/host/program.ts';

/** The values of BUG, with the report whose mechanism each re-enacts. */
export const bugs = {
  'rabbitmq-648': 'rabbitmq/cluster-operator#648',
  'rabbitmq-653': 'rabbitmq/cluster-operator#653',
  'rabbitmq-782': 'rabbitmq/cluster-operator#782',
  'zookeeper-312': 'pravega/zookeeper-operator#312',
  'zookeeper-314': 'pravega/zookeeper-operator#314',
  'cassandra-398': 'instaclustr/cassandra-operator#398',
  'cassandra-407': 'instaclustr/cassandra-operator#407',
  'cassandra-410': 'instaclustr/cassandra-operator#410',
  'casskop-370': 'Orange-OpenSource/casskop#370',
  'nifikop-79': 'konpyutaika/nifikop#79',
} as const;

/** The arguments of `drydock` that test the project in the working directory. */
export const testArguments = 'sim test ./manifests --controller ./cmd/manager --changes changes.yaml'.split(
  ' ',
);

export const exampleDirectory = join(packageDirectory, 'examples/go-operator');

export function writeVariants(directory: string): void {
  cpSync(exampleDirectory, directory, { recursive: true });
  cpSync(
    join(packageDirectory, 'bench/performance/controllers/bugs.go'),
    join(directory, 'internal/controller/bugs.go'),
  );
  const file = join(directory, 'internal/controller/database.go');
  const source = readFileSync(file, 'utf8');
  const edited = source.replace(
    /return (ctrl\.NewControllerManagedBy.*?)\.\s+Complete\(r\)/s,
    'return complete($1, r)',
  );
  assert(edited !== source, 'the example must complete its controller as variants.ts expects');
  writeFileSync(file, edited);
  const manifests = join(directory, 'manifests/operator.yaml');
  const binding = {
    apiVersion: 'rbac.authorization.k8s.io/v1',
    kind: 'ClusterRoleBinding',
    metadata: { name: 'watch-pods' },
    roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name: 'view' },
    subjects: [{ kind: 'ServiceAccount', name: 'database-operator', namespace: 'database-system' }],
  };
  appendFileSync(manifests, `---\n${JSON.stringify(binding)}\n`);
}
