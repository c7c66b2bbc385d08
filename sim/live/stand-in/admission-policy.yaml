# The spec of the MutatingAdmissionPolicy that replaces images. admission-policy.ts adds its parameters as variables:
#
#   images           the regular expressions of the images to replace
#   programs         the path of the machine's own program that replaces an image, by the image's regular expression
#   standInCommand   the command that replaces any other image
#   ordersPath       the directory with the stand-ins' orders
#   hostPaths        pairs of a mount path and the node's path
#   probeKinds       such as "readiness"
#   probeHeader      the header with which a probe names its kind
matchConstraints:
  resourceRules:
    - { apiGroups: [''], apiVersions: [v1], operations: [CREATE], resources: [pods] }
reinvocationPolicy: Never
variables:
  # Each container to replace, with its JSON pointer.
  - name: replaced
    expression: |
      (
        object.spec.?initContainers.orValue([])
          .transformList(i, c, {'container': dyn(c), 'path': dyn('/spec/initContainers/' + string(i))}) +
        object.spec.containers
          .transformList(i, c, {'container': dyn(c), 'path': dyn('/spec/containers/' + string(i))})
      ).filter(r, r.container.image != 'host' && variables.images.exists(image, r.container.image.matches(image)))

  # Their probes, except those that only open a connection.
  - name: probes
    expression: |
      variables.replaced.map(r, variables.probeKinds.map(kind, kind + 'Probe' in r.container, {
        'probe': dyn(r.container[kind + 'Probe']), 'path': dyn(r.path + '/' + kind + 'Probe'), 'kind': dyn(kind)
      })).flatten().filter(p, !has(p.probe.tcpSocket))

mutations:
  # Traefik exits if it cannot search its home, and only root can search that of the image `host`.
  - patchType: JSONPatch
    jsonPatch:
      expression: |
        variables.replaced.map(r, (has(r.container.env) ? [] : [JSONPatch{op: 'add', path: r.path + '/env', value: []}]) + [
          JSONPatch{op: 'add', path: r.path + '/env/-', value: {
            'name': dyn('DRYDOCK_POD_UID'), 'valueFrom': dyn({'fieldRef': {'fieldPath': 'metadata.uid'}})
          }},
          JSONPatch{op: 'add', path: r.path + '/env/-', value: {'name': 'HOME', 'value': '/'}}
        ]).flatten()

  - patchType: JSONPatch
    jsonPatch:
      expression: |
        size(variables.replaced) == 0 ? [] :
          (has(object.spec.volumes) ? [] : [JSONPatch{op: 'add', path: '/spec/volumes', value: []}]) +
          variables.hostPaths.transformList(i, paths, JSONPatch{op: 'add', path: '/spec/volumes/-', value: {
            'name': dyn('drydock-stand-ins-' + string(i)), 'hostPath': dyn({'path': paths[1]})
          }})

  - patchType: JSONPatch
    jsonPatch:
      expression: |
        variables.replaced.map(r,
          (has(r.container.volumeMounts) ? [] : [JSONPatch{op: 'add', path: r.path + '/volumeMounts', value: []}]) +
          variables.hostPaths.transformList(i, paths, JSONPatch{op: 'add', path: r.path + '/volumeMounts/-', value: {
            'name': 'drydock-stand-ins-' + string(i), 'mountPath': paths[0]
          }})
        ).flatten()

  # The stand-in serves only plain HTTP, and the image's own programs are missing, so other probes always succeed.
  - patchType: JSONPatch
    jsonPatch:
      expression: |
        variables.probes.map(p, has(p.probe.httpGet) && p.probe.httpGet.?scheme.orValue('') != 'HTTPS'
          ? (has(p.probe.httpGet.httpHeaders) ? [] : [JSONPatch{op: 'add', path: p.path + '/httpGet/httpHeaders', value: []}]) +
            [JSONPatch{op: 'add', path: p.path + '/httpGet/httpHeaders/-', value: {
              'name': variables.probeHeader, 'value': string(p.kind)
            }}]
          : ['grpc', 'httpGet'].map(action, action in p.probe, JSONPatch{op: 'remove', path: p.path + '/' + action}) +
            [JSONPatch{op: 'add', path: p.path + '/exec', value: {'command': ['true']}}]
        ).flatten()

  # This mutation is the last, because the others would no longer select a container with its new image.
  - patchType: JSONPatch
    jsonPatch:
      expression: |
        variables.replaced.map(r, [
          JSONPatch{op: 'add', path: r.path + '/image', value: 'host'},
          JSONPatch{op: 'add', path: r.path + '/workingDir', value: '/'}
        ] + (
          variables.programs.exists(image, r.container.image.matches(image))
            ? variables.programs.transformList(image, program, r.container.image.matches(image),
                JSONPatch{op: 'add', path: r.path + '/command', value: [program]})
            : [
                JSONPatch{op: 'add', path: r.path + '/command', value: variables.standInCommand},
                JSONPatch{op: 'add', path: r.path + '/args', value: [
                  variables.ordersPath + '/$(DRYDOCK_POD_UID)-' + string(r.container.name) + '.json',
                  string(r.container.image)
                ]}
              ]
        )).flatten()
