# with base
ucp:
  version: 3.2.6
  managers: [m1]
  extraFlags: ['--swarm-grpc-port=2500']  # ! RB0341 nodes join on port 2377
  adminPassword: env:UCP_ADMIN_PASSWORD
