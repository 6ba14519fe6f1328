# with base
hosts:
  m1: { address: 198.51.100.11 }
  d1: { address: d1.example.com }  # ! RB0334 IP address
