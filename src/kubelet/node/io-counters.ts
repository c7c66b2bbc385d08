/** Parses the kernel's counters of network traffic and disk I/O. */

interface Traffic {
  readonly bytes: number;
  readonly packets: number;
  readonly errors: number;
  readonly dropped: number;
}

export interface InterfaceTraffic {
  readonly name: string;
  readonly receive: Traffic;
  readonly transmit: Traffic;
}

export interface DiskIo {
  readonly device: string;
  readonly reads: number;
  readonly writes: number;
  readonly readBytes: number;
  readonly writtenBytes: number;
}

/** Parses /proc/PID/net/dev, without the loopback. */
export function parseInterfaces(text: string): readonly InterfaceTraffic[] {
  return [...text.matchAll(/^ *([^\s:]+): *(\d.*)$/gm)].flatMap(([, name = '', values = '']) => {
    const columns = values.split(/ +/).map(Number);
    return name === 'lo' ? [] : { name, receive: trafficOf(columns), transmit: trafficOf(columns.slice(8)) };
  });
}

function trafficOf([bytes = 0, packets = 0, errors = 0, dropped = 0]: readonly number[]): Traffic {
  return { bytes, packets, errors, dropped };
}

/** Parses `io.stat` of cgroup v2. Some kernels put an idle device in front of the next, on the same line. */
export function parseIoStat(text: string): readonly DiskIo[] {
  const lines = text.matchAll(/(\d+:\d+) rbytes=(\d+) wbytes=(\d+) rios=(\d+) wios=(\d+)/g);
  return [...lines].map(([, device = '', ...values]) => {
    const [readBytes = 0, writtenBytes = 0, reads = 0, writes = 0] = values.map(Number);
    return { device, reads, writes, readBytes, writtenBytes };
  });
}

/** Parses `io_serviced` and `io_service_bytes` of cgroup v1, which have lines such as `8:0 Read 4096`. */
export function parseBlkio(operations: string, bytes: string): readonly DiskIo[] {
  const valueOf = (text: string, key: string): number =>
    Number(new RegExp(`^${key} (\\d+)`, 'm').exec(text)?.[1] ?? 0);
  return [...bytes.matchAll(/^(\d+:\d+) Read /gm)].map(([, device = '']) => ({
    device,
    reads: valueOf(operations, `${device} Read`),
    writes: valueOf(operations, `${device} Write`),
    readBytes: valueOf(bytes, `${device} Read`),
    writtenBytes: valueOf(bytes, `${device} Write`),
  }));
}

/** Parses /proc/partitions into the paths of devices by `MAJOR:MINOR`. */
export function parsePartitions(text: string): ReadonlyMap<string, string> {
  const lines = [...text.matchAll(/^ *(\d+) +(\d+) +\d+ (\S+)/gm)];
  return new Map(lines.map(([, major, minor, name]) => [`${major}:${minor}`, `/dev/${name}`]));
}
