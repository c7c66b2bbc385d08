# A seed generates another scenario in each release, so only the totals of several seeds are comparable.
[ "$SCALE" = 1 ] || exit 0
timed swarm-components drydock sim --swarm --scope component --seeds 1..300 --jobs 1
timed swarm-stores drydock sim --swarm --scope store --seeds 1..20 --jobs 1
timed swarm-clusters drydock sim --swarm --scope cluster --seeds 1..8 --jobs 1
