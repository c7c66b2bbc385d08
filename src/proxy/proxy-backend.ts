import type { ProxyTableChange } from './proxy-table.ts';

/** Applies a proxy table to one node's network. */
export interface ProxyBackend {
  /**
   * Applies an incremental change. Calls are never concurrent. If a rule cannot be applied now, for example
   * because its address is in use, the backend retries it instead of rejecting.
   */
  apply(change: ProxyTableChange): Promise<void>;
  /** Stops the backend and releases its resources. */
  close(): Promise<void>;
}
