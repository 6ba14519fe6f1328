# The open lives: each fault as "RULE: WORDS" (judge/rules.ts), its shortest life, then the other lives of CI that show it.
# CI fails if a listed life no longer shows its fault, or if any life shows a fault that is not listed for it.
# `npm run lives -- --ci --update` rewrites this file.
'refusal: a permitted edit has to be taken back: status reports RB1442 and RB1445, and repair fails at swarm.join':
  - 'volumes: backup create; set stacks.store.variables.ORDERS_ON "node.role == worker"; lose-all-hosts; stop-engines; power-off m1; follow-advice; power-cut; set stacks.store.variables.UPLOADS_ON "node.role == worker"; set swarm.workers ["w2","w3"]; replace-disk w2; stop-engines; replace-disk w3; next-run fails 24 0; follow-advice'
'exit code: collect is refused with RB1052 on an undamaged cluster':
  - 'registry-ha: successor r2 r6; apply --prune; follow-advice; collect'
'data: status says that all is well, but swarm-ha has lost uploads of which the damage left a copy':
  - 'swarm-ha: backup create; successor m3 m6; follow-advice; successor m6 m6; lose-all-hosts; set swarm.managers ["m3","m4","m5"]'
'only repairs: a repair changes the release of shop_web':
  - 'swarm-ha: set stacks {"shop":{"files":["files/shop/compose.yml"],"variables":{"TAG":"1.28"},"secrets":{"api_token":"env:SHOP_API_TOKEN"},"volumes":{"cache":{"disposable":true}}}}; apply; backup create; set stacks {"shop":{"files":["files/shop/compose.yml"],"variables":{"TAG":"1.27"},"secrets":{"api_token":"env:SHOP_API_TOKEN"},"volumes":{"cache":{"disposable":true}}}}; apply; lose-all-hosts; next-run killed 24 0; follow-advice'
