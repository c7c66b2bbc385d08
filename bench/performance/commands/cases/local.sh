# Local clusters and their images. The processes of `local create` and `local start` outlive the command, so only
# `local run` and `up` include their time.
timed local-run drydock local run --once --data-dir run --servers 1 --agents "$SCALE"
timed up drydock up --once --data-dir up --servers 1 --agents "$SCALE" --base-port 28640
mkdir root
head --bytes "$((10 * SCALE))M" /dev/urandom | split --bytes 100K - root/file-
timed image-build drydock image build root --tag app:1 --output app.tar
trap 'drydock local delete >/dev/null 2>&1 || true' EXIT
timed local-create drydock local create --servers 1 --agents 2
timed image-import drydock image import app.tar --cluster default
timed image-list drydock image list --cluster default
timed image-remove drydock image remove app:1 --cluster default
timed image-prune drydock image prune
timed local-list drydock local list
timed local-kubeconfig drydock local kubeconfig default
timed local-logs drydock local logs default
timed local-disconnect drydock local disconnect default --node agent-1
timed local-connect drydock local connect default --node agent-1
timed local-stop drydock local stop default
timed local-start drydock local start default
timed local-delete drydock local delete default
