import { resolve } from 'node:path'
import { disposable } from '../../workflow/observe/hostSessions.ts'
import { fetchAndMaskSecrets, listSecretReferences } from '../../adapters/secrets/secrets.ts'
import { exits } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { lockableHosts, usedHosts } from '../../compile/usedHosts.ts'
import { locatePlaybooksOfDrill } from '../../drills/load.ts'
import { getObservedFaults, listActiveFaults, readHostFaults } from '../../drills/engine/watch.ts'
import { loadDrill } from '../../drills/file/read.ts'
import { buildUndoFaultsPlan } from '../../drills/phasePlan.ts'
import { listPlanQueries } from '../../plan/refs.ts'
import { drillProduct } from '../../procedures/catalog/faults.ts'
import { products } from '../../procedures/catalog/products.ts'
import { executePlan } from '../../run/execute.ts'
import { openSessions } from '../../run/runtime.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import { connectRuntime } from '../../workflow/observe/connect.ts'
import { loadValidPlaybook } from '../../workflow/observe/load.ts'

/**
 * Emergency stop for a drill: undoes the injected faults on all hosts, even while the drill is running. An unreachable
 * host undoes its faults by itself, when a local timer expires.
 */
export async function drillStop(args: { readonly file: string }, io: Io): Promise<number> {
  const path = resolve(io.cwd, args.file)
  const { file: drillFile } = loadDrill(path)
  const paths = drillFile && locatePlaybooksOfDrill(path, drillFile)
  const playbook = paths?.sparePath ?? paths?.playbookPath ?? args.file
  const validPlaybook = await loadValidPlaybook(playbook, io)
  const { topology, folder } = validPlaybook
  const secret = await fetchAndMaskSecrets(listSecretReferences([topology.hosts]), { env: io.env, folder })
  const runtime = connectRuntime({
    ...{ hosts: topology.hosts, ssh: topology.ssh, folder, secret, io },
    products: [...products, drillProduct],
    may: 'change',
  })
  await using connection = disposable({ sessions: openSessions(topology.hosts, runtime.connect) })
  const { sessions } = connection
  const hosts = [...new Set([...usedHosts(topology), ...lockableHosts(topology)])]
  const { facts, unreachable } = await readHostFaults(hosts, runtime, sessions)
  const activeFaults = listActiveFaults(facts, hosts)
  // Do not complain about an unreachable host that has no role in the playbook, because it may be shut down for good. We queried
  // such hosts only in case they still have an injected fault.
  const unansweredHosts = usedHosts(topology).filter(host => getObservedFaults(facts, host) === undefined)
  const plan = buildUndoFaultsPlan(validPlaybook, activeFaults, 'stop')
  const run = await executePlan(plan, runtime, {
    runId: `stop-${new Date(io.clock.now()).toISOString().replaceAll(/[^0-9]/g, '')}`,
    observed: { facts, refs: listPlanQueries(plan) },
    width: 20,
    emit: () => undefined,
    signal: new AbortController().signal,
    sessions,
  })
  const faultyHosts = [...new Set(activeFaults.map(({ host }) => host))]
  const { facts: after } = await readHostFaults(faultyHosts, runtime, sessions)
  const abandonedHosts = new Set<string>()
  for (const { fault, host } of activeFaults) {
    const done = run.steps.get(`drill.undo@${host}:${fault}`)?.state === 'done'
    if (getObservedFaults(after, host)?.[fault]?.off) abandonedHosts.add(host)
    io.out(`${host}: ${fault} ${done ? 'undone' : 'could NOT be undone'}\n`)
  }
  if (abandonedHosts.size > 0)
    io.out(
      `${[...abandonedHosts].join(', ')}: the old member stays off, because a recovery continued without it; ${formatCommand({ verb: 'recover', subject: 'site-rejoin', file: playbook })} adds it to the cluster again. If that recovery failed, run this on the host instead: sh /var/lib/runbook/faults/ID/back\n`,
    )
  if (activeFaults.length === 0 && unansweredHosts.length < usedHosts(topology).length)
    io.out(
      unansweredHosts.length === 0
        ? 'no fault is active\n'
        : 'no fault is active on the hosts that responded\n',
    )
  for (const host of unansweredHosts) {
    const why = unreachable.get(host)
    io.err(
      `${host}: ${why === undefined ? 'could not be queried for its faults' : `is unreachable (${sanitizeOutput(why.message)})`}; a fault there is undone by its own timer\n`,
    )
  }
  io.err(
    `nothing else was changed. To continue an interrupted drill, run runbook drill resume. To abandon it, run ${formatCommand({ verb: 'lock break', file: playbook })} --reason WHY\n`,
  )
  if (run.outcome !== 'done') return exits.failed
  return unansweredHosts.length > 0 ? exits.unreachable : exits.ok
}
