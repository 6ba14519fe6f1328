import { parseArgs } from 'node:util'
import { products } from '../../../src/procedures/catalog/products.ts'
import { observeCluster } from '../../../src/workflow/status/observeCluster.ts'
import { loadValidPlaybook } from '../../../src/workflow/observe/load.ts'
import { readHosts } from '../../../src/workflow/observe/readHosts.ts'
import { captureIo } from '../../e2e/cli/captureIo.ts'
import { hostDamage, listOutages, siteDamage } from './damage.ts'
import { Hosts, type CallHooks } from './hosts.ts'
import { listFaultsOfState } from './judge/checkpoints.ts'
import { Witness } from './judge/witness.ts'
import { kinds, type Kind } from './kinds.ts'
import { install, playLife } from './life.ts'
import { readOpenList } from './openList.ts'
import { fileOf, folder, type Site } from './site.ts'
import { time } from './virtualTime.ts'

/**
 * Walks through the states of the diagnosis: from a whole cluster, each kind of damage is added to each state that was
 * found, until no new state turns up. Each state is then played as a life, so that the judge sees its advice typed.
 */
const { values } = parseArgs({
  options: { depth: { type: 'string', default: 'Infinity' }, kind: { type: 'string' } },
})

const onEach = (events: readonly string[], hosts: string): string[] =>
  hosts.split(' ').flatMap(host => events.map(event => event.replace('HOST', host)))
const toMachine = ['power-off HOST', 'replace-disk HOST']
const toEngine = [...toMachine, 'stop HOST docker']
const toAll = ['lose-all-hosts', 'days-pass 40']
const toStorage = ['storage-down', 'lose-storage']

/** The last member of each group is spared: with it, the same states would only be reached again, or all would be lost. */
const damageByKind: { readonly [kind: string]: readonly string[] } = {
  'dtr-ha': [
    ...onEach(toEngine, 'm1 m2 d1 d2'),
    ...onEach(['stop-replica HOST', 'wipe-replica HOST'], 'd1 d2'),
    ...onEach([...toMachine, 'stop HOST haproxy'], 'lb1'),
    'stop-engines',
    ...toAll,
    ...toStorage,
  ],
  'swarm-ha': [...onEach(toEngine, 'm1 m2 w1'), 'stop-engines', ...toAll],
  'registry-ha': [
    ...onEach([...toMachine, 'stop HOST docker-registry'], 'r1 r2'),
    ...onEach([...toMachine, 'stop HOST haproxy'], 'lb1 lb2'),
    ...toAll,
    ...toStorage,
  ],
}

const undisturbed: CallHooks = {
  onJob: () => undefined,
  onSuccess: () => undefined,
  beforeEffect: () => undefined,
  afterSending: () => false,
}

/** Damages a copy of the whole cluster, and returns its diagnosis as text. The names of silent hosts make no other state. */
async function diagnoseAfter(whole: Site, events: readonly string[]): Promise<string> {
  const site = { ...structuredClone({ ...whole, kind: undefined }), kind: whole.kind }
  time.reset(site.simulation.clockMs)
  for (const event of events) {
    const [name = '', first = '', second = ''] = event.split(' ')
    ;(hostDamage[name] ?? siteDamage[name])?.(site, first, second)
    await time.pass(name === 'days-pass' ? Number(first) * 86_400_000 : 30_000)
    site.simulation.clockMs = time.now()
  }
  const { io } = captureIo(folder, {
    env: site.env,
    clock: { now: () => time.now(), sleep: ms => time.sleep(ms) },
    simulation: { connect: new Hosts(site, new Witness(site)).connect(undisturbed), onPlan: () => undefined },
  })
  const playbook = await loadValidPlaybook(fileOf(site), io)
  const observe = async () => {
    const hosts = await readHosts(playbook, products, 'look', io)
    return observeCluster(playbook, hosts.observation, hosts, io)
  }
  const { silent, ...state } = (await time.advanceUntil(observe())).diagnosis
  return JSON.stringify({ ...state, hasSilentHost: silent.length > 0 })
}

/** Returns the shortest damage that leads to each state. */
async function findStates(kind: Kind, damage: readonly string[]): Promise<readonly (readonly string[])[]> {
  const { site } = await install(kind)
  const found = new Map<string, readonly string[]>([[await diagnoseAfter(site, []), []]])
  // This loop also visits the states that it adds.
  for (const events of found.values())
    for (const event of events.length < Number(values.depth) ? damage : []) {
      if (events.includes(event)) continue
      const state = await diagnoseAfter(site, [...events, event])
      if (!found.has(state)) found.set(state, [...events, event])
    }
  return [...found.values()].slice(1)
}

/** Plays a state as a life. */
async function listFaults(kind: Kind, events: readonly string[]): Promise<readonly string[]> {
  const outages: string[] = []
  const { faults, story } = await playLife(kind, (site, index) => {
    if (index === events.length) outages.push(...listOutages(site))
    return [...events, 'follow-advice'][index]
  })
  return [...faults.keys(), ...listFaultsOfState(story, outages)]
}

const openFaults = readOpenList()
time.takeOverProcess()
for (const kind of kinds.filter(({ name }) => values.kind?.split(',').includes(name) ?? true)) {
  const damage = damageByKind[kind.name]
  if (damage === undefined) continue
  const states = await findStates(kind, damage)
  let wrong = 0
  for (const events of states) {
    const faults = await listFaults(kind, events)
    for (const fault of faults)
      console.log(
        `WRONG '${kind.name}: ${events.join('; ')}; follow-advice': ${fault}${openFaults.has(fault) ? ' (in open.yml)' : ''}`,
      )
    if (faults.some(fault => !openFaults.has(fault))) process.exitCode = 1
    wrong += Math.min(faults.length, 1)
  }
  const depth = Math.max(...states.map(events => events.length))
  console.log(`${kind.name}: ${states.length} states after at most ${depth} events, ${wrong} wrong`)
}
