name: permissions
about: An administrator grants and revokes permissions while users write.
cluster: {store: 1, request-timeout: 5s}
workload: {auth: {users: 3}}
expect: {always: [auth-rules]}
duration: 10s
