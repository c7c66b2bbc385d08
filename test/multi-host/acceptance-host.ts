/** What the hosts of acceptance.ts run besides drydock, and the pods that call a Service by name. */

/**
 * Gives a host a firewall that allows only the documented ports, dnsmasq on all addresses, and a second interface.
 * As under Vagrant, that interface has the default route, and the same address on every host. A unit repeats it all
 * after a power cut.
 */
export const setUpOrdinaryHost = `
cat >/etc/ordinary-host.nft <<'END'
table inet host {
  chain input {
    type filter hook input priority filter; policy drop
    ct state { established, related } accept
    iifname lo accept
    tcp dport { 2380, 6443, 10250 } accept
    udp dport 8472 accept
  }
}
END
cat >/etc/ordinary-host.ip <<'END'
link add nat0 type veth peer name nat1
address add 10.0.2.15/24 dev nat0
link set nat0 up
link set nat1 up
route add default via 10.0.2.2
END
rm -f /etc/resolv.conf
echo 'nameserver 127.0.0.1' >/etc/resolv.conf
: >/etc/dnsmasq.conf
cd /etc/systemd/system
cat >ordinary-host.service <<'END'
[Unit]
Before=network-online.target
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=nft -f /etc/ordinary-host.nft
ExecStart=ip -batch /etc/ordinary-host.ip
[Install]
WantedBy=multi-user.target
END
cat >dnsmasq.service <<'END'
[Service]
Type=forking
ExecStart=dnsmasq --no-resolv --local=/#/ --host-record=outside.test,192.0.2.1
[Install]
WantedBy=multi-user.target
END
systemctl enable --now ordinary-host dnsmasq`;

const callerScript = `
busybox mkdir /www; echo ok >/www/index.html; busybox httpd -h /www
while busybox sleep 0.2; do busybox wget -qO- http://caller 2>&1; echo >>/calls; done`;

/** Waits for the caller on this host. It cannot read the pod's log, which only a running agent writes. */
export const waitForFiveCalls = `
calls=/proc/$(pgrep -oxf 'busybox httpd -h /www')/root/calls
wanted=$(($(wc -l <$calls) + 5))
while [ $(wc -l <$calls) -lt $wanted ]; do sleep 0.2; done`;

/** Returns the kubectl command for a pod that serves and calls the Service `caller`, and logs a line for each call. */
export function callerPod(nodeName: string, image: string): readonly string[] {
  const overrides = JSON.stringify({ spec: { nodeName, terminationGracePeriodSeconds: 1 } });
  const flags = ['--labels=app=caller', `--image=${image}`, `--overrides=${overrides}`, '--command'];
  return ['run', `caller-${nodeName}`, ...flags, '--', 'busybox', 'sh', '-c', callerScript];
}
