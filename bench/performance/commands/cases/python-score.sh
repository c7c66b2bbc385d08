# A public job log with a score in Python. It takes minutes, so in replay.sh it would separate the runs that are compared.
drydock policy new my-score --kind python-placement || true
timed replay-python-score drydock bench replay --jobs 1 --policies kube-default+./my-score.py \
  --trace "swf:$(data queueing/rlscheduler/lublin_256.swf),first=$((500 * SCALE))"
