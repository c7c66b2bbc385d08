import { GrpcChannel } from '../../grpc/channel.ts';
import { enumeration, message, string } from '../../grpc/message-type.ts';
import { GrpcError } from '../../grpc/status.ts';
import type { Address } from '../../platform/network.ts';
import type { Platform } from '../../platform/platform.ts';

/** The subset of grpc.health.v1 (grpc/doc/health-checking.md) that probes need. */
const servingStatus = {
  name: 'ServingStatus',
  values: { UNKNOWN: 0, SERVING: 1, NOT_SERVING: 2, SERVICE_UNKNOWN: 3 },
} as const;
export const HealthCheckRequest = message('HealthCheckRequest', { service: string(1) });
export const HealthCheckResponse = message('HealthCheckResponse', { status: enumeration(1, servingStatus) });

/** Calls the gRPC health check. Returns the failure message, or undefined if the service is serving. */
export async function checkGrpcHealth(
  platform: Platform,
  address: Address,
  service: string,
  timeoutMillis: number,
): Promise<string | undefined> {
  const channel = new GrpcChannel(platform, address, { connectTimeoutMillis: timeoutMillis });
  try {
    const request = HealthCheckRequest.encode({ service });
    const response = await channel.unary('/grpc.health.v1.Health/Check', request, { timeoutMillis });
    const { status } = HealthCheckResponse.decode(response);
    if (status === servingStatus.values.SERVING) return undefined;
    const name = Object.entries(servingStatus.values).find(([, value]) => value === status)?.[0];
    return `service unhealthy (responded with "${name ?? status}")`;
  } catch (error) {
    if (!(error instanceof GrpcError)) throw error;
    return `error: health rpc probe failed: ${error.message}`;
  } finally {
    channel.close();
  }
}
