import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { haproxyPaths } from '../../../../src/products/balancer/haproxyConfig.ts'
import { nginxPaths } from '../../../../src/products/balancer/nginxConfig.ts'
import { haproxyActivate, nginxActivate } from '../../../../src/products/balancer/activation.ts'
import { testBench } from '../../procedures/testBench.ts'

const programs = (mode: string) => ({
  getenforce: `echo ${mode}`,
  getsebool: 'grep -qx "$1" $BENCH/on 2>/dev/null && echo "$1 --> on" || echo "$1 --> off"',
  setsebool: 'echo "setsebool $*" >>$BENCH/did; echo "$2" >>$BENCH/on',
  semanage: 'echo "semanage $*" >>$BENCH/did; [ "$2 $7" != "-a 443" ]',
  socat: 'echo "Pid: $$"',
  curl: 'echo runbook 0123',
  systemctl: 'echo "systemctl $*" >>$BENCH/did',
})

/** What the script does beside the paths of this machine, one line each. */
async function activated(mode: string, script: string, path: string, config = ''): Promise<string[]> {
  const one = testBench(programs(mode))
  const here = script.replaceAll(path, join(one.dir, 'config')).replaceAll('/var/lib/haproxy', one.dir)
  writeFileSync(join(one.dir, 'config.runbook'), config)
  for (let time = 1; time <= 2; time++) expect(await one.run(here, [])).toMatchObject({ code: 0, stderr: '' })
  const did = readFileSync(join(one.dir, 'did'), 'utf8').split('\n')
  return did.filter(line => line.startsWith('se'))
}

it('lets HAProxy use its ports where SELinux is enforced, once', async () => {
  expect(await activated('Enforcing', haproxyActivate, haproxyPaths.config)).toEqual([
    'setsebool -P haproxy_connect_any on',
  ])
  expect(await activated('Permissive', haproxyActivate, haproxyPaths.config)).toEqual([])
})

it('labels the ports that NGINX listens on', async () => {
  const config =
    'http {\n  listen 127.0.0.1:8182;\n  return 200 "runbook 0123";\n}\nstream {\n  listen 443;\n  listen [::1]:8443;\n}\n'
  const did = await activated('Enforcing', nginxActivate, nginxPaths.config, config)
  expect(did.slice(0, 5)).toEqual([
    'setsebool -P httpd_can_network_connect on',
    'semanage port -a -t http_port_t -p tcp 443',
    'semanage port -m -t http_port_t -p tcp 443',
    'semanage port -a -t http_port_t -p tcp 8182',
    'semanage port -a -t http_port_t -p tcp 8443',
  ])
})
