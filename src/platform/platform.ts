/**
 * platform/ defines the interfaces through which components reach the outside world. `platform/os` implements
 * them on Node.js, and `sim/` on a virtual clock, network and disk.
 *
 * Components never use `Date`, `Math.random`, timers, `process`, `crypto` or `node:*` directly. Each is given
 * the Platform of the host that it runs on.
 *
 * Both implementations maintain these invariants, which test/platform/*.compliance.ts checks:
 * - P1: callbacks and promise resolutions never run inside the call that requested them.
 * - P2: nothing is delivered to, or resolved on, a host that has crashed.
 * - P3: data that `DiskFile.sync` acknowledged survives a power loss. Other data may be lost.
 * - P4: links and streams deliver in order and without gaps, or else break.
 */

import type { Metrics } from '../base/metrics.ts';
import type { Clock } from './clock.ts';
import type { Containment } from './containment.ts';
import type { Disk } from './disk.ts';
import type { FaultPoints } from './fault-points.ts';
import type { Files } from './files.ts';
import type { Http } from './http.ts';
import type { LastingErrors } from './lasting-errors.ts';
import type { Links } from './links.ts';
import type { Logger } from './logger.ts';
import type { Processes } from './processes.ts';
import type { Random } from './random.ts';
import type { Streams } from './streams.ts';

/** A host's network: HTTP, message links between members, and byte streams. */
export interface Network {
  readonly http: Http;
  readonly links: Links;
  readonly streams: Streams;
}

/** An incremental hash computation. */
interface Hash {
  update(bytes: Uint8Array): void;
  digest(): Uint8Array;
}

export interface Platform {
  /** The name of this host, which is unique in its cluster. */
  readonly hostname: string;
  readonly clock: Clock;
  readonly random: Random;
  readonly network: Network;
  readonly disk: Disk;
  readonly files: Files;
  readonly processes: Processes;
  readonly logger: Logger;
  readonly containment: Containment;
  /** The registry that `/metrics` serves. Absent in simulation and in a browser, which skip the measurements. */
  readonly metrics?: Metrics | undefined;
  /** What `drydock status` shows of this process. Absent where `metrics` is. */
  readonly lastingErrors?: LastingErrors | undefined;
  /** A native SHA-256, for large inputs. Absent where `metrics` is. */
  readonly createSha256?: (() => Hash) | undefined;
  /** The simulator's fault injection hooks. They do nothing in production. */
  readonly faults: FaultPoints;
  /** Gives the simulator read access to internal state, such as a cache that it compares with its source. */
  readonly inspect?: <T extends { readonly type: string }>(state: T) => void;
}
