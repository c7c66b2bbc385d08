import type { Http } from '../../../src/platform/http.ts';
import type { Links } from '../../../src/platform/links.ts';
import type { Network } from '../../../src/platform/platform.ts';
import type { Streams } from '../../../src/platform/streams.ts';
import type { Incarnation } from '../core/incarnation.ts';
import type { Fabric } from './fabric.ts';
import type { NetworkHost } from './network-host.ts';
import { SimulatedHttp } from './simulated-http.ts';
import { SimulatedLinks } from './simulated-links.ts';
import { SimulatedStreams } from './simulated-streams.ts';

/** One incarnation's view of the network. */
export class SimulatedNetwork implements Network {
  readonly http: Http;
  readonly links: Links;
  readonly streams: Streams;

  constructor(incarnation: Incarnation, host: NetworkHost, fabric: Fabric) {
    this.http = new SimulatedHttp(incarnation, host, fabric);
    this.links = new SimulatedLinks(incarnation, host, fabric);
    this.streams = new SimulatedStreams(incarnation, host, fabric);
  }
}
