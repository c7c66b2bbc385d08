/**
 * A guest is a user's controller that runs inside the simulation. This file is the interface between the core
 * (scenario key, hosts, pods, credentials, log) and the runtimes, `go/` and sim/runner/js-guest.
 */

import type { Clock } from '../../../src/platform/clock.ts';
import type { HttpRequest, HttpResponse } from '../../../src/platform/http.ts';
import type { OutputStream } from '../../../src/platform/processes.ts';
import type { Random } from '../../../src/platform/random.ts';
import type { GuestFiles } from './guest-files.ts';

/** One of a scenario's controllers. */
export interface GuestSpec {
  readonly name: string;
  /** Resolves with the same program on every call. Rejects with a UserError. */
  readonly load: () => Promise<GuestProgram>;
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  /** The pattern of the image whose containers it runs in. Without it and `replaces`, it has a host of its own. */
  readonly image: string | undefined;
  /** The built-in components in whose place it runs, on the servers. */
  readonly replaces: readonly string[];
  /** Applies on a host of its own. */
  readonly serviceAccount: { readonly namespace: string; readonly name: string };
  readonly memoryLimitBytes: number;
  /** The real time for which it may compute without waiting. */
  readonly spinLimitMillis: number;
}

/**
 * A loaded program. A loader in sim/runner/ creates it outside the simulation, once per thread, and any number
 * of runs then start it. Two starts must share no state that the program can observe.
 */
export interface GuestProgram {
  /**
   * Starts one process. It is called from an event of that process, and may wait only for `environment`.
   * Errors of the user's code go to `environment.panic`; any other exception is a bug in the runtime.
   */
  start(environment: GuestEnvironment): GuestProcess;
  /** Returns the files from which it has loaded code so far. */
  paths(): readonly string[];
}

export interface GuestProcess {
  /**
   * Resolves with the exit code. If the process is killed first, it need not settle: its timers and requests
   * never complete, so a runtime has nothing to clean up.
   */
  readonly exited: Promise<number>;
  /** Returns the memory in use. The core polls it and fails the run above `memoryLimitBytes`. */
  memoryBytes(): number;
  /** Undefined if the runtime cannot accept the connections of probes and other pods. */
  readonly servers?: GuestServers | undefined;
}

export interface GuestServers {
  /** Returns undefined if no server listens on the port, or only on the loopback address. */
  protocolOf(port: number): 'http' | 'other' | undefined;
  /** Must be called from an event of the process. */
  accept(port: number, request: HttpRequest): GuestConnection;
}

export interface GuestConnection {
  /** Rejects with a NetworkError. */
  readonly result: Promise<HttpResponse>;
  readonly close: () => void;
}

/** Everything that one process of a guest can use of the outside world. */
export interface GuestEnvironment {
  /** The controller's name in the scenario. */
  readonly name: string;
  /** The name of the pod, or of the guest's own host. */
  readonly hostname: string;
  /** The arguments, without the program's name. */
  readonly args: readonly string[];
  /** Includes HOME, HOSTNAME, KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT. */
  readonly env: Readonly<Record<string, string>>;
  readonly clock: Clock;
  readonly random: Random;
  /**
   * The files, by absolute path: `$HOME/.kube/config`, the service account's `token` and
   * `namespace`, the pod's mounts, and an empty `/tmp`. No other file exists.
   */
  readonly files: GuestFiles;
  readonly memoryLimitBytes: number;
  /**
   * Sends a request, and resolves when the response head arrives. Rejects with a NetworkError if the
   * connection fails or `signal` aborts. `http` and `https` are equivalent, and the core supplies the
   * credentials. A protocol upgrade is refused unless a behaviour scripts the result. A URL that is not that of
   * the API server, a Service or a pod is refused too.
   */
  request(request: GuestRequest): Promise<GuestResponse>;
  /** Reports that the runtime has refused a connection to the API server, a Service or a pod. */
  refused(host: string): void;
  /** Reports a call that fails because it would leave the simulation. `attempt` is as for `escape`. */
  deny(attempt: string): void;
  /** Reports a call that fails inside the process, as it would on a real cluster. */
  invalidCall(attempt: string): void;
  /** Reports the call of a function that exists only so that the program compiles, such as `syscall.Flock`. */
  calledStandIn(name: string): void;
  /** Appends to the guest's output. The core splits it into lines for the run's log. */
  write(stream: OutputStream, text: string): void;
  /** Reports that a server has begun or ceased to listen. */
  portsChanged(): void;
  /** Handles SIGTERM, which otherwise ends the process. */
  onTerminate(handle: () => void): void;
  /** Reports a Go panic or an uncaught exception. The runtime then exits with a code other than 0. */
  panic(message: string): void;
  /**
   * Fails the run, after the current event, because the simulation cannot go on after a call. `attempt`
   * completes the sentence "controller NAME tried to ...", as in `write the file /etc/hosts`.
   */
  escape(attempt: string): void;
  /** Fails the run, after the current event, for a runtime that notices this before the core's next poll. */
  exceedMemoryLimit(): void;
  /** Fails the run, after the current event, because of a busy loop. `what` completes "controller NAME ...". */
  spin(what: string): void;
}

export interface GuestRequest extends Pick<HttpRequest, 'method' | 'headers' | 'body'> {
  /** An absolute URL. */
  readonly url: string;
  /** Aborts the request, even while the body is being read. */
  readonly signal?: AbortSignal;
}

export interface GuestResponse extends Pick<HttpResponse, 'upgrade'> {
  readonly status: number;
  /** Headers, keyed by lower-case name. */
  readonly headers: Readonly<Record<string, string>>;
  /** A stream's iterator throws a NetworkError if the connection breaks. */
  readonly body: Uint8Array | AsyncIterable<Uint8Array>;
}
