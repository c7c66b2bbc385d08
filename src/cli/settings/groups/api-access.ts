import { usageError } from '../../../host/options.ts';
import {
  namesMax,
  parseCertificateName,
  parseVirtualIp,
} from '../../../host/server/api-access/api-access.ts';
import { group, list, optional } from '../setting.ts';

export const apiAccess = group(
  'Access to the API',
  {
    'tls-san': list(
      {
        placeholder: 'name',
        expected: 'a DNS name or an IP address without a scheme or port, such as api.example.com',
        parse: parseCertificateName,
      },
      'additional DNS name or IP address in the certificates of all servers, such as that of a load balancer',
    ),
    'virtual-ip': optional(
      { placeholder: 'ip', expected: 'an IPv4 address such as 10.0.0.100', parse: parseVirtualIp },
      "unused address on the servers' subnet at which the API stays reachable when a server is lost; applies to all servers",
    ),
  },
  async (values) => {
    const { tlsSan, virtualIp } = values;
    if (tlsSan.length > namesMax)
      throw usageError(`too many --tls-san names (${tlsSan.length}): the limit is ${namesMax}`);
    if (virtualIp === undefined) return values;
    const { locateVirtualIp } = await import('../../../host/server/api-access/virtual-ip.ts');
    const located = locateVirtualIp(virtualIp);
    if (typeof located === 'string') {
      throw usageError(
        `invalid --virtual-ip "${virtualIp}": ${located}; choose an unused address on the servers' subnet`,
      );
    }
    if (process.getuid?.() !== 0) throw usageError('--virtual-ip requires root, to assign the address');
    return values;
  },
);
