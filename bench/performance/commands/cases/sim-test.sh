# Independent Deployments without findings, with the default faults.
generate application "$SCALE" >application.yaml
timed sim-test drydock sim test application.yaml --jobs 1 --cache cache
sed -i '0,/web:1/s//web:2/' application.yaml
timed sim-test-one-changed drydock sim test application.yaml --jobs 1 --cache cache
