// Runs whole projects by ansible-playbook, and imported by runbook, and compares which task ran where, as whom, in which order
// and with which values: npm run suite external/ansible-projects -- [--projects N] [--seed N] [--keep FOLDER] [--verbose] [NUMBER …]
import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { parseArgs } from 'node:util'
import type { Io } from '../../../../src/adapters/terminal/io.ts'
import { importAnsiblePlaybook } from '../../../../src/cli/commands/importPlaybook.ts'
import { createRemoteSession } from '../../../../src/hosts/protocol/remote.ts'
import type { Host } from '../../../../src/plan/step.ts'
import { loadPlaybook } from '../../../../src/playbook/read.ts'
import type { Topology } from '../../../../src/playbook/topology.ts'
import { products } from '../../../../src/procedures/catalog/products.ts'
import { executePlan } from '../../../../src/run/execute.ts'
import { openSessions } from '../../../../src/run/runtime.ts'
import { loadStepTools } from '../../../../src/steps/language/interpreters.ts'
import { connectRuntime } from '../../../../src/workflow/observe/connect.ts'
import { parseOnlyFlag } from '../../../../src/workflow/observe/onlyFlag.ts'
import { observeHosts } from '../../../../src/workflow/observe/observation.ts'
import { cannotExitCode } from '../../../lab/machine.ts'
import { localLink } from '../../../unit/hosts/localShell.ts'
import { whyNoAnsible } from '../compareJinja.ts'
import { createDirectSession } from '../directSession.ts'
import { Draw } from '../draw.ts'
import { canIsolate } from '../sandbox.ts'
import { writeImportedPlays } from '../../../support/importedFiles.ts'
import { drawProject, type Project, PHRASE, VAULT_PASSWORD } from './drawProject.ts'

/** Stand-ins for the programs that reach a host and change the user. They only note both, so nothing is connected to. */
const PROGRAMS = {
  mark: 'echo "$* on $ADDRESS as $WHO with $PHRASE" >>"$MARKS"; echo "$1-${ADDRESS%%.*}"',
  ssh: `port=22; while [ $# -gt 2 ]; do case $1 in User=*) eval "WHO=\${1#*=}" ;; Port=*) port=\${1#*=} ;; esac; shift; done
export WHO ADDRESS=$1:$port; exec sh -c "$2"`,
  sudo: 'while [ "$1" != -u ]; do shift; done; export WHO=$2; shift 2; exec "$@"',
  runuser: 'export WHO=$2; shift 3; exec "$@"',
}

/** Remarks of the import that name a difference which this comparison can see. */
const EXCUSES = /^despite 'run_once'|^the step runs once on/
const EXCUSES_WITH_TAGS =
  /^the task has the tag 'never'|^a tag of either the include|whichever tags you select$/

type Outcome = { readonly failure: string } | { readonly marks: readonly string[] }

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    projects: { type: 'string', default: '500' },
    seed: { type: 'string', default: '1' },
    keep: { type: 'string' },
    verbose: { type: 'boolean', default: false },
  },
})
if (whyNoAnsible() !== undefined || !canIsolate()) {
  console.info("skipped: the comparison needs Debian's ansible-core, and root on Linux")
  process.exit(cannotExitCode)
}
await loadStepTools()
const work = values.keep ?? mkdtempSync(join(tmpdir(), 'runbook-projects-'))
const PATH = `${work}/bin:/usr/sbin:/usr/bin:/sbin:/bin`

function writeFiles(folder: string, files: Project['files'], mode = 0o644): void {
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true })
    writeFileSync(join(folder, path), text, { mode })
  }
}

function readMarks(file: string): readonly string[] {
  return existsSync(file) ? readFileSync(file, 'utf8').trimEnd().split(/ *\n/) : []
}

const getHost = (mark: string): string => / on (\w+)/.exec(mark)?.[1] ?? ''

/**
 * Returns the positions in Ansible's marks at which all hosts must have waited for each other: where the next task has other
 * hosts. Elsewhere they go at their own pace, as the import says, and so they do around a task that is decided during the run.
 */
function listMeetingPoints(marks: readonly string[]): readonly number[] {
  const tasks = marks.map(mark => mark.replace(/ .*/, ''))
  const starts = [...tasks.keys()].filter(i => tasks[i] !== tasks[i - 1])
  const hosts = starts.map((start, i) =>
    marks
      .slice(start, starts[i + 1])
      .map(getHost)
      .sort()
      .join(),
  )
  return starts.filter(
    (start, i) => hosts[i] !== hosts[i - 1] && !/use|handler/.test(`${tasks[start - 1]}${tasks[start]}`),
  )
}

function sortByHostBetween(points: readonly number[], marks: readonly string[]): readonly string[] {
  const starts = [...new Set([0, ...points])]
  return starts.flatMap((start, i) =>
    marks.slice(start, starts[i + 1]).sort((a, b) => getHost(a).localeCompare(getHost(b))),
  )
}

/** With `--keep`, Ansible's outcome is used again as long as the project is the same. */
function runAnsible(project: Project, cwd: string): Outcome {
  const kept = join(work, `${createHash('md5').update(JSON.stringify(project)).digest('hex')}.json`)
  if (existsSync(kept)) return JSON.parse(readFileSync(kept, 'utf8')) as Outcome
  const env = {
    ...{ PATH, HOME: work, LC_ALL: 'C.UTF-8', MARKS: `${cwd}/ansible.marks` },
    ANSIBLE_SSH_EXECUTABLE: `${work}/bin/ssh`,
    ANSIBLE_TRANSPORT: 'ssh',
    ANSIBLE_SSH_USETTY: 'false',
    ANSIBLE_INTERNAL_POLL_INTERVAL: '0.01',
    ANSIBLE_ACTION_PLUGINS: `${work}/plugins`,
    ANSIBLE_VAULT_PASSWORD_FILE: `${work}/password`,
  }
  const words = [project.playbook, ...(project.inventory === undefined ? [] : ['-i', project.inventory])]
  if (project.choice !== undefined) words.push(`--${project.choice[0]}s`, project.choice[1])
  const { status, stdout, stderr } = spawnSync('ansible-playbook', words, { cwd, env, encoding: 'utf8' })
  const outcome = status === 0 ? { marks: readMarks(env.MARKS) } : { failure: stderr + stdout.slice(-900) }
  writeFileSync(kept, JSON.stringify(outcome))
  return outcome
}

/** Applies a playbook. Each host is a local shell with a /var/lib of its own. Returns why the run failed, if it did. */
async function apply(topology: Topology, folder: string): Promise<string | undefined> {
  const { hosts, ssh } = topology
  const links: ReturnType<typeof localLink>[] = []
  const connect = ({ name, address, port, user, sudo }: Host) => {
    const env = [
      `PATH=${PATH}`,
      `HOME=${folder}/${name}`,
      `MARKS=${folder}/runbook.marks`,
      `ADDRESS=${address}:${port}`,
    ]
    const shell = [
      'unshare',
      '--mount',
      'sh',
      '-c',
      'mount --bind "$0" /var/lib && exec sh',
      `${folder}/${name}`,
    ]
    mkdirSync(`${folder}/${name}/runbook`, { recursive: true })
    const link = localLink(['env', '-i', ...env, `WHO=${sudo === 'no' ? user : 'root'}`, ...shell])
    links.push(link)
    return Promise.resolve(createDirectSession(createRemoteSession(link, () => undefined, name)))
  }
  const clock = {
    now: () => performance.now(),
    sleep: (ms: number) => new Promise(end => setTimeout(end, ms).unref()),
  }
  const io = { env: {}, clock, simulation: { connect } } as unknown as Io
  const runtime = connectRuntime({ hosts, ssh, folder, products, secret: () => PHRASE, may: 'change', io })
  const sessions = openSessions(hosts, runtime.connect)
  try {
    const { plan, findings, ...observed } = await observeHosts(topology, '', products, runtime, sessions)
    const error = findings.find(({ severity }) => severity === 'error')
    if (error !== undefined) return error.message
    const { signal } = new AbortController()
    const options = { runId: 'project', observed, width: 3, signal, emit: () => undefined, sessions }
    const { steps } = await executePlan(plan, runtime, options)
    const failed = [...steps.values()].find(step => step.failure !== undefined)
    return failed && JSON.stringify(failed.failure)
  } finally {
    for (const link of links) link.lose()
  }
}

async function runImported(project: Project, cwd: string): Promise<Outcome & { isExcused?: boolean }> {
  const { files, playbook: file, choice, ...inventory } = project
  const options = { file, ...inventory, out: 'runbook.yml', vaultVars: 'phrase', force: true, from: '' }
  const imported = importAnsiblePlaybook(files[file] ?? '', options, { cwd, env: {} } as unknown as Io)
  if ('message' in imported) return { failure: imported.message }
  const { playbook, remarks } = imported.draft
  writeImportedPlays(imported, cwd)
  const placeholder = remarks.find(({ original }) => original !== undefined)
  if (placeholder !== undefined) return { failure: placeholder.text }
  const isExcused = [...imported.reportEntries, ...remarks].some(
    ({ text }) => EXCUSES.test(text) || (choice !== undefined && EXCUSES_WITH_TAGS.test(text)),
  )
  if (playbook.steps?.length === 0) return { marks: [], isExcused }
  const { topology, diagnostics } = loadPlaybook(`${cwd}/runbook.yml`, () => [])
  if (topology === undefined) return { failure: diagnostics[0]?.message ?? '' }
  const chosen = choice && (await parseOnlyFlag(choice.join(':'), topology).catch(String))
  // runbook refuses a choice that names no step, where Ansible runs nothing.
  if (typeof chosen === 'string') return { failure: chosen }
  const failure = await apply({ ...topology, ...(chosen && { only: chosen.only }) }, cwd)
  if (failure !== undefined) return { failure }
  return { marks: readMarks(`${cwd}/runbook.marks`), isExcused }
}

async function compareProject(number: number): Promise<readonly [verdict: string, detail?: string]> {
  const project = drawProject(new Draw(`${values.seed}/${number}`))
  const cwd = join(work, String(number))
  rmSync(cwd, { recursive: true, force: true })
  writeFiles(cwd, project.files)
  const theirs = runAnsible(project, cwd)
  if ('failure' in theirs) return ['fail in Ansible', theirs.failure]
  const ours = await runImported(project, cwd)
  if ('failure' in ours) return ['refused', ours.failure]
  const points = listMeetingPoints(theirs.marks)
  const [wanted, seen] = [sortByHostBetween(points, theirs.marks), sortByHostBetween(points, ours.marks)]
  const at = [...wanted, ''].findIndex((mark, i) => mark !== (seen[i] ?? ''))
  if (at < 0) return ['same']
  const detail = `Ansible: ${wanted[at] ?? 'no more'}; runbook: ${seen[at] ?? 'no more'}`
  return [ours.isExcused === true ? 'remarked' : 'silent', detail]
}

const scripts = Object.entries(PROGRAMS).map(([name, text]) => [name, `#!/bin/sh\n${text}\n`] as const)
writeFiles(`${work}/bin`, Object.fromEntries(scripts), 0o755)
writeFiles(work, {
  password: VAULT_PASSWORD,
  'plugins/command.py': readFileSync('test/external/ansible/projects/command.py', 'utf8'),
})
const numbers = positionals.length > 0 ? positionals.map(Number) : Array(Number(values.projects)).keys()
const tally = new Map(['same', 'remarked', 'silent', 'refused', 'fail in Ansible'].map(name => [name, 0]))
for (const number of numbers) {
  const [verdict, detail] = await compareProject(number)
  tally.set(verdict, (tally.get(verdict) ?? 0) + 1)
  if (verdict === 'silent' || (values.verbose && detail !== undefined))
    console.info(`${number} ${verdict}: ${detail}`)
}
if (values.keep === undefined) rmSync(work, { recursive: true })
console.info(`seed ${values.seed}: ${[...tally].map(([verdict, count]) => `${count} ${verdict}`).join(', ')}`)
process.exitCode = tally.get('silent') === 0 && tally.get('same') !== 0 ? 0 : 1
