import { spawnSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, it } from 'vitest'
import type { Op } from '../../../../src/plan/step.ts'
import type { FirewallSpec } from '../../../../src/playbook/steps.ts'
import { remainingRulesFact } from '../../../../src/steps/kinds/remainingRules.ts'
import { runWithStubs } from '../stubs.ts'
import { made } from '../toy.ts'

/** ufw as far as rules go: a new rule replaces one that differs only in its action or comment. The lab has the real one. */
const UFW = `rules=$HOME/rules
case $1 in
status) echo "Status: $(cat "$HOME/status")" ;;
show) sed 's/^/ufw /' "$rules" ;;
--force) echo active >"$HOME/status" ;;
delete) shift; grep -vE "^$*( comment .*)?$" "$rules" >"$rules.new"; mv "$rules.new" "$rules" ;;
*) line="$1 $2\${4:+ comment '$4'}"
  if grep -qE "^[a-z]+ $2( |$)" "$rules"; then sed -i -E "s|^[a-z]+ $2( .*)?$|$line|" "$rules"; else echo "$line" >>"$rules"; fi ;;
esac`

const folder = mkdtempSync(join(tmpdir(), 'runbook-ufw-'))
afterAll(() => rmSync(folder, { recursive: true }))

function prepareHost(rules: readonly string[], keys: Partial<FirewallSpec>, status = 'active') {
  const home = mkdtempSync(join(folder, 'host-'))
  writeFileSync(join(home, 'ufw'), `#!/bin/sh\n${UFW}\n`, { mode: 0o755 })
  writeFileSync(join(home, 'ss'), '#!/bin/sh\n', { mode: 0o755 })
  writeFileSync(join(home, 'rules'), rules.map(rule => `${rule}\n`).join(''))
  writeFileSync(join(home, 'status'), status)
  const step = made({ kind: 'firewall', backend: 'ufw', ports: [22], state: 'open', enable: false, ...keys })
  const run = ([op]: readonly Op[] = []): string => {
    const argv = (op && 'exec' in op ? op.exec.argv : []) as readonly string[]
    // The scripts get the test's folder in place of this machine's.
    const args = argv.slice(1).map(word => word.replaceAll(/\/var\/lib\/runbook|\/etc\//g, `${home}/none`))
    const env = { HOME: home, PATH: `${home}:/usr/bin:/bin` }
    const { status: code, stderr } = spawnSync('sh', args, { env, encoding: 'utf8' })
    return code === 0 ? 'done' : stderr
  }
  return {
    apply: () => run(step.run),
    rollBack: () => run(step.undo?.run),
    turnOn: () => writeFileSync(join(home, 'status'), 'active'),
    rules: () => readFileSync(join(home, 'rules'), 'utf8').split('\n').slice(0, -1),
  }
}

it("keeps a rate limit, and a rollback restores another rule's action and comment", () => {
  const before = ['limit 22/tcp', "deny 80/tcp comment 'not yet'"]
  const host = prepareHost(before, { ports: [22, 80, 443] })
  expect([host.apply(), host.rules()]).toEqual(['done', ['limit 22/tcp', 'allow 80/tcp', 'allow 443/tcp']])
  expect([host.rollBack(), host.rules()]).toEqual(['done', before])
})

it.each([
  [[], /only its rule for 22\/tcp lets SSH in/],
  [
    ['allow 2222/tcp', 'allow 22/udp', 'allow WWW', 'allow out 22/tcp', 'deny 22', 'allow 1:99/tcp'],
    /lets SSH in/,
  ],
  [['limit OpenSSH'], /^done$/],
  [['allow 20:25/tcp'], /^done$/],
  [['allow from 192.0.2.0/24'], /^done$/],
  [['allow from 192.0.2.0/24 to any port 22 proto tcp'], /^done$/],
])('closes the port of SSH only if one of %j lets it in', (others, outcome) => {
  const host = prepareHost(['allow 22/tcp', ...others], { state: 'absent' })
  const output = host.apply()
  expect(output).toMatch(outcome)
  expect(host.rules().includes('allow 22/tcp')).toBe(output !== 'done')
})

it('keeps the only rule for SSH in a rollback, if the firewall was turned on since', () => {
  const host = prepareHost([], {}, 'inactive')
  expect(host.apply()).toBe('done')
  host.turnOn()
  expect([host.rollBack(), host.rules()]).toEqual([expect.stringContaining('lets SSH in'), ['allow 22/tcp']])
})

it('does not turn on a firewall in which an earlier rule denies SSH', () => {
  expect(prepareHost(['deny 22'], { enable: true }, 'inactive').apply()).toContain('was not turned on')
  expect(prepareHost(['deny 23'], { enable: true }, 'inactive').apply()).toBe('done')
})

it.each([
  [[], [], ['2377/tcp', '7946/tcp', '7946/udp', 'vrrp']],
  [['allow 2300:2400/tcp', 'allow 7946/tcp'], [], ['7946/udp', 'vrrp']],
  [['allow 7946', 'allow 2377/tcp'], ['2377/tcp'], ['2377/tcp', 'vrrp']],
  [['deny 2377/tcp', 'allow from 10.0.0.0/8'], [], ['2377/tcp']],
])('tells what the rules %j of an inactive ufw will block, without %j', (rules, without, blocked) => {
  const args = { backend: '', from: '', without, needed: ['2377/tcp', '7946/tcp', '7946/udp', 'vrrp'] }
  const ufw = `echo '${rules.map(rule => `ufw ${rule}`).join('\n')}'`
  const probe = { exec: remainingRulesFact.probe(args), timeoutSeconds: 9 }
  const exit = runWithStubs([probe], { ufw, systemctl: 'exit 3' })
  expect(remainingRulesFact.parse(exit, args)).toMatchObject({ backend: 'ufw', active: false, blocked })
})
