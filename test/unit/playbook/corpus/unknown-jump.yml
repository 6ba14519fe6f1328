# with base
hosts:
  m1: { address: 198.51.100.11, jump: dd1 }  # ! RB0202 'd1'
  d1: { address: 198.51.100.21 }
