/** The steps that send the requests of `drydock secrets-encrypt`, `certs rotate-ca` and `server remove`. */

import { decodeUtf8, emptyBytes } from '../../../src/base/bytes.ts';
import { readAll } from '../../../src/client/server-pool.ts';
import { encryptionPath, type EncryptionStatus } from '../../../src/cluster/encryption/encryption-status.ts';
import { membersPath } from '../../../src/cluster/join/join-service.ts';
import { NetworkError } from '../../../src/platform/errors.ts';
import { waitUntil } from '../../cluster/admin/retry.ts';
import { ScenarioError } from '../../cluster/input/scenario-error.ts';
import { apiAddressesFrom } from '../../cluster/server-host.ts';
import {
  hostsOf,
  roleSchema,
  rolesOf,
  type SimulatedAction,
  type SimulationContext,
  type Roles,
} from './action.ts';
import {
  rotationPath,
  skipPath,
  type RotationStatus,
} from '../../../src/cluster/ca-rotation/rotation-api.ts';
import { internalFault, serverCommand, touching } from './footprint.ts';

const retryMillis = 300;
const requestTimeoutMillis = 6000;
/** Longer than a server waits for the other hosts before it rejects a CA rotation. */
const startTimeoutMillis = 12_000;

/** `enable` and `rotate-keys` start a change of the keys, and `wait` waits until every server has completed it. */
export const secretsEncrypt: SimulatedAction<'enable' | 'rotate-keys' | 'wait'> = {
  name: 'secrets-encrypt',
  ...serverCommand,
  schema: { enum: ['enable', 'rotate-keys', 'wait'], description: '`enable`, `rotate-keys` or `wait`' },
  isOperation: true,
  roles: () => [],
  async perform(value, context) {
    if (!context.store.encryptsSecrets)
      throw new ScenarioError('the servers cannot encrypt; set `secrets-encryption: true` in cluster');
    if (value !== 'wait') {
      await requestUntil(context, 'POST', `${encryptionPath}/${value}`, (status) => status === 200);
      return { hosts: [], effect: true, faults: [] };
    }
    let stage = '';
    await requestUntil(context, 'GET', encryptionPath, (status, text) => {
      if (status === 200) ({ stage } = JSON.parse(text) as EncryptionStatus);
      return ['disabled', 'complete'].includes(stage);
    });
    return { hosts: [], effect: stage === 'complete' || 'encryption was never enabled', isHarmless: true };
  },
};

/** `start` starts or resumes a CA rotation, `force` skips the nodes that hold it up, and `wait` waits for its end. */
export const rotateCa: SimulatedAction<'start' | 'force' | 'wait'> = {
  name: 'rotate-ca',
  ...touching({ requests: 'internals', servers: true, checker: 'ca-rotation' }),
  schema: { enum: ['start', 'force', 'wait'], description: '`start`, `force` or `wait`' },
  isOperation: true,
  roles: () => [],
  async perform(value, context) {
    if (!context.hasApi || context.store.isLean)
      throw new ScenarioError('only a full control plane has a CA; set `servers` and `agents` in cluster');
    if (value === 'start') {
      await requestUntil(
        context,
        'POST',
        `${rotationPath}?grace=1`,
        (status) => status === 200,
        startTimeoutMillis,
      );
      return { hosts: [], effect: true, faults: [] };
    }
    let stage = '';
    await requestUntil(context, 'GET', rotationPath, (status, text) => {
      if (status !== 200) return false;
      ({ stage } = JSON.parse(text) as RotationStatus);
      return value === 'force' || ['none', 'complete'].includes(stage);
    });
    // The servers reject this while one of them lags, or if the stage has ended.
    if (value === 'force') await requestUntil(context, 'POST', `${skipPath}?stage=${stage}`, () => true);
    return {
      hosts: [],
      effect: stage !== 'none' || 'no rotation was started',
      isHarmless: value === 'wait',
      faults: [],
    };
  },
};

/** `remove-server: leader` removes a server permanently. It stops when it learns of its removal. */
export const removeServer: SimulatedAction<Roles> = {
  name: 'remove-server',
  ...internalFault,
  schema: roleSchema,
  isOperation: true,
  roles: rolesOf,
  async perform(value, context) {
    const { store, hasApi } = context;
    if (!hasApi || !store.hasMembershipChanges)
      throw new ScenarioError('the servers are fixed; set `servers` and `spares` in cluster');
    const hosts = hostsOf(value, context);
    for (const host of hosts) {
      if (!store.all.includes(host)) throw new ScenarioError(`${host.name} is not a server; name one`);
      context.facts.emit({ type: 'server-removal-requested', host: host.name });
      // An earlier attempt may have succeeded although its response was lost.
      await requestUntil(
        context,
        'DELETE',
        `${membersPath}/${host.name}`,
        (status) => status === 200 || status === 404,
      );
    }
    return { hosts, effect: true, faults: [] };
  },
};

/** Sends a request to each server in turn until a response is accepted. @throws ScenarioError on a timeout */
function requestUntil(
  context: SimulationContext,
  method: string,
  path: string,
  accepts: (status: number, text: string) => boolean,
  timeoutMillis = requestTimeoutMillis,
): Promise<void> {
  const { world, store } = context;
  const { network, random } = world.host('operator').platform;
  let attempt = random.integer(store.hosts.length);
  return waitUntil(context, retryMillis, async () => {
    const [server] = apiAddressesFrom(store.hosts, attempt++ % store.hosts.length);
    try {
      const response = await network.http.request(
        server!,
        { method, path, headers: {}, body: emptyBytes },
        { tls: 'mutual', timeoutMillis },
      );
      const text = decodeUtf8(await readAll(response));
      return accepts(response.status, text) ? undefined : text;
    } catch (error) {
      if (!(error instanceof NetworkError)) throw error;
      return error.message;
    }
  });
}
