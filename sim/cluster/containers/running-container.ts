import type { Container, Pod } from '../../../src/api/types/pod.ts';
import type { HttpRequest, HttpResponse } from '../../../src/platform/http.ts';
import type { ContainerProcess } from '../cluster-state.ts';
import type { ContainerLoad } from '../load/container-load.ts';
import type { Call } from '../traffic/dependencies.ts';
import type { LocalCall } from '../traffic/local-calls.ts';
import type { Behaviour } from './behaviour.ts';
import type { ModelledContainer } from './modelled-container.ts';

/** The HTTP servers of a user's program. */
export interface ProgramServer {
  /** False while the container's model stands in for the program's servers. */
  readonly isServer: boolean;
  listensOn(port: number): boolean;
  /** Rejects if the program resets the connection. */
  respond(port: number, request: HttpRequest): Promise<HttpResponse>;
}

/** A container whose process exists on a host. */
export interface RunningContainer {
  readonly pod: Pod;
  readonly container: Container;
  readonly ip: string;
  readonly behaviour: Behaviour | undefined;
  readonly calls: readonly Call[];
  readonly localCalls: readonly LocalCall[];
  /** The Services that its settings name, but its behaviour does not. */
  readonly suggested: readonly Call[];
  /** The port on which one of the simulator's programs listens. */
  readonly programPort: number | undefined;
  /** The claim that it writes to, if that can matter in the run. */
  readonly claim: string | undefined;
  facts: ContainerProcess;
  /** Undefined if the container runs one of the simulator's programs, or has not begun to run. */
  model?: ModelledContainer;
  /** Set if its behaviour states a use of resources. */
  load?: ContainerLoad;
  /** Set once it has received a request. */
  hasClients?: boolean;
  /** Set if a user's program receives the container's requests. */
  program?: ProgramServer;
}
