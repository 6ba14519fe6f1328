import { chmodSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync, existsSync } from 'node:fs'
import { homedir, tmpdir, userInfo } from 'node:os'
import { join } from 'node:path'
import { compilePlan, listRequiredFacts } from '../../../src/compile/compile.ts'
import { createRemoteSession } from '../../../src/hosts/protocol/remote.ts'
import { factKey } from '../../../src/plan/fact.ts'
import { forecastPlan } from '../../../src/plan/forecast.ts'
import type { Json } from '../../../src/plan/step.ts'
import type { StepSpec } from '../../../src/playbook/steps.ts'
import type { Event } from '../../../src/run/event.ts'
import { executePlan } from '../../../src/run/execute.ts'
import { compareRunWithPlan } from '../../../src/run/fidelity.ts'
import { readFactsFromHosts } from '../../../src/run/observe.ts'
import { createRedact } from '../../../src/run/redact.ts'
import { openSessions, type Runtime } from '../../../src/run/runtime.ts'
import { localLink } from '../hosts/localShell.ts'
import { facts, products, topologyOf, toySecret } from './toy.ts'

/** Units are files `ACTIVE ENABLED`. One that starts takes its settings over and says since when it runs. */
const systemctl = (root: string): string => `#!/bin/sh
case $1 in show | is-active) ;; *) echo "$*" >>${root}/calls ;; esac
[ "$1" != daemon-reload ] || { rm -f ${root}/stale; exit; }
for name; do :; done
unit=${root}/units/$name conf=${root}/etc/$name.conf
read -r active enabled 2>/dev/null <"$unit" || active=
case $1 in
  show) [ -n "$active" ] && echo LoadState=loaded || echo LoadState=not-found
    echo "ActiveState=\${active:-inactive}"; echo "UnitFileState=$enabled"
    [ ! -e ${root}/stale ] || echo NeedDaemonReload=yes; exit ;;
  is-active) [ "$active" = active ]; exit ;;
esac
[ -n "$active" ] || { echo "Unit $name.service not found." >&2; exit 5; }
case $1 in
  enable) enabled=enabled ;;
  disable) enabled=disabled ;;
  stop) active=inactive; rm -f "${root}/run/$name" ;;
  start | restart | reload-or-restart) if [ "$1" != start ] || [ "$active" != active ]; then cat "$conf" >"${root}/run/$name" 2>/dev/null; fi; active=active ;;
  *) exit 1 ;;
esac
echo "$active $enabled" >"$unit"
`

/** Packages are files with a version. One that is installed brings a unit that runs, and a page that nobody asked for. */
const apt = (root: string): string => `#!/bin/sh
for name; do :; done
case " $* " in
  *' install '*) [ -f "${root}/packages/$name" ] && exit
    echo 1.0 >"${root}/packages/$name"; echo welcome >"${root}/etc/$name.default"
    echo 'active enabled' >"${root}/units/$name"; : >"${root}/run/$name" ;;
  *' remove '*) rm -f "${root}/packages/$name" "${root}/units/$name" "${root}/run/$name" ;;
esac
`

const dpkgQuery = (root: string): string => `#!/bin/sh
for name; do :; done
[ -f "${root}/packages/$name" ] || { echo "dpkg-query: no packages found matching $name" >&2; exit 1; }
case "$*" in
  *Abbrev*) echo "ii |$(cat "${root}/packages/$name")" ;;
  *) echo "installed $name" ;;
esac
`

/** A root of its own for a real sh, with a systemctl and an apt that are made up. */
export function ownMachine(): {
  readonly root: string
  apply(steps: readonly StepSpec[]): ReturnType<typeof applyOn>
  end(): void
} {
  const root = mkdtempSync(join(tmpdir(), 'machine-'))
  for (const folder of ['bin', 'etc', 'units', 'packages', 'run', 'srv']) mkdirSync(join(root, folder))
  const programs = { systemctl, 'apt-get': apt, 'dpkg-query': dpkgQuery, dpkg: () => '#!/bin/sh\n' }
  for (const [name, text] of Object.entries(programs)) {
    writeFileSync(join(root, 'bin', name), text(root))
    chmodSync(join(root, 'bin', name), 0o755)
  }
  const run = `${root.replace(/.*\//, '')}-${process.pid}`
  let applied = 0
  return {
    root,
    apply: steps => applyOn(root, `${run}-${(applied += 1)}`, steps),
    end() {
      rmSync(root, { recursive: true })
      const jobs = userInfo().uid === 0 ? '/var/lib/runbook/jobs' : join(homedir(), '.runbook/jobs')
      const mine = existsSync(jobs) ? readdirSync(jobs).filter(name => name.startsWith(run)) : []
      for (const name of mine) rmSync(join(jobs, name), { recursive: true })
      rmSync(join(jobs, '../owed', run), { recursive: true, force: true })
    },
  }
}

async function applyOn(root: string, runId: string, steps: readonly StepSpec[]) {
  // Notes on the machine are the playbook's.
  const topology = topologyOf(steps, { name: runId.replace(/-\d+$/, '') })
  const link = localLink(['/usr/bin/env', `PATH=${root}/bin:${process.env['PATH'] ?? ''}`, '/bin/sh'])
  const session = createRemoteSession(link, () => link.lose(), 'm1')
  const runtime: Runtime = {
    hosts: topology.hosts,
    connect: () => Promise.resolve(session),
    facts,
    secret: () => toySecret,
    file: () => '',
    ask: () => Promise.reject(new Error('nobody is there')),
    clock: { now: () => performance.now(), sleep: ms => new Promise(resolve => setTimeout(resolve, ms)) },
    redact: createRedact(),
  }
  const sessions = openSessions(topology.hosts, runtime.connect)
  const known = new Map<string, Json>()
  let plan = compilePlan(topology, 'x', products, known)
  for (;;) {
    const open = listRequiredFacts(topology, products, plan).filter(ref => !known.has(factKey(ref)))
    if (open.length === 0) break
    const { facts: answers } = await readFactsFromHosts(open, runtime, sessions)
    if (answers.size < open.length) throw new Error(`not all of ${JSON.stringify(open)} was answered`)
    for (const [key, value] of answers) known.set(key, value)
    plan = compilePlan(topology, 'x', products, known)
  }
  const forecasts = forecastPlan(plan, known)
  const events: Event[] = []
  const ended = await executePlan(plan, runtime, {
    runId,
    observed: { facts: known, refs: listRequiredFacts(topology, products, plan) },
    width: 4,
    signal: new AbortController().signal,
    emit: event => void events.push(event),
    sessions,
  })
  link.lose()
  const titles = new Map(plan.steps.map(({ id, title }) => [id, title]))
  const named = (id: string): string => titles.get(id) ?? id
  return {
    outcome: ended.outcome,
    failures: [...ended.steps].flatMap(([id, { failure }]) =>
      failure === undefined ? [] : [`${named(id)}: ${JSON.stringify(failure)}`],
    ),
    /** What the plan said of each step, by its name. */
    forecastByStep: Object.fromEntries(forecasts.map(({ step, will }) => [named(step), will])),
    changed: [...ended.steps].flatMap(([id, { how }]) => (how === 'changed' ? [named(id)] : [])),
    notInPlan: compareRunWithPlan(plan, events, forecasts).unplanned.map(({ step }) => named(step)),
  }
}
