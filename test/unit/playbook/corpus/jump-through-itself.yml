# with base
hosts:
  m1: { address: 198.51.100.11, jump: m1 }  # ! RB0203 form a cycle
  d1: { address: 198.51.100.21 }
