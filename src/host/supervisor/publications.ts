/** The values of `--publish`, and of the key `publish` in the file of a local cluster. */

import { isIPv4 } from 'node:net';

import type { Address } from '../../platform/network.ts';
import { usageError } from '../options.ts';

/** The owner that selects the host ports of pods. A Service's always has a slash. */
export const hostPortOwner = 'hostPort';

export interface Publication {
  readonly listen: Address;
  readonly port: number;
  /** A Service as `namespace/name`, or `hostPortOwner`. Without one, it is for whatever has the port. */
  readonly owner: string | undefined;
}

const pattern = /^(?:([\d.]+):)?(\d+):(?:(hostPort|[a-z\d-]+\/[a-z\d-]+):)?(\d+)$/;

/** @throws UserError */
export function parsePublications(texts: readonly string[]): readonly Publication[] {
  const parsed: Publication[] = [];
  for (const text of texts) {
    const [, host = '127.0.0.1', local, owner, port] = pattern.exec(text) ?? [];
    if (!isIPv4(host) || ![local, port].every((each) => Number(each) >= 1 && Number(each) <= 65_535)) {
      throw usageError(
        `invalid --publish "${text}": expected [ADDRESS:]LOCAL_PORT:[NAMESPACE/SERVICE:|hostPort:]PORT, such as 8081:80 or 8082:default/web:80`,
      );
    }
    const isRepeated = (other: Publication): boolean =>
      (other.port === Number(port) && other.owner === owner) || other.listen.port === Number(local);
    if (parsed.some(isRepeated))
      throw usageError(`invalid --publish "${text}": another --publish has the same port`);
    parsed.push({ listen: { host, port: Number(local) }, port: Number(port), owner });
  }
  return parsed;
}
