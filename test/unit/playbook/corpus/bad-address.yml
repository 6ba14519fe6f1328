# with base
hosts:
  m1: { address: 198.51.100.11 }
  d1: { address: 198.51.100.321 }  # ! RB0335 255
