# with base
hosts:
  m1: { address: 198.51.100.11, jump: d1 }  # ! RB0203 m1 → d1 → m1
  d1: { address: 198.51.100.21, jump: m1 }  # ! RB0203 d1 → m1 → d1
