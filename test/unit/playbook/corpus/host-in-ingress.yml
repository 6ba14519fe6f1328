# with base
hosts:
  m1: { address: 198.51.100.11 }
  d1: { address: 10.0.0.21 }  # ! RB0707 explain RB0707
