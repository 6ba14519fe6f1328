import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { stringify } from 'yaml'
import { importAnsiblePlaybook, writeTemplates } from '../../../src/cli/verbs/importPlaybook.ts'
import type { ImportReportEntry } from '../../../src/import/outcome.ts'
import type { Json } from '../../../src/plan/step.ts'
import type { OwnStep } from '../../../src/playbook/schema.gen.ts'
import type { Io } from '../../../src/workflow/terminal/io.ts'
import { command, must } from '../../lab/command.ts'
import type { Lab, LabHost } from '../../lab/harness.ts'
import { runIn } from '../../lab/run.ts'
import { Draw } from './draw.ts'
import { isNamedByRemark } from './remarks.ts'
import { type Arguments, MODULE_CASES } from './moduleCases.ts'
import { PLAYBOOK_CASES, PLAYBOOK_FILES, type PlaybookCase } from './playbookCases.ts'

const PACKAGES = '/usr/lib/python3/dist-packages'

/** Ansible works on the first host and runbook on the second. */
export const HOSTS = ['a1', 'a2']

export const SUBJECTS = [...Object.keys(MODULE_CASES), ...Object.keys(PLAYBOOK_CASES)]

export interface HostTally {
  same: number
  /** The hosts differ, and a remark of the import names each difference. */
  remarked: number
  /** The import refused the task, or its step failed. */
  readonly refused: object[]
  ansibleFails: number
  readonly silent: object[]
}

interface Case extends PlaybookCase {
  readonly number: number
}

type State = { readonly [aspect: string]: Json }
type Outcome = 'ok' | 'changed' | 'failed'

/** Puts Ansible's module code and the helper script on the hosts. */
export async function prepareHosts(lab: Lab): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'runbook-modules-'))
  const code = [
    'ansible/release.py',
    'ansible/module_utils',
    'ansible/modules',
    'ansible_collections/ansible/posix/plugins',
  ]
  await must(['tar', '-C', PACKAGES, '--ignore-failed-read', '-cf', join(folder, 'code.tar'), ...code])
  for (const host of lab.hosts)
    await host.must(
      'mkdir -p /opt/cases && cat >/opt/cases/host.py',
      readFileSync(join(import.meta.dirname, 'host.py')),
    )
  await lab.host('a1').must('tar -C /opt/cases -xf -', readFileSync(join(folder, 'code.tar')))
  rmSync(folder, { recursive: true })
}

/** Draws cases, lets Ansible and runbook each work on a host twice, and compares. @param first a number that no case has had on these hosts */
export async function compareOnHosts(
  lab: Lab,
  subject: string,
  first: number,
  count: number,
  seed: string,
): Promise<HostTally> {
  const [theirHost, ourHost] = [lab.host('a1'), lab.host('a2')]
  const drawn = Array.from({ length: count }, (_, i) =>
    drawCase(subject, first + i, new Draw(`${seed}/${subject}/${first + i}`)),
  )
  const setup = drawn.flatMap(({ number, setup: lines }) => [
    `mkdir -p /srv/cases/${number}; cd /srv/cases/${number}`,
    ...lines,
  ])
  await Promise.all([theirHost, ourHost].map(host => host.must('sh -e', setup.join('\n'))))
  const folder = mkdtempSync(join(tmpdir(), 'runbook-cases-'))
  try {
    for (const [path, text] of Object.entries(PLAYBOOK_FILES)) {
      mkdirSync(dirname(join(folder, path)), { recursive: true })
      writeFileSync(join(folder, path), text)
    }
    const runAnsible = (cases: readonly Case[]): Promise<readonly Outcome[]> =>
      subject in MODULE_CASES ? runModules(theirHost, cases) : runPlaybook(lab, folder, cases)
    const firstRun = await runAnsible(drawn)
    const cases = drawn.filter((_, i) => firstRun[i] !== 'failed')
    const theirs = await takeSnapshots(theirHost, cases)
    const secondRun = await runAnsible(cases)
    const { said, failures, pending } = await importAndApply(lab, folder, cases)
    const ours = await takeSnapshots(ourHost, cases)
    const tally: HostTally = {
      same: 0,
      remarked: 0,
      refused: [],
      ansibleFails: count - cases.length,
      silent: [],
    }
    for (const [i, one] of cases.entries()) {
      const entries = said.filter(({ at }) => findCaseNumber(at) === one.number)
      const failure = entries.find(({ became }) => became === 'left')?.text ?? failures.get(one.number)
      const [a, b] = [
        { ...theirs[i], 'second run': secondRun[i] !== 'ok' },
        { ...ours[i], 'second run': pending.has(one.number) },
      ] as [State, State]
      const aspects = [...new Set([a, b].flatMap(Object.keys))].filter(
        key => JSON.stringify(a[key]) !== JSON.stringify(b[key]),
      )
      const unnamed = aspects.filter(
        aspect =>
          !isNamedByRemark(
            aspect,
            entries.map(({ text }) => text),
            one,
          ),
      )
      if (failure !== undefined) tally.refused.push({ ...one, failure })
      else if (unnamed.length > 0)
        tally.silent.push({
          ...one,
          differences: unnamed.map(key => ({ aspect: key, ansible: a[key], runbook: b[key] })),
        })
      else tally[aspects.length === 0 ? 'same' : 'remarked'] += 1
    }
    return tally
  } finally {
    rmSync(folder, { recursive: true })
  }
}

function drawCase(subject: string, number: number, draw: Draw): Case {
  const place = { folder: `/srv/cases/${number}`, name: `c${number}`, id: 20_000 + 2 * number }
  const call = MODULE_CASES[subject]?.(draw, place)
  const drawn =
    call === undefined
      ? PLAYBOOK_CASES[subject]?.(draw, place)
      : { setup: call.setup, tasks: [{ [subject]: call.args }] }
  if (drawn === undefined) throw new Error(`no cases for ${subject}`)
  return { ...drawn, number }
}

function findCaseNumber(text: string): number {
  return Number(/\bcase[ -](\d+)/.exec(text)?.[1])
}

async function askHost<T>(host: LabHost, question: string, input: unknown): Promise<readonly T[]> {
  return JSON.parse(await host.must(`python3 /opt/cases/host.py ${question}`, JSON.stringify(input))) as T[]
}

function takeSnapshots(host: LabHost, cases: readonly Case[]): Promise<readonly State[]> {
  return askHost(
    host,
    'snapshot',
    cases.map(({ number }) => number),
  )
}

function runModules(host: LabHost, cases: readonly Case[]): Promise<readonly Outcome[]> {
  const calls = cases
    .flatMap(({ tasks }) => Object.entries(tasks[0] ?? {}))
    .map(([name, args]) => ({
      module: name.includes('.')
        ? `ansible_collections.${name.replace(/\.(\w+)$/, '.plugins.modules.$1')}`
        : `ansible.modules.${name}`,
      args,
    }))
  return askHost(host, 'modules', calls)
}

function writePlay(cases: readonly Case[], keys: Arguments): string {
  const named = (list: (one: Case) => readonly Arguments[]): readonly Arguments[] =>
    cases.flatMap(one =>
      list(one).map((task, i) => ({
        name: `case ${one.number} ${list(one) === one.tasks ? 'task' : 'handler'} ${i}`,
        ...task,
      })),
    )
  return JSON.stringify([
    { hosts: 'all', ...keys, tasks: named(one => one.tasks), handlers: named(one => one.handlers ?? []) },
  ])
}

async function runPlaybook(lab: Lab, folder: string, cases: readonly Case[]): Promise<readonly Outcome[]> {
  writeFileSync(
    join(folder, 'theirs.yml'),
    writePlay(cases, { ignore_errors: true, gather_subset: ['min', 'hardware', 'network'] }),
  )
  const ssh = `-o UserKnownHostsFile=${lab.knownHostsPath} -o ControlMaster=auto -o ControlPersist=5s`
  const env = {
    ...process.env,
    ANSIBLE_PIPELINING: '1',
    ANSIBLE_SSH_ARGS: ssh,
    ANSIBLE_HOME: folder,
    ANSIBLE_PYTHON_INTERPRETER: '/usr/bin/python3',
    LC_ALL: 'C.UTF-8',
  }
  const { code, out, err } = await command(
    [
      'ansible-playbook',
      '-i',
      `${lab.host('a1').address},`,
      '-u',
      'root',
      '--private-key',
      lab.keyPath,
      'theirs.yml',
    ],
    { cwd: folder, env, timeoutMs: 3_600_000 },
  )
  if (code !== 0) throw new Error(`ansible-playbook ended with ${code}: ${err}${out.slice(-2000)}`)
  const sections = out.split(/^(?:TASK|RUNNING HANDLER) /m)
  return cases.map(({ number }) => {
    const own = sections.filter(section => findCaseNumber(section.slice(0, 30)) === number).join('')
    return /^(fatal|failed):/m.test(own) ? 'failed' : /^changed:/m.test(own) ? 'changed' : 'ok'
  })
}

interface OurRun {
  readonly said: readonly ImportReportEntry[]
  /** The message of each case whose step failed. */
  readonly failures: ReadonlyMap<number, string>
  /** Cases that have something to do in a second plan. */
  readonly pending: ReadonlySet<number>
}

async function importAndApply(lab: Lab, folder: string, cases: readonly Case[]): Promise<OurRun> {
  const io = { cwd: folder, out: () => undefined } as unknown as Io
  writeFileSync(join(folder, 'hosts.ini'), `a2 ansible_host=${lab.host('a2').address} ansible_user=root\n`)
  const imported = importAnsiblePlaybook(
    writePlay(cases, {}),
    { file: 'site.yml', out: 'runbook.yml', inventory: 'hosts.ini', force: true, from: '' },
    io,
  )
  if ('message' in imported) throw new Error(imported.message)
  writeTemplates(imported.templates, folder, io)
  const { playbook } = imported.draft
  const left = new Set(
    imported.said.filter(({ became }) => became === 'left').map(({ at }) => findCaseNumber(at)),
  )
  const failures = new Map<number, string>()
  const run = (steps: readonly OwnStep[], ...words: readonly string[]): ReturnType<typeof runIn> => {
    const ssh = { identityFile: lab.keyPath, knownHosts: [lab.knownHostsPath] }
    writeFileSync(
      join(folder, 'runbook.yml'),
      stringify({ ...playbook, ssh, steps }, { aliasDuplicateObjects: false }),
    )
    return runIn(folder, [...words, 'runbook.yml'], { limitMs: 3_600_000 })
  }
  const isOpen = ({ name = '' }: OwnStep): boolean =>
    !left.has(findCaseNumber(name)) && !failures.has(findCaseNumber(name))
  // A failed step ends the run, so the steps after it get a run of their own.
  for (let steps = (playbook.steps ?? []).filter(isOpen); steps.length > 0;) {
    const { code, out, err } = await run(steps, 'apply', '--yes', '--output', 'json')
    if (code === 0) break
    const failure = out.split('\n').find(line => line.includes('"step-failed"')) ?? ''
    const at = steps.findLastIndex(({ name = '' }) => findCaseNumber(name) === findCaseNumber(failure))
    if (at < 0) throw new Error(`runbook ended with ${code}: ${err.slice(-3000)}${out.slice(-1000)}`)
    failures.set(findCaseNumber(failure), failure.slice(0, 600))
    steps = steps.slice(at + 1)
  }
  const { out, err } = await run((playbook.steps ?? []).filter(isOpen), 'plan', '--format', 'json')
  if (!out.startsWith('{')) throw new Error(err)
  const { outlook } = JSON.parse(out) as {
    readonly outlook: readonly { readonly step: string; readonly will: string }[]
  }
  const pending = outlook.filter(({ will }) => will === 'run').map(({ step }) => findCaseNumber(step))
  return { said: imported.said, failures, pending: new Set(pending) }
}
