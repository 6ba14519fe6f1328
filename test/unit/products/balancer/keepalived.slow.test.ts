import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { holdsAddressFact } from '../../../../src/products/balancer/addressFacts.ts'
import {
  renderKeepalivedConfig,
  keepalivedPaths,
} from '../../../../src/products/balancer/keepalivedConfig.ts'
import { renderKeepalivedCheckScript } from '../../../../src/products/balancer/keepalivedChecks.ts'
import { mapBalancersToNetworkAddresses } from '../../../../src/products/balancer/addressSteps.ts'
import { haproxyPaths } from '../../../../src/products/balancer/haproxyConfig.ts'
import { renderBalancerConfig } from '../../../../src/products/balancer/renderConfig.ts'
import {
  activateKeepalivedScript,
  testKeepalivedScript,
} from '../../../../src/products/balancer/addressScripts.ts'
import type { Fact } from '../../../../src/plan/fact.ts'
import type { Json } from '../../../../src/plan/step.ts'
import { loadPlaybook } from '../../../../src/playbook/read.ts'
import { buildVirtualIpSpec } from '../../../../src/playbook/virtualAddress.ts'
import { whyMissing } from '../../../support/programs.ts'

/**
 * The real keepalived and HAProxy with the files that we write: two balancers and a client, each with network, mounts and processes of its own, which
 * end with it. Nothing of this machine's network is touched.
 */
const needed = [
  '/usr/sbin/keepalived',
  '/usr/sbin/haproxy',
  '/usr/bin/socat',
  '/usr/sbin/ip',
  '/usr/bin/unshare',
]
const why = process.getuid?.() === 0 ? (whyMissing(...needed) ?? mayNot()) : 'not root'
if (why !== undefined) process.stderr.write(`skipped, keepalived in network namespaces: ${why}\n`)

/** Containers may be root and have no right to a network of their own. */
function mayNot(): string | undefined {
  const { status, stderr } = spawnSync('unshare', ['--net', '--mount', 'true'], { encoding: 'utf8' })
  return status === 0 ? undefined : stderr.trim()
}

const IP = '192.0.2.10'
const LONGEST_SECONDS = 120

/** A machine of its own, gone with all its processes when this one ends, or after two minutes. */
class Machine {
  private readonly keeper: ChildProcess
  private pid = ''

  constructor() {
    // systemctl does what the units would.
    const systemctl = `#!/bin/sh
pid=$(cat /run/keepalived.pid 2>/dev/null)
case "$1 $2" in
  'is-active --quiet') [ -n "$pid" ] && kill -0 "$pid" 2>/dev/null ;;
  'reload keepalived') kill -HUP "$pid" ;;
  'start keepalived') setsid keepalived --dont-fork --log-console >/run/keepalived.log 2>&1 </dev/null & ;;
esac`
    const begin = `set -e
for folder in /run /etc/keepalived /etc/haproxy /var/lib/haproxy /usr/libexec /usr/local/bin; do mount -t tmpfs none $folder; done
mkdir -p /usr/libexec/keepalived
cat >/usr/local/bin/systemctl <<'EOF'\n${systemctl}\nEOF
chmod 755 /usr/local/bin/systemctl
ip link set lo up
echo ready
exec sleep ${LONGEST_SECONDS}`
    const alone = ['--net', '--mount', '--pid', '--fork', '--kill-child', '--mount-proc']
    this.keeper = spawn('unshare', [...alone, 'sh', '-c', begin], { stdio: ['ignore', 'pipe', 'inherit'] })
  }

  async ready(): Promise<void> {
    await new Promise<void>((resolve, reject) => {
      this.keeper.stdout?.once('data', () => {
        resolve()
      })
      this.keeper.once('exit', code => {
        reject(new Error(`it ended with ${String(code)}`))
      })
    })
    this.pid = spawnSync('pgrep', ['-P', String(this.keeper.pid)], { encoding: 'utf8' }).stdout.trim()
  }

  /** A cable from the port of this name here to eth0 there. */
  cable(port: string, to: Machine): void {
    const words = ['link', 'add', 'name', port, 'type', 'veth', 'peer', 'name', 'eth0', 'netns', to.pid]
    const { status, stderr } = spawnSync('nsenter', ['-t', this.pid, '-n', 'ip', ...words], {
      encoding: 'utf8',
    })
    if (status !== 0) throw new Error(stderr)
  }

  run(argv: readonly string[], input = '') {
    const env = { PATH: '/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin', LC_ALL: 'C' }
    const { status, stdout, stderr } = spawnSync('nsenter', ['-t', this.pid, '-n', '-m', '-p', ...argv], {
      input,
      encoding: 'utf8',
      env,
      timeout: 20_000,
    })
    return { code: status ?? 137, stdout, stderr }
  }

  must(argv: readonly string[], input?: string): string {
    const { code, stdout, stderr } = this.run(argv, input)
    if (code !== 0) throw new Error(`${argv.join(' ')}: exit ${String(code)}: ${stderr}${stdout}`)
    return stdout
  }

  /** Replaces the file by a rename, as a write op does. A script cannot be written while keepalived starts it. */
  put(path: string, text: string, mode = '644'): void {
    this.must(['sh', '-c', 'cat >"$0.new" && chmod "$1" "$0.new" && mv "$0.new" "$0"', path, mode], text)
  }

  ask<Answer extends Json>(fact: Fact<Answer>, args: Json): Answer | null | undefined {
    const { argv } = fact.probe(args)
    return fact.parse(this.run(argv.map(String)), args)
  }

  get holds(): boolean {
    return this.ask(holdsAddressFact, { ip: IP })?.holds === true
  }

  /** As a machine that loses its power: nobody says goodbye. */
  die(): void {
    this.keeper.kill('SIGKILL')
  }
}

const pause = (ms: number): Promise<void> => new Promise(resolve => setTimeout(resolve, ms))
async function until(what: string, isSo: () => boolean, seconds = 10): Promise<void> {
  const end = performance.now() + seconds * 1000
  while (!isSo()) {
    if (performance.now() > end) throw new Error(`not within ${String(seconds)} s: ${what}`)
    await pause(100)
  }
}

describe.skipIf(why !== undefined)('the real keepalived with our files', () => {
  const [lb1, lb2, client] = [new Machine(), new Machine(), new Machine()]
  const { topology } = loadPlaybook(new URL('../../../../playbooks/dtr-ha.yml', import.meta.url).pathname)
  if (topology?.loadBalancer?.kind !== 'haproxy') throw new Error('the example has no HAProxy')
  const hosts = { lb1: { address: '192.0.2.11' }, lb2: { address: '192.0.2.12' } }
  const address = buildVirtualIpSpec(IP, ['lb1', 'lb2'], hosts)
  const spec = { ...topology.loadBalancer, address }
  const machines = { lb1, lb2 }

  /** What the step does, with the same scripts. */
  function share(name: 'lb1' | 'lb2') {
    const on = machines[name]
    on.put(keepalivedPaths.check, renderKeepalivedCheckScript('haproxy'), '755')
    on.put(
      keepalivedPaths.candidate,
      renderKeepalivedConfig('x', address, name, mapBalancersToNetworkAddresses(address, new Map()), [
        'ucp',
        'dtr',
      ]),
    )
    // As on a real host it has a parent, which it takes for lost where it does not know it.
    const tested = on.run([
      'sh',
      '-c',
      'sh -c "$@"; exit $?',
      'x',
      testKeepalivedScript,
      'x',
      keepalivedPaths.candidate,
    ])
    expect(tested).toEqual({ code: 0, stdout: '', stderr: '' })
    // Here everybody speaks once a second.
    const script = activateKeepalivedScript.replace('hear "$dev" 3', 'hear "$dev" 1.5')
    return on.run(['sh', '-c', script, 'x', IP, IP, String(address.routerId), 'eth0'])
  }

  const serve = (on: Machine): void => {
    on.must(['sh', '-c', 'setsid haproxy -f "$0" -D -p /run/haproxy.pid', haproxyPaths.config])
  }

  beforeAll(async () => {
    await Promise.all([lb1, lb2, client].map(one => one.ready()))
    client.must(['ip', 'link', 'add', 'name', 'br0', 'type', 'bridge'])
    client.must(['ip', 'link', 'set', 'br0', 'up'])
    client.must(['ip', 'address', 'add', '192.0.2.1/24', 'dev', 'br0'])
    for (const [name, on] of Object.entries(machines)) {
      client.cable(name, on)
      client.must(['ip', 'link', 'set', name, 'master', 'br0', 'up'])
      on.must(['ip', 'link', 'set', 'eth0', 'up'])
      on.must(['ip', 'address', 'add', `${hosts[name as 'lb1'].address}/24`, 'dev', 'eth0'])
      on.put(haproxyPaths.state, '1\n')
      on.put(haproxyPaths.config, renderBalancerConfig(topology, spec).text)
      serve(on)
    }
  })
  afterAll(() => {
    for (const one of [lb1, lb2, client]) one.die()
  })

  it('refuses an address that another machine has, and takes it as soon as that machine has let it go', () => {
    client.must(['ip', 'address', 'add', `${IP}/24`, 'dev', 'br0'])
    const refused = share('lb1')
    expect(refused.code).toBe(4)
    expect(refused.stderr).toContain(`another machine has ${IP}`)
    client.must(['ip', 'address', 'delete', `${IP}/24`, 'dev', 'br0'])
    expect(share('lb1')).toMatchObject({ code: 0, stderr: '' })
  })

  it('gives the address to one, and moves it when its balancer or its host dies, or only the other reaches a member', async () => {
    expect(share('lb1')).toMatchObject({ code: 0 })
    await until('lb1 has the address', () => lb1.holds)
    expect(share('lb2')).toMatchObject({ code: 0 })
    expect([lb1.holds, lb2.holds]).toEqual([true, false])

    // A client that asks ten times a second.
    const asks = `while :; do
  if socat -u /dev/null TCP:${IP}:443,connect-timeout=0.2 2>/dev/null; then echo ok; else echo lost; fi
  sleep 0.1
done`
    client.must(['sh', '-c', 'setsid sh -c "$0" >/run/asked 2>&1 </dev/null &', asks])
    const lost = (): string => {
      const answers = client.must(['cat', '/run/asked']).split('\n').slice(0, -1)
      client.must(['sh', '-c', ': >/run/asked'])
      return `${String(answers.filter(one => one === 'lost').length)} of ${String(answers.length)} requests lost`
    }
    await pause(500)
    const output: string[] = [`nothing happens: ${lost()}`]

    lb1.must(['sh', '-c', 'kill -9 $(cat /run/haproxy.pid)'])
    await until('lb2 has the address', () => lb2.holds && !lb1.holds)
    await pause(500)
    output.push(`the balancer dies: ${lost()}`)

    serve(lb1)
    await pause(3000)
    expect([lb1.holds, lb2.holds]).toEqual([false, true])
    output.push(`it is back, and the address stays: ${lost()}`)

    // So far neither has reached a member.
    const memberIsUp = 'disable health dtr_https/d1;set server dtr_https/d1 health up\n'
    lb1.must(['socat', '-', `UNIX-CONNECT:${haproxyPaths.socket}`], memberIsUp)
    await until('lb1 has the address again', () => lb1.holds && !lb2.holds, 25)
    output.push(`only the other reaches a member: ${lost()}`)

    lb1.die()
    await until('lb2 has the address again', () => lb2.holds)
    await pause(500)
    output.push(`the host dies: ${lost()}`)
    process.stdout.write(`${output.join('\n')}\n`)
    expect(output[0]).toMatch(/^nothing happens: 0 of [1-9]/)
    expect(output[2]).toMatch(/: 0 of [1-9]/)
  })
})
