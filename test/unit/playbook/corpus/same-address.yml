# with base
hosts:
  m1: { address: 198.51.100.21 }  # ! RB0331 'd1'
  d1: { address: 198.51.100.21 }
