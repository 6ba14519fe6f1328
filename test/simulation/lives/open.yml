# The open lives: each fault as "RULE: WORDS" (judge/rules.ts), its shortest life, then the other lives of CI that show it.
# CI fails if a listed life no longer shows its fault, or if any life shows a fault that is not listed for it.
# `npm run lives -- --ci --update` rewrites this file.
'served: the plan did not say that stack.deploy interrupts the rows of a volume':
  - the loss of a volume is noticed although its stack was removed by hand
'served: the plan did not say that volume.restore interrupts the file server':
  - the loss of a volume is noticed although its stack was removed by hand
