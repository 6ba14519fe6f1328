import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { formatSeconds } from '../../../src/drills/report/phrases.ts'
import type { DrillReport } from '../../../src/drills/report/report.ts'
import { formatObjectiveStatus } from '../../../src/drills/report/content.ts'
import { alignColumns } from '../../../src/views/layout.ts'
import { labDown, labUp } from '../harness.ts'
import { cannotExitCode, whyNoLab } from '../machine.ts'
import { writePlaybook } from '../playbook.ts'
import { runbook, type RunbookEnd } from '../run.ts'
import { killed } from './killed.ts'

/**
 * `npm run suite lab/drills [NAME …]`: the drills of playbooks/drills, live, on real hosts of a lab, with clients that push and pull
 * through the balancer all the time. Prints what was measured. Ends with 1 when a drill was not carried out whole.
 */
const root = join(import.meta.dirname, '../../..')
const catalogue = join(root, 'playbooks', 'drills')
/** In this order: the slowest first, so that it is soon seen whether a run comes through. */
const inLab = [
  'dtr-node-loss',
  'dtr-replica-loss',
  'lb-loss',
  'lb-checks',
  'storage-loss',
  'dtr-partition',
  'ucp-manager-loss',
  'dtr-majority-loss',
  'ucp-quorum-loss',
  'dtr-total-loss',
  'ucp-total-loss',
]
/** Those that restore a backup. The storage of the images outlives them. */
const restoring = ['dtr-total-loss', 'ucp-total-loss']
const answers = `detect: { by: observer, answer: seen }
declare: { by: lead, answer: true }
storage: { by: storage team, answer: done }
on-call: { by: lead, answer: { ok: true } }
`

async function apply(folder: string): Promise<RunbookEnd> {
  const again = ['apply', 'lab.yml', '--yes']
  let words = again
  for (let times = 1; ; times += 1) {
    const end = await runbook(folder, words)
    // 13: the cluster moved between plan and lock, as it does after a fault; it says to give it again. 15: a step failed; it says to resume.
    if ((end.code !== 13 && end.code !== 15) || times === 4) return end
    words = end.code === 15 ? ['resume'] : again
  }
}

function say(text: string): void {
  process.stdout.write(`${text}\n`)
}

async function lab(names: readonly string[]): Promise<number> {
  const reason = await whyNoLab()
  if (reason !== undefined) {
    say(`this machine cannot carry a lab: ${reason}`)
    return cannotExitCode
  }
  const folder = mkdtempSync(join(tmpdir(), 'runbook-drills-'))
  const reports: DrillReport[] = []
  const bad: string[] = []
  try {
    await labDown()
    writeFileSync(join(folder, 'answers.yml'), answers)
    for (const name of names) {
      const began = Date.now()
      const unfit = await madeWhole(folder, name)
      const report = unfit === undefined ? await carryOut(folder, name) : undefined
      if (report !== undefined) reports.push(report)
      // An objective that was missed is a result, not a failure of the drill.
      if (report?.outcome !== 'done') bad.push(`${name}: ${unfit ?? report?.outcomeDetail ?? 'no report'}`)
      say(`${name} took ${formatSeconds((Date.now() - began) / 1000)}\n${summary(reports)}\n`)
    }
  } finally {
    await labDown()
    if (bad.length === 0) rmSync(folder, { recursive: true, force: true })
    else say(`not carried out whole:\n  ${bad.join('\n  ')}\njournals and reports lie in ${folder}`)
  }
  return bad.length === 0 ? 0 : 1
}

/**
 * A whole cluster for this drill, of the hosts that stand or, where an earlier drill left them so that `apply` cannot mend them, of new ones:
 * one failure does not hide what the others would show. Answers what is wrong.
 */
async function madeWhole(folder: string, name: string): Promise<string | undefined> {
  const backup = { imagesElsewhere: 'on the storage that all replicas share' }
  for (let again = false; ; again = true) {
    const up = await labUp({ hosts: ['m1', 'm2', 'm3', 'd1', 'd2', 'd3', 'w1', 'lb1'] })
    writePlaybook(up, folder, { workers: ['w1'], ...(restoring.includes(name) && { backup }) })
    const { code, out, err } = await apply(folder)
    if (code === 0) return undefined
    say(`before ${name}: apply ends with ${String(code)}\n${(err + out).slice(-3000)}`)
    if (again) return `the cluster could not be made whole before it (exit ${String(code)})`
    await labDown()
  }
}

/** Answers the drill's report; undefined where it did not come to one. */
async function carryOut(folder: string, name: string): Promise<DrillReport | undefined> {
  const file = `${name}.yml`
  const text = readFileSync(join(catalogue, file), 'utf8').replace(/^cluster: .*$/m, 'cluster: lab.yml')
  writeFileSync(join(folder, file), text)
  const words = ['drill', 'run', file, '--mode', 'live', '--yes', '--answers', 'answers.yml']
  const end = await runbook(folder, words, undefined, undefined, 1_800_000)
  say(`== ${name}: exit ${String(end.code)}\n${end.err}${end.out}`)
  const at = join(folder, '.runbook', 'drills')
  const last = (existsSync(at) ? readdirSync(at) : []).sort().findLast(id => id.includes(`-${name}-`))
  const report = join(at, last ?? '', 'report.json')
  const made = existsSync(report) ? (JSON.parse(readFileSync(report, 'utf8')) as DrillReport) : undefined
  if (made?.outcome !== 'done') say((await runbook(folder, ['drill', 'stop', file])).out)
  return made
}

function summary(reports: readonly DrillReport[]): string {
  const rows = reports.map(({ name, passed, outcome, figures }) => {
    const rto = (service: string): string => {
      const own = figures.services.find(one => one.service === service)
      return own === undefined
        ? '-'
        : `${own.rtoSeconds === 0 ? 'no outage' : formatSeconds(own.rtoSeconds)} (${own.failed}/${own.tries} failed)`
    }
    const images = figures.losses.find(one => one.of === 'images')
    const rpo =
      images === undefined
        ? '-'
        : `${formatSeconds(images.rpoSeconds)} (${images.lost.length} of ${images.before + images.after} lost)`
    return [
      name,
      outcome,
      formatObjectiveStatus(passed),
      rto('pull'),
      rto('push'),
      rpo,
      formatSeconds(figures.detectionSeconds),
      formatSeconds(figures.redundancySeconds),
    ]
  })
  const head = [
    'drill',
    'outcome',
    'objectives',
    'RTO pull',
    'RTO push',
    'RPO images',
    'detection',
    'redundancy',
  ]
  return alignColumns([head, ...rows]).join('\n')
}

const [what, ...names] = process.argv.slice(2)
const unknown = names.filter(name => !inLab.includes(name))
if (what === 'killed' && names.length === 0) process.exitCode = (await killed()) ? 0 : 1
else if (what === 'lab' && unknown.length === 0)
  process.exitCode = await lab(names.length === 0 ? inLab : names)
else {
  say(
    `usage: npm run suite lab/drills [NAME …] | npm run suite sim/killed-drill\ndrills: ${inLab.join(', ')}`,
  )
  process.exitCode = 64
}
