# A server with the defaults of a real host, on loopback, and the commands that need its keys.
export DRYDOCK_CONFIG_FILE=$PWD/config.yaml KUBECONFIG=$PWD/server/kubeconfig
echo "{data-dir: $PWD/server, advertise-address: 127.0.0.1, bind-address: 127.0.0.1, port: 28543, peer-port: 28580}" \
  >config.yaml
start server-with-secrets drydock server
await kubectl get --raw /readyz
seq --format "---
{apiVersion: v1, kind: Secret, metadata: {name: secret-%g}, stringData: {key: '$(printf %01024d 0)'}}" $((100 * SCALE)) |
  kubectl create -f - >/dev/null
timed kubeconfig drydock kubeconfig
timed monitoring-export drydock monitoring export monitoring
timed token-create drydock token create --quiet
timed token-list drydock token list
timed token-delete drydock token delete "$(<token-create.out)"
timed certs-revoke drydock certs revoke --user alice
timed certs-revocations drydock certs revocations
timed certs-reinstate drydock certs reinstate --user alice
timed certs-check drydock certs check
timed secrets-encrypt-status drydock secrets-encrypt status
timed secrets-encrypt-enable drydock secrets-encrypt enable
timed secrets-encrypt-rotate-keys drydock secrets-encrypt rotate-keys
timed token-rotate drydock token rotate
timed certs-rotate drydock certs rotate
timed certs-rotate-ca drydock certs rotate-ca --grace 0
timed snapshot-save drydock snapshot save backup.db
timed snapshot-list drydock snapshot list
stop server-with-secrets
timed snapshot-restore drydock snapshot restore backup.db --force
