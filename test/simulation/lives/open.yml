# The open lives: each fault as "RULE: WORDS" (rules.ts), its shortest life, then the other lives of CI that show it.
# CI fails if a listed life no longer shows its fault, or if any life shows a fault that is not listed for it.
# `npm run lives -- --ci --update` rewrites this file.
'useful advice: status advises abandon, which changes nothing and ends with 0':
  - a collection that cannot be planned again can be given up
  - a run that is held back again is given up if no new plan is accepted
