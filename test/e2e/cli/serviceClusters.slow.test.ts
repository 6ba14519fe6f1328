import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import type { Connect } from '../../../src/hosts/session.ts'
import { powerOff, stopService } from '../../../src/simulated/faults/damage.ts'
import { getServiceKeys, wipeOrRestoreServiceData } from '../../../src/simulated/state/customServices.ts'
import { getClusterIdKey } from '../../../src/simulated/state/serviceCluster.ts'
import { getOsState } from '../../../src/os/bareHost.ts'
import { exit } from '../../../src/os/exit.ts'
import { parseScriptCall } from '../../../src/os/scriptCall.ts'
import { IDENTITY_SCRIPT_NAME, ID_OF_EMPTY_MEMBER } from '../../../src/products/customServices/identity.ts'
import { operate, operateInstalled } from './operated.ts'

const COLD = 'bootstrap: db-found, position: db-position'
const VOTING = 'members: { list: db-list, add: db-add, remove: db-remove }'
const FIRST_THREE = ['n1', 'n2', 'n3']

function writePlaybook(keys: string, members = FIRST_THREE, hosts = ['n1', 'n2', 'n3', 'n4']): string {
  return `runbook: 1
name: site
hosts: { ${hosts.map(host => `${host}: 198.51.100.${host.slice(1)}`).join(', ')} }
vars: { size: 1 }
backup: { to: { directory: backups }, encrypt: { identity: file:backup.agekey } }
services:
  db: { hosts: [${members.join()}], healthy: db-health, leader: db-leads, identity: db-id, client: { read: db-get, write: db-put },
    data: { dump: db-dump, load: db-load, folder: /var/lib/db, live: true, reset: db-reset }, ${keys} }
steps:
  - name: db
    hosts: [${members.join()}]
    steps:
      - { name: Package, package: db-server }
      - { name: Settings, file: { path: /etc/db.conf, content: "\${{ vars.size }}" } }
      - { name: Restart, service: { name: db, state: restarted }, onChange: Settings }
`
}

const EVENT =
  /^runbook-(?:step-(restart)|service-(hand-over)|service-cluster-(add|remove)|service-data-(dump|reset|load))$/

/** Opens a site, and notes what is done to its members. The client is refused on the hosts for which `refuses` is true. */
async function openSite(keys: string, open = operateInstalled) {
  const events: string[] = []
  const client = { refuses: (_host: string): boolean => false, exitCode: 1 }
  /** What a host answers to `members.list`, in place of the simulated list. */
  const lists = new Map<string, string>()
  /** While `isLost`, `identity` prints nothing on any member. A load ends that. */
  const identity = { isLost: false }
  /** The hosts whose member runs, and fails `healthy`. */
  const sick = new Set<string>()
  const load = { fails: false }
  const watch =
    (connect: Connect): Connect =>
    async host => {
      const session = await connect(host)
      return {
        ...session,
        exec(line, options) {
          const event = EVENT.exec(parseScriptCall(line)?.name ?? '')?.findLast(Boolean)
          if (event !== undefined) events.push(`${event}@${host.name}`)
          if (event === 'load' && load.fails) return Promise.resolve(exit(3))
          if (event === 'load') identity.isLost = false
          if (!line.argv.includes('db-breaks')) return session.exec(line, options)
          // The two streams of a real host arrive in any order.
          options.onLine('out', 'failed 0 service db')
          options.onLine('err', 'runbook: it is cut off')
          return Promise.resolve(exit(0))
        },
        async probe(lines, options) {
          const exits = await session.probe(lines, options)
          const isRefused = (i: number): boolean =>
            lines[i]?.argv[5] === 'client.read' &&
            client.refuses(host.name) &&
            !(lines[i].argv[4]?.includes('db-leads') && host.name !== 'n1')
          return exits.map((one, i) => {
            if (identity.isLost && lines[i]?.argv.includes(IDENTITY_SCRIPT_NAME))
              return exit(0, one.stdout.replace(/.*/, ID_OF_EMPTY_MEMBER))
            if (sick.has(host.name) && lines[i]?.argv[4]?.includes('db-health'))
              return exit(0, '\nrunning 1\n')
            const list = lines[i]?.argv[5] === 'members.list' && lists.get(host.name)
            if (list) return exit(0, `${list}\nrunning 0\n`)
            return isRefused(i) ? exit(0, `\nrunning ${client.exitCode}\n`) : one
          })
        },
      }
    }
  const site = await open('site', writePlaybook(keys), watch)
  onTestFinished(site.close)
  const getHost = (host: string) => site.simulation.hosts[host] ?? expect.unreachable()
  const type = async (words: string, code: number): Promise<string> => {
    const screen = await site.type(`runbook ${words.replace(/ -|$/, ' site.yml$&')}`)
    expect(screen.code, screen.text).toBe(code)
    // The process remembers the `--set` of earlier tests for its advice.
    return screen.text.replaceAll(/ --set size=\d/g, '')
  }
  return {
    ...site,
    events,
    client,
    lists,
    identity,
    sick,
    load,
    getHost,
    type,
    typeLine: site.type,
    edit: (text: string) => writeFileSync(join(site.folder, 'site.yml'), text),
    empty: (host: string) => wipeOrRestoreServiceData(site.simulation, host, '/var/lib/db', 'db', false),
    stop: (...hosts: string[]) => hosts.forEach(host => stopService(site.simulation, host, 'db')),
    getSetting: (host: string) => getHost(host).files['/etc/db.conf']?.content,
  }
}

describe('the client of a service', () => {
  it('stops a setting that the health check passes at one host, however often it is tried', async () => {
    const { type, client, getSetting, events } = await openSite('')
    client.refuses = host => getSetting(host) === '2'
    expect(await type('apply --yes --set size=2', 15)).toContain('a client gets no answer through n2')
    expect(await type('apply --yes --set size=2', 12)).toContain('n2 does not answer clients')
    expect(FIRST_THREE.map(getSetting)).toEqual(['1', '2', '1'])
    await type('apply --yes --set size=1', 0)
    expect(events).toEqual(['restart@n2', 'restart@n2'])
  })

  it('must be served at the end of a run, and status then says what to do', async () => {
    const { type, client } = await openSite('', operate)
    client.refuses = () => true
    expect(await type('apply --yes', 15)).toContain('a client gets no answer through n1')
    await type('backup create --yes', 0)
    expect(await type('status', 18)).toContain('revert it in the playbook')
  })

  it.each([
    ['with a leader', writePlaybook('')],
    ['without one', writePlaybook('').replace('leader: db-leads, identity: db-id, ', '')],
  ])('that is not served is a warning of the plan, and no change: %s', async (_, playbook) => {
    const { type, client, edit } = await openSite('')
    edit(playbook)
    await type('apply --yes', 0)
    expect(await type('plan --detailed-exitcode', 0)).not.toContain('does not answer its clients')
    client.refuses = () => true
    expect(await type('plan --detailed-exitcode', 0)).toMatch(
      /warning: a service does not answer its clients.* db .*next: runbook status/,
    )
    await type('plan --detailed-exitcode --set size=2', 2)
  })

  it('that times out everywhere is not said to get an answer', async () => {
    const { type, client } = await openSite('')
    client.refuses = () => true
    client.exitCode = 124
    expect(await type('status', 18)).toContain('db could not tell')
  })

  it('that is refused by one member keeps the backup from there', async () => {
    const { type, client } = await openSite('')
    client.refuses = host => host === 'n1'
    expect(await type('backup create --yes', 0)).toContain('service db [n2]')
  })

  it('may work on the leader alone', async () => {
    const { type, client } = await openSite('', operate)
    client.refuses = host => host !== 'n1'
    await type('apply --yes', 0)
    await type('apply --yes --set size=2', 0)
  })

  it('may work on one member alone if no leader is declared, but must work there', async () => {
    const { type, typeLine, client, edit } = await openSite('', operate)
    edit(writePlaybook('withinSeconds: 5').replace('leader: db-leads, identity: db-id, ', ''))
    client.refuses = () => true
    expect(await type('apply --yes', 15)).toMatch(/site: failed.*one member of db answers a client/)
    expect((await typeLine('runbook resume')).code).toBe(15)
    client.refuses = host => host !== 'n2'
    expect((await typeLine('runbook resume')).code).toBe(0)
    expect(await type('apply --yes', 0)).toContain('0 changes')
    await type('apply --yes --set size=2', 0)
    expect(await type('status --set size=2', 18)).not.toContain('does not answer clients')
  })
})

describe('members that disagree', () => {
  it('are named in the first line, restart nothing, and give the backup from the noted side', async () => {
    const { type, getHost, events, empty } = await openSite(COLD)
    getHost('n1').state[getClusterIdKey('db')] = 7
    expect(await type('status', 20)).toMatch(
      /^site: DOWN. Nobody can rely on db, which is split into 2 clusters: n1 \| n2, n3.*To keep that cluster, do this on n1: /,
    )
    expect(await type('apply --yes --set size=2', 12)).toContain('RB1428')
    expect(await type('backup create --yes', 0)).toContain('service db [n2]')
    expect(events).not.toContain('restart@n1')
    empty('n1')
    await type('apply --yes', 0)
    await type('status', 0)
  })

  it('only in their lists are split too, and the backup comes from the majority or not at all', async () => {
    const { type, lists } = await openSite(`${COLD}, members: { list: db-list }`)
    lists.set('n1', 'n1').set('n2', 'n2 n3').set('n3', 'n2 n3')
    expect(await type('status', 20)).toMatch(
      /split into 2 clusters: n1 \| n2, n3.*To keep that cluster, do this on n1: /,
    )
    expect(await type('apply --yes', 12)).toContain('RB1428')
    expect(await type('backup create --yes', 0)).toContain('service db [n2]')
    lists.set('n2', 'n2').set('n3', 'n3')
    expect(await type('backup create --yes', 12)).toContain(
      'db cannot be backed up: it is split into 3 clusters',
    )
  })

  it('with the note have lost their data, although all are healthy and agree', async () => {
    const { type, getHost } = await openSite('')
    await type('backup create --yes', 0)
    for (const host of FIRST_THREE) getHost(host).state[getClusterIdKey('db')] = 7
    expect(await type('status', 20)).toMatch(
      /DATA LOST.*runs a different cluster on .* than at the last apply/,
    )
    await type('backup create --yes', 12)
    await type('restore --yes-name site', 0)
    expect(await type('apply --yes', 0)).toContain('0 changes')
  })

  it('with the note, being healthy without an id, get their data back from the advised restore', async () => {
    const { type, identity, events } = await openSite('')
    await type('backup create --yes', 0)
    identity.isLost = true
    expect(await type('status', 18)).toMatch(/DATA LOST.*Restore backup .*next: runbook repair site.yml/)
    expect(await type('apply --yes', 12)).toContain('RB1427')
    await type('backup create --yes', 12)
    expect(await type('restore --yes-name site', 0)).toMatch(/comes back: .*db/)
    expect(events).toContain('load@n1')
    expect(await type('apply --yes', 0)).toContain('0 changes')
  })

  it('are not founded anew without a word, if no backup has their data', async () => {
    const { type, empty } = await openSite(COLD)
    FIRST_THREE.forEach(empty)
    expect(await type('apply --yes', 12)).toContain("db has no member that still has the cluster's data")
  })
})

describe('a cold start', () => {
  it('founds a new cluster before the first restart, and then takes one member at a time', async () => {
    const { type } = await openSite(COLD, operate)
    const text = await type('apply --yes', 0)
    expect(text).toMatch(/Settings \[n1 to n3\].*Start db on all members.*Restart \[n/)
    expect(text).toContain('one at a time, each healthy before the next')
  })

  it('begins with the newest member, and never with an empty one', async () => {
    const { type, stop, empty, getHost, simulation } = await openSite(COLD)
    stop('n2', 'n3')
    empty('n1')
    getHost('n3').state['position'] = 5
    expect(await type('status', 20)).toContain('next: runbook repair site.yml')
    await type('repair --yes', 0)
    expect(simulation.shared['leader of db']).toBe('n3')
  })

  it('waits for every member to answer', async () => {
    const { type, stop, simulation } = await openSite(COLD)
    stop('n1', 'n2')
    powerOff(simulation, 'n3')
    expect(await type('apply --yes --without n3', 12)).toContain('db cannot be started without n3')
    expect(await type('status', 20)).toMatch(/gone for good, edit the hosts of db.* then restores the backup/)
  })

  it('is not made beside a healthy member, which is restarted last', async () => {
    const { type, stop, events } = await openSite(COLD)
    stop('n2', 'n3')
    expect(await type('apply --yes --set size=2', 0)).not.toContain('Start db on all members')
    expect(events).toEqual(['restart@n2', 'restart@n3', 'restart@n1'])
  })

  it('from a single survivor is named before the backup', async () => {
    const { type, stop, empty, edit } = await openSite(COLD)
    await type('backup create --yes', 0)
    stop('n3')
    for (const host of ['n1', 'n2']) empty(host)
    expect(await type('status', 20)).toMatch(
      /data on n3 may be newer.*accept RB1427.*Otherwise `runbook restore.* next: runbook explain RB1427 $/,
    )
    edit(`${writePlaybook(COLD)}accept: [{ code: RB1427, reason: n3 is newer }]\n`)
    await type('apply --yes', 0)
  })
})

describe('members', () => {
  it('that run and are not healthy are left to a person, with their log', async () => {
    const { type, sick } = await openSite(COLD)
    sick.add('n3')
    expect(await type('status', 18)).toContain('Read the log of db on n3 (`journalctl -u db`)')
  })

  it('all keep their settings while a stopped one is repaired', async () => {
    const { type, stop, edit, events, getSetting } = await openSite(COLD)
    edit(writePlaybook(COLD).replace('size: 1', 'size: 2'))
    stop('n3')
    await type('repair --yes', 0)
    expect([events, FIRST_THREE.map(getSetting)]).toEqual([['restart@n3'], ['1', '1', '1']])
  })

  const REPLACED = ['n1', 'n2', 'n4']

  it('join at once, and leave last and only with --prune', async () => {
    const { type, edit, events, simulation } = await openSite(VOTING)
    edit(writePlaybook(VOTING, REPLACED))
    getOsState(simulation, 'n4').archive['db-server'] = { version: '1.0', unit: 'db' }
    expect(await type('apply --yes', 0)).toContain('n3 is a member of db, and the playbook does not list it')
    expect(await type('apply --yes --prune', 0)).toContain('Remove n3 from db')
    expect(events).toEqual(['add@n4', 'restart@n4', 'remove@n1'])
    expect(getOsState(simulation, 'n3').services['db']).toMatchObject({ active: false, enabled: false })
  })

  it('that lead hand over before they leave', async () => {
    const keys = `${VOTING}, handOver: 'db-yield \${{ host.name }}'`
    const { type, edit, events, simulation } = await openSite(keys)
    edit(writePlaybook(keys, ['n2', 'n3']))
    expect(await type('apply --dry-run --prune --commands', 0)).toContain('db-yield n1')
    events.length = 0
    await type('apply --yes --prune', 0)
    expect([events, simulation.shared['leader of db']]).toEqual([['hand-over@n1', 'remove@n2'], 'n2'])
  })

  it('that need no command to leave are stopped by --prune', async () => {
    const keys = 'needs: one, members: { list: db-list }'
    const { type, edit, simulation } = await openSite(keys)
    edit(writePlaybook(keys, ['n1', 'n2']))
    await type('apply --yes --prune', 0)
    expect(getOsState(simulation, 'n3').services['db']).toMatchObject({ active: false, enabled: false })
  })

  it('that are gone leave before one joins, as status advises', async () => {
    const { type, edit, events, simulation } = await openSite(VOTING)
    powerOff(simulation, 'n3')
    edit(writePlaybook(VOTING, REPLACED, REPLACED))
    getOsState(simulation, 'n4').archive['db-server'] = { version: '1.0', unit: 'db' }
    expect(await type('apply --yes', 12)).toContain('RB1430')
    expect(await type('status', 18)).toContain('next: runbook repair site.yml')
    await type('repair --yes --give-up n3', 0)
    expect(events).toEqual(['remove@n1', 'add@n4', 'restart@n4'])
  })

  it('that are stopped leave before their successor joins, although their host answers', async () => {
    const { type, edit, events, simulation, stop } = await openSite(VOTING)
    stop('n3')
    edit(writePlaybook(VOTING, REPLACED))
    getOsState(simulation, 'n4').archive['db-server'] = { version: '1.0', unit: 'db' }
    await type('apply --yes --prune', 0)
    expect(events).toEqual(['remove@n1', 'add@n4', 'restart@n4'])
  })

  it('that have lost their data are removed and added again', async () => {
    const { type, empty, events } = await openSite(VOTING)
    empty('n1')
    await type('apply --yes', 0)
    expect(events).toEqual(['remove@n2', 'add@n1'])
  })

  it('that join by their settings are removed once they have left the playbook, and not when they are empty', async () => {
    const keys = 'members: { list: db-list, remove: db-remove }'
    const { type, edit, empty, events, simulation } = await openSite(keys)
    empty('n1')
    await type('apply --yes', 0)
    expect(events.splice(0)).toEqual(['restart@n1'])
    powerOff(simulation, 'n3')
    edit(writePlaybook(keys, REPLACED, REPLACED))
    getOsState(simulation, 'n4').archive['db-server'] = { version: '1.0', unit: 'db' }
    await type('apply --yes --prune', 0)
    expect(events).toEqual(['remove@n1', 'add@n4', 'restart@n4'])
    expect(await type('status', 18)).toContain('3 of 3 members')
  })
})

describe("a cluster's id", () => {
  const CREATE =
    '  - { name: Stream, after: services, hosts: n1, command: { argv: [db-create], unless: { argv: [db-info] } } }\n'

  it('is noted after the steps that may create it', async () => {
    const { type, edit } = await openSite('', operate)
    edit(writePlaybook('') + CREATE)
    expect(await type('apply --dry-run', 0)).toMatch(/Stream n1 .*Record the cluster id of db/)
  })

  it('that no member has ever printed does not hold back a corrected setting', async () => {
    const { type, identity, events } = await openSite('withinSeconds: 5', operate)
    identity.isLost = true
    expect(await type('apply --yes', 15)).toContain("the 'identity' command fails or prints nothing on n1")
    events.length = 0
    await type('apply --yes --set size=2', 15)
    expect(events).toEqual(['restart@n2', 'restart@n3', 'restart@n1'])
  })
})

describe('data that is loaded into the running service', () => {
  it.each([
    [COLD, 'emptied'],
    [COLD, 'new'],
    ['needs: one', 'emptied'],
    ['needs: one', 'new'],
  ])('comes back with `%s` on %s hosts', async (keys, hosts) => {
    const { type, empty, reinstall, simulation, events } = await openSite(keys)
    const stored = getServiceKeys(simulation, 'db')
    stored.push('old')
    await type('backup create --yes', 0)
    stored.push('new')
    if (hosts === 'new') reinstall(FIRST_THREE)
    else FIRST_THREE.forEach(empty)
    expect(await type('status', hosts === 'new' ? 18 : 20)).toMatch(
      /DATA LOST.*Restore backup .*next: runbook repair site.yml/,
    )
    expect(await type('restore --yes-name site', 0)).toContain('comes back: service db')
    expect(events.filter(event => /^(reset|load)/.test(event))).toEqual(['reset@n1', 'load@n1'])
    expect(stored).toEqual(['old'])
    expect(await type('apply --yes', 0)).toContain('0 changes')
  })

  it('is closed to clients after a failed load, until a restore ends or the loss is accepted', async () => {
    const { type, load, getHost, edit } = await openSite('')
    const listClosed = () => FIRST_THREE.filter(host => getHost(host).files['/run/runbook-closed.db'])
    const failToRestore = async () => {
      load.fails = true
      await type('restore --service db --yes-name site', 15)
      expect(listClosed()).toEqual(FIRST_THREE)
      load.fails = false
    }
    await type('backup create --yes', 0)
    await failToRestore()
    await type('restore --yes-name site', 0)
    expect(listClosed()).toEqual([])
    await failToRestore()
    await type('apply --yes', 12)
    edit(`${writePlaybook('')}accept: [{ code: RB1427, reason: test data }]\n`)
    await type('apply --yes', 0)
    expect(listClosed()).toEqual([])
  })

  it('is lost and restored in the drill that `new` writes', async () => {
    const { typeLine } = await openSite(COLD)
    await typeLine('runbook new drill --playbook site.yml --yes')
    const { code, text } = await typeLine('runbook drill run drill.yml --yes')
    expect(code, text).toBe(0)
    expect(text).toMatch(/RTO read +met +\d[^]*RPO data +met +\d/)
  })

  it('keeps every write in the drill in which members fail', async () => {
    const { typeLine } = await openSite(`${COLD}, ${VOTING}`)
    await typeLine('runbook new drill --playbook site.yml --scenario member-failures --yes')
    const { code, text } = await typeLine('runbook drill run drill.yml --yes')
    expect(code, text).toBe(0)
    expect(text).toMatch(/RPO data +met.*nothing lost of \d+ writes/)
  })

  it('is restored on trial on a follower, if it has the command', async () => {
    const { type, edit, events } = await openSite('')
    await type('backup create --yes', 0)
    expect(await type('backup trial --yes', 12)).toContain(
      "not test-restored: service db; give its 'data' a 'trial'",
    )
    edit(writePlaybook('').replace('live: true', 'live: true, trial: db-alone'))
    expect(await type('backup trial --yes', 10)).toContain("needs 'folder' and 'count'")
    edit(writePlaybook('').replace('live: true', 'live: true, trial: db-alone, count: db-count'))
    events.length = 0
    expect(await type('backup trial --service other --yes', 12)).toContain('no service other to test-restore')
    expect(await type('backup trial --yes', 0)).toMatch(
      /Test-restore .* next to the live data \[n3\].*db: test-restored in \S+, with 1 row/,
    )
    expect(events).toEqual([])
    expect(await type('status', 0)).toContain('test-restored')
    edit(writePlaybook('').replace('live: true', 'live: true, trial: db-breaks, count: db-count'))
    expect(await type('backup trial --yes', 15)).toContain('service db failed: it is cut off')
  })

  it('without a folder has a drill in which one member stops', async () => {
    const { typeLine, edit } = await openSite('')
    edit(writePlaybook('').replace(/, folder: .*db-reset/, ''))
    await typeLine('runbook new drill --playbook site.yml --yes')
    const { code, text } = await typeLine('runbook drill run drill.yml --yes')
    expect(code, text).toBe(0)
    expect(text).toContain('One member of db stops')
  })
})
