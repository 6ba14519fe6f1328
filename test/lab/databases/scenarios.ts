/** The life of a replicated database, one scenario after another. Each ends with `expectWhole`. */
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import type { LabHost } from '../harness.ts'
import { followAdvice, typeCommand, type Typed } from '../operator.ts'
import { type DatabaseSite, listMembers, replaceAllMachines } from './site.ts'

type Scenario = (at: DatabaseSite) => Promise<void>

async function expectExit({ site }: DatabaseSite, verb: string, code: number, flags = ''): Promise<string> {
  const command = `runbook ${verb} ${site.file} ${flags}`.trim()
  const first = await typeCommand(site, command)
  // A member may come up, or the leader change, after the plan. The refusal asks for the same command again.
  const typed = first.code === 13 ? await typeCommand(site, command) : first
  assert.equal(typed.code, code, typed.printed)
  return typed.printed.replaceAll(/\s+/g, ' ')
}

const onMembers = ({ site }: DatabaseSite, line: string): Promise<string[]> =>
  Promise.all(listMembers(site).map(host => host.must(line)))

const askMembers = ({ site, client }: DatabaseSite, query: string): Promise<string[]> =>
  Promise.all(listMembers(site).map(({ address }) => client.ask(address, query)))

/** Follows the advice of `status` to its end. Then there is one cluster, it takes writes, and each member has every acknowledged row. */
export async function expectWhole(at: DatabaseSite): Promise<void> {
  const { site, client, database } = at
  await followAdvice(site)
  const before = await client.listAcknowledged()
  await sleep(10_000)
  assert.equal(new Set(await askMembers(at, database.identityQuery)).size, 1)
  for (const { address } of listMembers(site)) assert.deepEqual(await client.listMissing(address, before), [])
  const { length } = await client.listAcknowledged()
  assert.ok(length > before.length, 'no write is acknowledged')
  console.info(`so far ${length} writes were acknowledged, and ${await client.countFailed()} failed`)
}

function changeSetting({ site, database }: DatabaseSite, value: number): void {
  site.set(`vars.settings.${database.setting.name}`, value)
}

async function expectSetting(at: DatabaseSite, value: number): Promise<void> {
  assert.deepEqual(new Set(await askMembers(at, at.database.setting.query)), new Set([String(value)]))
}

const empty = (host: LabHost, units: readonly string[], folders: readonly string[]): Promise<string> =>
  host.must(`systemctl stop ${units.join(' ')} && find ${folders.join(' ')} -mindepth 1 -delete`)

/** Makes a backup, and returns the number of rows that it must have. */
async function backUp(at: DatabaseSite, flags = ''): Promise<number> {
  const { length } = await at.client.listAcknowledged()
  await expectExit(at, 'backup create', 0, flags)
  return length
}

/** Makes a backup whose dump has passed through a filter. */
async function backUpThrough(at: DatabaseSite, filter: string, flags = ''): Promise<void> {
  const { dumper } = at.database
  const path = `/usr/local/bin/${dumper}`
  const script = `/usr/bin/${dumper} "$@" >/root/all && ${filter} /root/all`
  await onMembers(at, `printf '%s\\n' '#!/bin/sh' '${script}' >${path} && chmod +x ${path}`)
  await backUp(at, flags)
  await onMembers(at, `rm ${path}`)
}

/** Expects each command to know that n1 is a cluster of its own. Then empties n1, as `status` advises. */
async function expectSplitOffN1(at: DatabaseSite): Promise<void> {
  const { name, units, folders } = at.database
  const status = await expectExit(at, 'status', 20)
  assert.match(status, /^\S+ DOWN\. Nobody can rely on \w+, which is split into 2 clusters: n1 \| n2, n[34]/)
  assert.ok(
    status.includes(`on n1 save what you need, run \`systemctl stop ${units[0]}\` and empty ${folders[0]}`),
    status,
  )
  assert.match(await expectExit(at, 'apply', 12), /RB1428/)
  assert.match(await expectExit(at, 'backup create', 0), new RegExp(`service ${name} \\[n[234]\\]`))
  await empty(at.site.lab.host('n1'), units.slice(0, 1), folders.slice(0, 1))
}

/** Writes on a member other than n1. With Patroni only their leader accepts that, and it may have to be elected first. */
async function writeOnMajority({ site, client }: DatabaseSite, statement: string): Promise<void> {
  for (let round = 0; round < 30; round++) {
    for (const { address } of listMembers(site).filter(({ name }) => name !== 'n1')) {
      const isWritten = await client.ask(address, statement).then(
        () => true,
        () => false,
      )
      if (isWritten) return
    }
    await sleep(2000)
  }
  assert.fail('no member of the majority accepts a write')
}

export const scenarios: { readonly [title: string]: Scenario } = {
  async installation(at) {
    await expectExit(at, 'apply', 0)
    assert.match(await expectExit(at, 'apply', 0), /0 changes/)
    const machines = at.site.lab.hosts.filter(({ name }) => name !== 'app')
    await at.client.start(machines.map(({ address }) => address))
  },

  async 'a restore that fails keeps the clients out, and one that succeeds lets them in'(at) {
    const { client, database } = at
    const restore = (backup: string, code: number) =>
      expectExit(at, 'restore', code, `--service ${database.name} --backup ${backup}`)
    const backedUp = await backUp(at, '--backup whole')
    await backUpThrough(at, 'head -n -40', '--backup cut')
    assert.match(await restore('cut', 15), /the 'load' command of \w+ failed/)
    for (const { address } of listMembers(at.site))
      await assert.rejects(client.ask(address, 'select 1'), /Can't connect|timeout expired/)
    await client.pauseDuring(async () => {
      await restore('whole', 0)
      await client.forgetAfter(backedUp)
    })
  },

  async 'a bad setting that the health check passes reaches one host, also when it is tried again'(at) {
    const [name, value] = at.database.badSetting
    at.site.set(`vars.settings.${name}`, value)
    assert.match(await expectExit(at, 'apply', 15), /a client gets no answer through/)
    assert.match(await expectExit(at, 'apply', 12), /RB1423/)
    const counts = await onMembers(at, `grep -c ${name} ${at.database.settingsFile}; true`)
    assert.deepEqual(counts.sort(), ['0', '0', '1'])
    at.site.remove(`vars.settings.${name}`)
  },

  async 'a reboot of all'(at) {
    await onMembers(at, 'touch /run/reboot-required')
    await expectExit(at, 'apply', 0)
    await onMembers(at, 'test ! -e /run/reboot-required')
  },

  async 'a change with one member stopped, and one with a host off'(at) {
    const n3 = at.site.lab.host('n3')
    await n3.must(`systemctl stop ${at.database.units[0]}`)
    changeSetting(at, 220)
    await expectExit(at, 'apply', 0)
    await expectSetting(at, 220)
    await n3.kill()
    await sleep(45_000)
    changeSetting(at, 230)
    await expectExit(at, 'apply', 11)
    // Patroni needs one member, so the other two may take turns.
    await expectExit(at, 'apply', at.database.name === 'patroni' ? 0 : 12, '--without n3')
    await n3.start()
    await followAdvice(at.site)
    await expectSetting(at, 230)
  },

  async 'a member with an emptied disk'({ site, database }) {
    await empty(site.lab.host('n1'), database.units, database.folders)
    await sleep(15_000)
  },

  async 'a member replaced by a new host'(at) {
    await at.site.lab.host('n3').kill()
    at.site.remove('hosts.n3')
    at.site.addHost('n4', { roles: at.database.roles })
    await sleep(45_000)
    if (!at.database.units.includes('etcd')) return
    // `repair` names this flag when it is refused for lack of consent. It must remove the dead member itself.
    const givesUpN3 = ({ command, code }: Typed): boolean => command.includes('--give-up n3') && code === 0
    assert.ok((await followAdvice(at.site, givesUpN3)).some(givesUpN3), 'no advice leads to giving up n3')
    const names = await at.site.lab
      .host('n4')
      .must("etcdctl member list | cut -d , -f 3 | sort | tr -d '\\n'")
    assert.equal(names, 'n1 n2 n4')
  },

  async 'a power cut of all, while the first member is behind'({ site, database }) {
    await site.lab.host('n1').must(`systemctl stop ${database.units[0]}`)
    await sleep(20_000)
    await Promise.all(listMembers(site).map(host => host.kill()))
    await Promise.all(listMembers(site).map(host => host.start()))
    await sleep(20_000)
  },

  // Galera often finds together again by itself. Here no member starts, so only `position` can tell the newest after the crash.
  async 'a power cut of all, after which no member starts by itself'(at) {
    const { site, database } = at
    await onMembers(at, `systemctl disable ${database.units[0]}`)
    await site.lab.host('n1').must(`systemctl stop ${database.units[0]}`)
    await sleep(20_000)
    await Promise.all(listMembers(site).map(host => host.kill()))
    await Promise.all(listMembers(site).map(host => host.start()))
  },

  async 'a split by hand that keeps the identity is named, restarts nothing, and is not backed up'(at) {
    const { site, database, client } = at
    const n1 = site.lab.host('n1')
    // The client would write to n1 first, and those rows would be given up with it.
    await client.pauseDuring(async () => {
      await n1.must(`systemctl stop ${database.units[0]}`)
      await n1.must(database.splitWithData)
      assert.equal(new Set(await askMembers(at, database.identityQuery)).size, 1)
      await client.ask(n1.address, 'insert into numbers values (-770)')
      await writeOnMajority(at, 'insert into numbers values (-771), (-772), (-773), (-774), (-775)')
      await expectSplitOffN1(at)
    })
    await followAdvice(site)
    assert.deepEqual(await askMembers(at, 'select count(*) from numbers where n < 0'), ['5', '5', '5'])
  },

  async 'a split by hand is named, restarts nothing, and is not backed up'(at) {
    const { site, database } = at
    const n1 = site.lab.host('n1')
    await empty(n1, database.units.slice(0, 1), database.folders.slice(0, 1))
    await n1.must(database.split)
    await expectSplitOffN1(at)
  },

  async 'a trial restore leaves the members alone, and fails for a dump that is empty or cut off'(at) {
    const { name, units } = at.database
    const listStarts = () => onMembers(at, `systemctl show -p ExecMainStartTimestamp ${units.join(' ')}`)
    const starts = await listStarts()
    for (const filter of ['head -n 1', 'head -n -40']) {
      await backUpThrough(at, filter)
      assert.match(
        await expectExit(at, 'backup trial', 15, '--yes'),
        /failed its test restore|the test restore of backup \S+ is incomplete/,
      )
    }
    await backUp(at)
    const passed = new RegExp(`service ${name}: test-restored in [^,]*, with \\d+ rows next:`)
    assert.match(await expectExit(at, 'backup trial', 0, '--yes'), passed)
    assert.deepEqual(await listStarts(), starts)
    await onMembers(at, '! ls -d /var/lib/runbook/backup/*.trial')
  },

  async 'the drill in which members fail'({ site }) {
    await site.done(
      ...`new drill --playbook ${site.file} --scenario member-failures --out members.yml --yes`.split(' '),
    )
    const report = await site.done(...'drill run members.yml --mode live --yes'.split(' '))
    console.info(report)
    assert.match(report, /RPO data +met[^]*nothing lost/)
  },

  async 'everything lost, then restore'(at) {
    const backedUp = await backUp(at)
    await replaceAllMachines(at)
    await at.client.forgetAfter(backedUp)
    assert.match(await expectExit(at, 'apply', 12), /RB1427/)
  },

  async 'a running member is replaced, and stays until --prune'(at) {
    const { site, database } = at
    const countActive = `systemctl is-active ${database.units.join(' ')} | grep -cx active; true`
    const [old, spare] = listMembers(site).some(({ name }) => name === 'n4') ? ['n4', 'n3'] : ['n3', 'n4']
    site.addHost(spare, { roles: database.roles })
    site.remove(`hosts.${old}.roles`)
    assert.match(await expectExit(at, 'apply', 0), /RB1429/)
    assert.equal(await site.lab.host(old).must(countActive), String(database.units.length))
    await expectExit(at, 'apply', 0, '--prune')
    assert.equal(await site.lab.host(old).must(countActive), '0')
    site.remove(`hosts.${old}`)
  },
}
