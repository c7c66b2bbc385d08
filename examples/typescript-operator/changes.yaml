# For `drydock sim test --controller`. The first change creates the Site of manifests/site.yaml. These follow it.
- patch: {site: blog, merge: {spec: {pages: 1}}}
- delete: {site: blog}
- apply: {file: manifests/site.yaml}
