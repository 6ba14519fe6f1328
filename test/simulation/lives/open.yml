# The open lives: each fault as "RULE: WORDS" (judge/rules.ts), its shortest life, then the other lives of CI that show it.
# CI fails if a listed life no longer shows its fault, or if any life shows a fault that is not listed for it.
# `npm run lives -- --ci --update` rewrites this file.
{}
