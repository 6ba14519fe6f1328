import { haproxyActivate, nginxActivate } from '../../../src/products/balancer/activation.ts'
import { configAuthorScript } from '../../../src/products/balancer/configAuthor.ts'
import * as scripts from '../../../src/products/balancer/scripts.ts'
import { tryCases } from './shellCases.ts'

const programs = {
  load_haproxy: haproxyActivate,
  load_nginx: nginxActivate,
  author: configAuthorScript,
  await_idle: scripts.haproxyWaitIdleScript,
  set_state: scripts.haproxySetStateScript,
  close_old: scripts.closeOldConnectionsScript,
  reach: scripts.reachRegistriesScript,
  replace: scripts.replaceServiceScript,
  systemctl: 'echo $1 >>calls; echo MainPID=none',
  socat: 'exit 99',
  getenforce: '',
  /** Each look at the clock takes five seconds. */
  date: 'echo tick >>clock; wc -c <clock',
}
const GIVEN = `haproxy=/etc/haproxy/haproxy.cfg nginx=/etc/nginx/nginx.conf; mkdir -p /var/lib/haproxy
offer() { put $1 '# Written by runbook'; put $1.runbook '"new"'; }`

tryCases('a load balancer', programs, GIVEN, {
  'gets its former configuration back if only the old process answers': `offer $haproxy; stub socat 'echo Pid: 7'
ends 1 load_haproxy; never new $haproxy; grep -q reload-or-restart calls`,
  'has not loaded a configuration that answers only now and then': `offer $nginx; stub curl 'if rm turn; then echo new; else touch turn; echo old; fi'
ends 1 load_nginx; never new $nginx`,
  'keeps the handwritten configuration through later changes': `offer $nginx; put $nginx.before-runbook mine; stub curl 'echo new'
load_nginx; has $nginx.before-runbook mine; gone $nginx.former`,
  'keeps each edit of its own configuration, and no file as it was written': `offer $nginx; stub curl 'echo new'
change() { put $nginx.runbook "# Written by runbook $1 \\"new\\""; load_nginx; }
change 1; rm $nginx.kept-*; change 2; gone $nginx.kept-*
echo first-edit >>$nginx; load_nginx; change 3; echo second-edit >>$nginx; change 4
grep -q first-edit $nginx.kept-*; grep -q second-edit $nginx.kept-*`,
  'keeps a second foreign configuration beside the first': `offer $nginx; put $nginx other; put $nginx.before-runbook mine; stub curl 'echo new'
load_nginx; has $nginx.before-runbook mine; grep -q other $nginx.kept-*`,
  "tells a package's configuration from an edited one, and from one with other sites": `put $nginx stock
stub dpkg-query "echo ' $nginx $(md5sum <$nginx | cut -c 1-32)'"; ends 0 author $nginx; says package
put /etc/nginx/conf.d/shop.conf shop; ends 0 author $nginx; says foreign; rm /etc/nginx/conf.d/shop.conf
echo more >>$nginx; ends 0 author $nginx; says foreign
offer $nginx; ends 0 author $nginx; says runbook; ends 1 author $haproxy`,
  'waits for the sessions of the drained servers alone': `put stat 'web,a,0,0,2\nweb,b,0,0,9\napi,a,0,0,9'; stub socat 'cat stat'
ends 0 await_idle 0 web/a; says ' 2 sessions'; stub sleep 'sed -i s/2/0/ stat'; ends 0 await_idle 5 web/a; has err ''`,
  'waits for the sessions of all drained servers': `put stat 'web,a,0,0,2\napi,a,0,0,1\nadmin,a,0,0,0'; stub socat 'cat stat'
ends 0 await_idle 0 web/a api/a admin/a; says ' 3 sessions'`,
  'waits for a single session': `stub socat 'echo web,a,0,0,1'; ends 0 await_idle 0 web/a; says ' 1 sessions'`,
  'drains all servers at once': `put $haproxy ''; stub socat 'cat >>asked'; set_state drain web/a api/a
grep -qx 'set server web/a state drain;set server api/a state drain' asked`,
  'has not drained a server if it refuses, or cannot be asked': `put $haproxy ''; ends 99 set_state drain web/a
stub socat 'echo Permission denied'; ends 1 set_state drain web/a`,
  'counts the old connections to each server': `stub ss 'echo head; case $* in *a:1) echo open ;; esac'
ends 1 close_old nginx 0 a:1 b:1; says '1 connections to the old servers are still open'`,
  'has not loaded a configuration if nothing answers': `offer $nginx; stub curl true; ends 1 load_nginx; never new $nginx`,
  'keeps its configuration if a new name does not resolve': `offer $haproxy; put $haproxy.runbook 'server a lost.example.com:443'
stub getent false; ends 1 load_haproxy; says 'does not resolve'; never lost $haproxy; gone calls`,
  'is not idle if it cannot be asked': 'ends 99 await_idle 5 web/a',
  'ends no process unless it knows the new one': `stub ss 'echo head; echo open'; ends 1 close_old haproxy 0 a:1; never ended out`,
  'fails if old connections stay open': `stub ss 'echo head; echo open'; ends 1 close_old nginx 0 a:1; says 'to the old servers are still open'`,
  'has not ended its old connections if they cannot be listed': 'stub ss false; ends 1 close_old nginx 0 a:1',
  'must reach every registry': `stub curl 'case $* in *//bad*) echo 503 ;; *) echo 401 ;; esac'; reach good:1; ends 1 reach bad:1 good:1`,
  'is not replaced if it does not stop': 'stub systemctl false; ends 1 replace haproxy touch new; gone new',
})
