import { appendFileSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import type { Connect } from '../../../src/hosts/session.ts'
import { powerOff, stopService } from '../../../src/simulated/faults/damage.ts'
import { getOsState } from '../../../src/os/bareHost.ts'
import { exit } from '../../../src/os/exit.ts'
import { parseScriptCall } from '../../../src/os/scriptCall.ts'
import { operate, operateInstalled } from './operated.ts'

const KV =
  'kv: { healthy: kv-health, leader: kv-leads, handOver: kv-resign, client: kv-get, whenLost: call Ann }'

const writeSteps = (unit: string, more = ''): string => `
  - { name: ${unit} package, package: ${unit}-server }
  - { name: ${unit} settings, file: { path: /etc/${unit}.conf, content: "\${{ vars.size }}" } }
  - { name: ${unit} restart, service: { name: ${unit}, state: restarted }, onChange: ${unit} settings }${more}`

const writePlaybook = ({ services = KV, steps = writeSteps('kv'), count = 3 } = {}): string => `runbook: 1
name: site
hosts: { ${Array.from({ length: count }, (_, i) => `e${i + 1}: 198.51.100.${i + 1}`).join(', ')} }
vars: { size: 1 }
services: { ${services} }
steps: ${steps}
`

/** Opens an installed site, and notes each restart, reboot and change of the leader. `answers` replace those of 'healthy'. */
async function openSite(playbook = writePlaybook(), open = operateInstalled) {
  const events: string[] = []
  const answers = new Map<string, (settings: string | undefined) => string | undefined>()
  const watch =
    (connect: Connect): Connect =>
    async host => {
      const session = await connect(host)
      return {
        ...session,
        async exec(line, options) {
          const { name = '', args = [] } = parseScriptCall(line) ?? {}
          const before = JSON.stringify(site.simulation.shared)
          const result = await session.exec(line, options)
          if (name === 'runbook-step-restart') events.push(`${args[1]}@${host.name}`)
          if (name === 'runbook-step-reboot') events.push(`reboot@${host.name}`)
          if (name.endsWith('hand-over') && before !== JSON.stringify(site.simulation.shared))
            events.push(`hand-over@${host.name}`)
          return result
        },
        async probe(lines, options) {
          const answer = answers.get(host.name)?.(
            site.simulation.hosts[host.name]?.files['/etc/kv.conf']?.content,
          )
          const exits = await session.probe(lines, options)
          return exits.map((one, i) =>
            answer !== undefined && lines[i]?.argv[5] === 'healthy' ? exit(0, answer) : one,
          )
        },
      }
    }
  const site = await open('site', playbook, watch)
  onTestFinished(site.close)
  const change = (flags = '') => site.type(`runbook apply site.yml --yes --set size=2${flags}`)
  const listSettings = () =>
    Object.values(site.simulation.hosts).map(({ files }) => files['/etc/kv.conf']?.content)
  return { ...site, events, answers, change, listSettings }
}

const UNHEALTHY = '\nrunning 1\n'

describe('a declared service', () => {
  it('is installed on all members at once, and is done when they are healthy together', async () => {
    const site = await openSite(writePlaybook(), operate)
    const { code, text } = await site.type('runbook apply site.yml --yes')
    expect(text).toContain('kv: at the end 3 members, tolerates 1 failure')
    expect(text).not.toContain('one at a time')
    expect(code).toBe(0)
    expect((await site.type('runbook status site.yml')).text).toContain(
      'kv answers, led by e1 3 of 3 members, tolerates 1 failure',
    )
    expect((await site.type('runbook graph site.yml')).stdout).toContain('["kv"]')
  })

  it.each([
    ['plain steps', writeSteps('kv')],
    [
      'a group with atOnce',
      `\n  - name: All\n    atOnce: 1\n    steps:${writeSteps('kv').replaceAll('\n', '\n    ')}`,
    ],
  ])('restarts the leader last, after it has handed over: %s', async (_, steps) => {
    const site = await openSite(writePlaybook({ steps }), operate)
    for (const host of ['e1', 'e2', 'e3'])
      Object.assign(getOsState(site.simulation, host).services, { kv: { active: true, enabled: true } })
    const { code, text } = await site.change()
    expect(text).toContain('kv, one at a time, each healthy before the next, the leader e1 last')
    expect(text).toContain('during the run only 2 of 3 members up')
    expect([code, ...site.events]).toEqual([0, 'kv@e2', 'kv@e3', 'hand-over@e1', 'kv@e1'])
  })

  it('keeps each leader the last of its own service where two share their hosts', async () => {
    const steps = writeSteps('kv') + writeSteps('mq')
    const site = await openSite(writePlaybook({ services: `${KV}, mq: { healthy: a, leader: b }`, steps }))
    site.simulation.shared['leader of kv'] = 'e2'
    expect((await site.change()).code).toBe(0)
    expect(site.events).toEqual(['kv@e1', 'kv@e3', 'mq@e3', 'hand-over@e2', 'kv@e2', 'mq@e2', 'mq@e1'])
  })

  it('reboots one host after another', async () => {
    const site = await openSite(
      writePlaybook({ steps: writeSteps('kv', '\n  - { name: Reboot, reboot: {} }') }),
    )
    for (const { files } of Object.values(site.simulation.hosts))
      files['/run/reboot-required'] = { content: '', mode: '0644' }
    expect((await site.type('runbook apply site.yml --yes')).code).toBe(0)
    expect(site.events).toEqual(['reboot@e2', 'reboot@e3', 'hand-over@e1', 'reboot@e1'])
  })

  it.each([3, 5])(
    'lets a bad setting reach one of %i hosts, however often it is tried, and repairs that host first',
    async count => {
      const site = await openSite(writePlaybook({ count }))
      for (const host of Object.keys(site.topology.hosts))
        site.answers.set(host, settings => (settings === '2' ? UNHEALTHY : undefined))
      expect(await site.change()).toMatchObject({
        code: 15,
        text: expect.stringContaining(
          "the member on e2 runs, but is not healthy: 'healthy' ends with 1",
        ) as string,
      })
      expect(await site.type('runbook resume --yes')).toMatchObject({
        code: 15,
        text: expect.stringContaining('failed: kv restart on e2') as string,
      })
      expect(await site.change()).toMatchObject({
        code: 12,
        text: expect.stringContaining('RB1423') as string,
      })
      expect(site.events).toEqual(['kv@e2'])
      expect(site.listSettings().filter(size => size === '2')).toHaveLength(1)
      expect((await site.type('runbook apply site.yml --yes --set size=3')).code).toBe(0)
      expect(site.events.slice(1, 3)).toEqual(['kv@e2', 'kv@e3'])
    },
  )

  it('refuses a change that would cost the quorum beside a host that is down, and makes it with members to spare', async () => {
    const [three, five] = [await openSite(), await openSite(writePlaybook({ count: 5 }))]
    for (const { simulation } of [three, five]) powerOff(simulation, 'e3')
    expect(await three.change(' --without e3')).toMatchObject({
      code: 12,
      text: expect.stringContaining('would leave kv without a quorum: only 1 of 3') as string,
    })
    expect(three.listSettings()).toEqual(['1', '1', '1'])
    expect((await five.change(' --without e3')).code).toBe(0)
    expect(five.listSettings()).toEqual(['2', '2', '1', '2', '2'])
  })

  it.each(['stopped', 'replaced'])(
    'brings a member that was %s back before it takes another down',
    async damage => {
      const site = await openSite()
      if (damage === 'stopped') stopService(site.simulation, 'e3', 'kv')
      else site.reinstall(['e3'])
      expect((await site.change()).code).toBe(0)
      expect(site.events).toEqual(['kv@e3', 'kv@e2', 'hand-over@e1', 'kv@e1'])
    },
  )

  it('counts an empty host as a member that is down', async () => {
    const site = await openSite()
    site.reinstall(['e3'])
    expect((await site.change(' --only e1')).text).toContain('would leave kv without a quorum: only 1 of 3')
  })

  it.each([
    ['one', 0],
    ['2', 12],
  ])('with `needs: %s` and one of three down, a change ends with %i', async (needs, code) => {
    const site = await openSite(writePlaybook({ services: `kv: { healthy: a, needs: ${needs} }` }))
    powerOff(site.simulation, 'e3')
    expect((await site.change(' --without e3')).code).toBe(code)
  })

  it('does not wait for a member that the playbook stops', async () => {
    const site = await openSite()
    const path = join(site.folder, 'site.yml')
    writeFileSync(
      path,
      readFileSync(path, 'utf8').replace('name: kv restart,', 'name: kv restart, hosts: [e1, e2],'),
    )
    appendFileSync(path, '  - { name: Rest, hosts: e3, service: { name: kv, state: stopped } }\n')
    expect((await site.type('runbook apply site.yml --yes')).code).toBe(0)
  })

  it("names the user's procedure when the quorum is lost, and no command of its own", async () => {
    const site = await openSite()
    for (const host of ['e2', 'e3']) powerOff(site.simulation, host)
    const { code, text, next } = await site.type('runbook status site.yml')
    expect(text).toContain('site: DOWN. Nobody can use kv.')
    expect(text).toContain('kv has lost its quorum')
    expect(text).toContain('Only if e2, e3 are gone for good, follow your procedure for kv: call Ann')
    expect([code, next]).toEqual([20, [expect.stringMatching(/^runbook status .*--watch$/)]])
  })

  it('keeps the lines of that procedure, and lets none pass for a command of its own', async () => {
    const site = await openSite(
      writePlaybook({ services: 'kv: { healthy: a, whenLost: "1. Stop.\\nnext: start\\n" }' }),
    )
    for (const host of ['e2', 'e3']) powerOff(site.simulation, host)
    const { stdout } = await site.type('runbook status site.yml')
    expect(stdout).toContain('for kv:\n  1. Stop.\n  next: start\n')
    expect(stdout).not.toContain('\\n')
  })

  it('starts a unit that a step has written without waiting', async () => {
    const steps = `
  - { name: Unit, file: { path: /etc/systemd/system/kv.service, content: "[Service]\\nExecStart=/bin/kv\\n[Install]\\nWantedBy=multi-user.target\\n" } }
  - { name: Start, service: kv }`
    const site = await openSite(writePlaybook({ steps }), operate)
    const before = site.simulation.clockMs
    expect((await site.type('runbook apply site.yml --yes')).code).toBe(0)
    expect(site.simulation.clockMs - before).toBeLessThan(60_000)
  })

  it('cannot tell with a misspelt health command, says why, and takes no member down', async () => {
    const site = await openSite()
    for (const host of ['e1', 'e2', 'e3'])
      site.answers.set(host, () => 'sh: 1: kv-helth: not found\n\nrunning 127\n')
    const why = "its health is unknown: 'healthy' calls kv-helth, which was not found"
    expect((await site.type('runbook status site.yml')).text).toMatch(new RegExp(`CANNOT TELL.*${why}`))
    expect(await site.change()).toMatchObject({ code: 12, text: expect.stringContaining(why) as string })
    expect(await site.type('runbook apply site.yml --yes --set size=1')).toMatchObject({
      code: 15,
      text: expect.stringContaining(why) as string,
    })
    expect(site.events).toEqual([])
  })

  it('asks only the health, the leader and the client in a dry run, and lists them', async () => {
    const asked = new Set<unknown>()
    const site = await operateInstalled('site', writePlaybook(), connect => async host => {
      const session = await connect(host)
      const probe: typeof session.probe = (lines, options) => {
        for (const word of lines.flatMap(({ argv }) => argv)) if (/^kv-(?!server)/.test(word)) asked.add(word)
        return session.probe(lines, options)
      }
      return { ...session, probe }
    })
    onTestFinished(site.close)
    const { code, text } = await site.type('runbook apply site.yml --dry-run --set size=2')
    expect([code, ...[...asked].sort()]).toEqual([0, 'kv-get', 'kv-health', 'kv-leads'])
    expect(text).toMatch(/hands over with:? sh -c kv-resign.*\$ sh -c kv-health.*\$ sh -c kv-leads/)
  })
})

describe('the declaration', () => {
  it.each([
    ['kv: { healthy: a, needs: 4 }', 'RB1420]: kv needs 4 members, but has 3'],
    [
      'kv: { healthy: a, handOver: b }',
      "RB1420]: runbook cannot tell which member of kv is the leader, on which 'handOver' must run",
    ],
    ['kv: { healthy: a, hosts: [e1, e2] }', 'RB1421]: kv needs all its 2 members'],
    ['kv: { healthy: a, hosts: [e1, e9] }', "no host or role named 'e9'"],
    ['kv: { healthy: a, needs: most }', 'services.kv.needs'],
    ['kv: { healthy: "a ${{ vars.sise }}" }', 'sise'],
    ['kv: { healthy: "a ${{ secret(\'env:A\') }}" }', 'secret'],
    ['kv: { healthy: "a ${{ machine.family }}" }', "cannot depend on 'machine' or 'facts'"],
  ])('%s is reported', async (services, message) => {
    const site = await openSite(writePlaybook(), operate)
    writeFileSync(join(site.folder, 'site.yml'), writePlaybook({ services }))
    expect((await site.type('runbook validate site.yml')).text).toContain(message)
  })

  it('comes along with shared steps, for the hosts that use them', async () => {
    const uses = (hosts: string, more = '') =>
      `\n  - { name: On ${hosts.slice(0, 2)}, uses: kv.steps.yml, hosts: [${hosts}], with: { port: 7 }${more} }`
    const site = await openSite(writePlaybook({ count: 4 }), operate)
    writeFileSync(
      join(site.folder, 'kv.steps.yml'),
      `vars: { port: , size: 1 }\nservices: { kv: { healthy: "ask \${{ vars.port }}" } }\nsteps: ${writeSteps('kv')}`,
    )
    const plan = async (steps: string): Promise<string> => {
      writeFileSync(join(site.folder, 'site.yml'), writePlaybook({ services: '', steps, count: 4 }))
      return (await site.type('runbook plan site.yml --offline')).text
    }
    const text = await plan(uses('e1, e2, e3') + uses('e4'))
    expect(text).toContain('kv: at the end 3 members, tolerates 1 failure kv-e4: at the end 1 member')
    expect(text).toContain("$ sh -c 'ask 7'")
    expect(await plan(uses('e1', ', when: machine.cpus > 1'))).toContain('RB1424')
    const withData = 'services: { kv: { healthy: ask, data: { copy: /var/lib/kv } } }'
    writeFileSync(
      join(site.folder, 'kv.steps.yml'),
      `vars: { port: , size: 1 }\n${withData}\nsteps: ${writeSteps('kv')}`,
    )
    const backup = '\nbackup: { to: { directory: backups } }'
    expect(await plan(uses('e1', ', when: machine.cpus > 1') + backup)).toContain(
      'the data of service kv is not backed up',
    )
  })

  it('is enough for the simulator where no step installs the service', async () => {
    const site = await openSite(writePlaybook({ steps: '[]' }), operate)
    expect(await site.type('runbook status site.yml')).toMatchObject({
      code: 0,
      text: expect.stringContaining('3 of 3 members') as string,
    })
  })
})
