# with base
hosts:
  m1: { address: 198.51.100.11, roles: [manager] }  # ! RB0213 ucp.managers
  d1: { address: 198.51.100.21 }
