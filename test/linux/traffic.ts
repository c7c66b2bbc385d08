import { spawnSync, spawn } from 'node:child_process';
import { onTestFinished } from 'vitest';

/** Connects from a namespace and returns the server's response, or `refused` or `timeout`. */
export async function fetchFrom(namespacePath: string, host: string, port: number): Promise<string> {
  return (await fetchRepeatedly(namespacePath, host, port, 1))[0]!;
}

/** Like `fetchFrom`, but over `times` consecutive connections. */
export async function fetchRepeatedly(
  namespacePath: string,
  host: string,
  port: number,
  times: number,
): Promise<readonly string[]> {
  const script = `i=0; while [ $i -lt ${times} ]; do busybox nc -w 2 ${host} ${port} </dev/null 2>&1; echo; i=$((i+1)); done`;
  const { stdout } = spawnSync('nsenter', [`--net=${namespacePath}`, 'sh', '-c', script], {
    encoding: 'utf8',
    timeout: 20_000,
  });
  return stdout
    .split('\n')
    .filter((line) => line !== '')
    .map((line) =>
      /refused|unreachable/.test(line) ? 'refused' : /timed out/.test(line) ? 'timeout' : line,
    );
}

/** Runs `script` with a UDP `socket` in a network namespace until the test ends, and returns its output. */
export function withSocket(namespace: string, script: string) {
  const program = `const socket = require('node:dgram').createSocket('udp4'); ${script}`;
  const child = spawn('nsenter', [`--net=${namespace}`, process.execPath, '-e', program]);
  onTestFinished(() => void child.kill());
  return child.stdout;
}
