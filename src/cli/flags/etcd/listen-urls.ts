import { usageError } from '../../../host/options.ts';
import { readUrls, type EtcdFlags, type EtcdUrl } from './flags.ts';

export interface ListenUrls {
  readonly clientUrls: readonly EtcdUrl[];
  readonly clientHttpUrls: readonly EtcdUrl[];
  /** Either all or none of these use TLS. */
  readonly peerUrls: readonly EtcdUrl[];
  readonly metricsUrls: readonly EtcdUrl[];
}

/** Reads the `--listen-*` flags, and calls `warn` for each URL that is not used. @throws UserError */
export function readListenUrls(flags: EtcdFlags, warn: (warning: string) => void): ListenUrls {
  const read = (flag: keyof EtcdFlags): readonly EtcdUrl[] => readUrls(flag, String(flags[flag] ?? ''));
  for (const flag of ['listen-client-urls', 'listen-peer-urls'] as const) {
    if (read(flag).length === 0) throw usageError(`--${flag} requires at least one URL`);
  }
  // All peer links use one scheme. It is https, unless an advertised port only has http.
  const peerUrls = read('listen-peer-urls');
  const [advertised] = read('initial-advertise-peer-urls');
  const dialled = peerUrls.filter(({ address }) => address.port === advertised?.address.port);
  const usesTls = (dialled.length > 0 ? dialled : peerUrls).some(({ secure }) => secure);
  for (const { secure, text } of peerUrls) {
    if (secure !== usesTls) warn(`--listen-peer-urls ${text} has no effect: all peer links use one scheme`);
  }
  return {
    clientUrls: read('listen-client-urls'),
    clientHttpUrls: read('listen-client-http-urls'),
    peerUrls: peerUrls.filter(({ secure }) => secure === usesTls),
    metricsUrls: read('listen-metrics-urls'),
  };
}
