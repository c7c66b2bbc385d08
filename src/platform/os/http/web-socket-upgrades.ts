import { IncomingMessage } from 'node:http';

/**
 * A request that Node treats as an upgrade only if it asks for a WebSocket. Node does not read the body of an
 * upgrade, but `curl --http2` and Java's HttpClient offer `h2c` in an ordinary POST. Node 20 has no
 * `shouldUpgradeCallback`.
 */
export class WebSocketOnlyRequest extends IncomingMessage {
  /** Only declared, because the base constructor already calls the setter. */
  declare offersUpgrade: boolean | null;

  get upgrade(): boolean {
    return this.offersUpgrade === true && this.headers.upgrade?.toLowerCase() === 'websocket';
  }

  set upgrade(isOffered: boolean | null) {
    this.offersUpgrade = isOffered;
  }
}
