import { decodeUtf8 } from '../../../src/base/bytes.ts';
import type { HttpResponse } from '../../../src/platform/http.ts';

/** What one of a scenario's controllers did in a run. */
export interface GuestReport {
  readonly name: string;
  /** The number of processes that were started. */
  readonly starts: number;
  readonly requests: number;
  /** Set if it has sent or received a request between pods, other than a probe or a scripted one. */
  readonly hasTraffic?: true;
  /** The codes with which its processes exited by themselves, each with the last message of the output. */
  readonly exits: readonly { readonly code: number; readonly lastLine: string }[];
  /** The distinct reasons for which the API server denied its requests. */
  readonly denied: readonly string[];
  /** The distinct calls that were refused, because they are invalid or not simulated. */
  readonly refused: readonly string[];
  /** The distinct functions that it called, although js/wasm has only a stand-in for them. */
  readonly standIns: readonly string[];
}

/** The number of distinct exits, denials, refusals and stand-ins that a report lists. */
const listedMax = 20;
const lastLineLengthMax = 500;

/** The authorizer's message, in a Status that is encoded as protobuf or as unescaped JSON. */
const denialPattern =
  /User "[^"]*" cannot [ -~]*?(at the cluster scope|in the namespace "[^"]*"|path "[^"]*")|user "[^"]*" [ -~]*? is attempting to grant RBAC permissions not currently held/;

/** These complete the sentence "the controller was refused ...". */
export const refusals = {
  connection:
    'connections to Services and pods, because simulated containers respond only to the HTTP requests that behaviours script',
  upgrade:
    'exec, attach or port forwarding, because simulated containers run only the commands that behaviours script',
  outside: (attempt: string) => `an attempt to ${attempt.slice(0, lastLineLengthMax)}, which needs --native`,
};

export class GuestTally {
  starts = 0;
  requests = 0;
  readonly #exits = new Map<number, string>();
  readonly #denied = new Set<string>();
  readonly #refused = new Set<string>();
  readonly #standIns = new Set<string>();

  /** Returns whether the report lists it. */
  refused(connection: string): boolean {
    if (this.#refused.size < listedMax) this.#refused.add(connection);
    return this.#refused.has(connection);
  }

  /** Returns whether this call adds it to the report. */
  calledStandIn(name: string): boolean {
    if (this.#standIns.has(name) || this.#standIns.size >= listedMax) return false;
    this.#standIns.add(name);
    return true;
  }

  exited(code: number, lastLine: string): void {
    if (!this.#exits.has(code) && this.#exits.size < listedMax)
      this.#exits.set(code, lastLine.slice(0, lastLineLengthMax));
  }

  /** Returns the reason if the response is a denial that has not occurred before. */
  responded({ status, body }: HttpResponse): string | undefined {
    if (status !== 403 || !(body instanceof Uint8Array) || this.#denied.size >= listedMax) return undefined;
    const reason = denialPattern.exec(decodeUtf8(body).replaceAll('\\"', '"'))?.[0];
    if (reason === undefined || this.#denied.has(reason)) return undefined;
    this.#denied.add(reason);
    return reason;
  }

  report(name: string): GuestReport {
    const exits = [...this.#exits].map(([code, lastLine]) => ({ code, lastLine }));
    const { starts, requests } = this;
    return {
      name,
      starts,
      requests,
      exits,
      denied: [...this.#denied],
      refused: [...this.#refused],
      standIns: [...this.#standIns],
    };
  }
}

/** Completes a sentence whose subject is the controller. */
export function standInText(name: string): string {
  return `called ${name}, which returned an error, because js/wasm has only a stand-in for it`;
}

/** Returns what a user should know about a controller even if the run passed. */
export function guestNotices({
  name,
  starts,
  requests,
  hasTraffic,
  exits,
  denied,
  refused,
  standIns,
}: GuestReport): readonly string[] {
  const idle = starts === 0 ? 'never started' : 'sent no request to the API server';
  return [
    ...(requests === 0 && !hasTraffic ? [idle] : []),
    ...denied.map((reason) => `was denied a request: ${reason}`),
    ...refused.map((connection) => `was refused ${connection}`),
    ...standIns.map(standInText),
    ...exits
      .filter(({ code }) => code !== 0)
      .map(({ code, lastLine }) => `exited with code ${code}${lastLine === '' ? '' : `: ${lastLine}`}`),
  ].map((text) => `controller ${name} ${text}`);
}
