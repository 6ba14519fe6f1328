# with base
hosts:
  m1: { address: 198.51.100.11 }
  d1: { address: 198.51.100.21 }
  x9: { address: 198.51.100.99 }  # ! RB0211 delete it
