# Public job logs, with built-in policies and with the examples in TypeScript and Python.
lublin=swf:$(data queueing/rlscheduler/lublin_256.swf),first=$((500 * SCALE))
philly=philly:$(data sia/philly.csv),first=$((3000 * SCALE))
replay() { timed "$1" drydock bench replay --jobs 1 --policies "${@:2}"; }
timed bench-trace drydock bench trace "$philly" --cluster 64x32c256g8gpu
replay replay-easy easy --trace "swf:$(data queueing/easy-kth/KTH-SP2-filtered.swf.gz),first=$((2500 * SCALE))"
replay replay-fcfs fcfs --trace "$philly" --cluster 64x32c256g8gpu
replay replay-default kube-default --trace "$lublin"
replay replay-out kube-default --trace "$lublin" --out results
for kind in placement queue python python-placement; do drydock policy new "my-$kind" --kind "$kind" || true; done
replay replay-typescript-score kube-default+./my-placement.ts --trace "$lublin"
replay replay-typescript-queue ./my-queue.ts --trace "$lublin"
replay replay-python-queue ./my-python.py --trace "$lublin"
replay replay-python-score kube-default+./my-python-placement.py --trace "$lublin"
