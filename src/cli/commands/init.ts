import { existsSync, mkdirSync, writeFileSync } from 'node:fs'
import { basename, dirname, join, resolve } from 'node:path'
import { exits, CommandError } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { DEFAULT_PLAYBOOK } from '../../adapters/terminal/options.ts'
import { findSchemaUrl } from '../../adapters/terminal/package.ts'
import { forecastPlan } from '../../plan/forecast.ts'
import { type Draft, renderDraft } from '../../playbook/draft.ts'
import type { SshDefaults } from '../../playbook/generated/schema.gen.ts'
import { products } from '../../procedures/catalog/products.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import { pluralize } from '../../views/layout.ts'
import { adoptCluster, createReadOnlyRuntimeFactory } from '../../workflow/adopt/adopt.ts'
import { listRisks } from '../../findings/finding.ts'
import { loadValidPlaybook } from '../../workflow/observe/load.ts'
import { readHosts } from '../../workflow/observe/readHosts.ts'
import { ignoreOwnFolder } from '../../adapters/terminal/gitignore.ts'
import { readSchema } from './schema.ts'

export interface InitArgs {
  /** SSH URL of the swarm manager from which to read the cluster's setup: ssh://[user@]host[:port]. */
  readonly from?: string
  readonly out?: string
  readonly name?: string
  readonly force: boolean
  readonly balancer?: string
  readonly identityFile?: string
  readonly knownHosts?: string
  readonly sudo?: 'none' | 'nopasswd'
  readonly adminUsername: string
  /** A secret reference such as env:NAME, never the password itself. */
  readonly adminPassword: string
}

/** Generates a playbook from a running cluster, then checks that its plan is empty. Changes nothing on the hosts. */
export async function init(args: InitArgs, io: Io): Promise<number> {
  if (args.from === undefined)
    throw new CommandError(
      'usage',
      'init needs --from with the address of a running cluster',
      'runbook init --from ssh://USER@MANAGER; without a cluster, `runbook new` writes a first playbook',
    )
  const out = args.out ?? DEFAULT_PLAYBOOK
  requireNewFile(out, args.force, io)
  if (!/^(env|file|age|cmd|prompt):./.test(args.adminPassword))
    throw new CommandError(
      'usage',
      '--admin-password takes a reference, not the password itself',
      'env:NAME, file:PATH, cmd:COMMAND or prompt:QUESTION',
    )
  const { address, ssh } = parseManagerUrl(args.from, args)
  const folder = dirname(resolve(io.cwd, out))
  const draft = await adoptCluster(
    {
      address,
      ssh,
      folder,
      admin: { username: args.adminUsername, password: { secret: args.adminPassword } },
      ...(args.name !== undefined && { name: args.name }),
      ...(args.balancer !== undefined && { balancers: parseBalancerList(args.balancer) }),
      head: [
        `Read from ${args.from} by runbook init, ${new Date(io.clock.now()).toISOString().slice(0, 10)}. Nothing was changed there.`,
        'Lines with TODO mark values that could not be read. Review the whole file before you apply it.',
      ],
    },
    createReadOnlyRuntimeFactory(folder, io),
    io,
  )
  writeGeneratedPlaybook(draft, out, io)
  return await checkGeneratedPlaybook(out, io)
}

export function requireNewFile(out: string, force: boolean, io: Io): void {
  if (!force && existsSync(resolve(io.cwd, out)))
    throw new CommandError('usage', `${out} already exists`, 'name another file with --out, or pass --force')
}

/** Writes a generated file, plus a local copy of its JSON schema for editors that cannot download the schema. */
export function writeWithSchema(
  kind: 'playbook' | 'drill' | 'inventory',
  render: (schema: string) => string,
  out: string,
  io: Io,
): void {
  const path = resolve(io.cwd, out)
  const schema = join('.runbook', `${kind}.schema.json`)
  try {
    mkdirSync(join(dirname(path), '.runbook'), { recursive: true })
    ignoreOwnFolder(join(dirname(path), '.runbook'))
    writeFileSync(join(dirname(path), schema), readSchema(kind))
    writeFileSync(path, render((kind === 'playbook' ? findSchemaUrl() : undefined) ?? schema))
  } catch (error) {
    throw new CommandError('usage', `${out} cannot be written: ${(error as Error).message}`)
  }
}

export function writeGeneratedPlaybook(draft: Draft, out: string, io: Io): void {
  writeWithSchema('playbook', schema => renderDraft(draft, schema), out, io)
  const todos = draft.remarks.filter(remark => remark.todo)
  io.out(
    `${basename(out)}: ${pluralize(Object.keys(draft.playbook.hosts).length, 'host')}, ${pluralize(todos.length, 'TODO')} to review\n`,
  )
  for (const { path: keyPath, text } of todos.filter(({ isReported }) => !isReported))
    io.out(`  TODO ${keyPath.join('.')}: ${sanitizeOutput(text)}\n`)
}

/** Checks that the generated playbook matches the cluster, by printing any steps that `apply` would run. */
async function checkGeneratedPlaybook(out: string, io: Io): Promise<number> {
  const playbook = await loadValidPlaybook(out, io)
  const { observation, sessions } = await readHosts(playbook, products, 'look', io)
  await sessions.closeAll()
  const steps = new Map(observation.plan.steps.map(step => [step.id, step]))
  const pending = forecastPlan(observation.plan, observation.facts).filter(
    forecast => forecast.will !== 'hold',
  )
  const errors = [
    ...observation.findings.filter(finding => finding.severity === 'error'),
    ...listRisks([...(playbook.findings ?? []), ...observation.findings]),
  ]
  if (pending.length === 0) io.out('its plan is empty: what it declares is what is there\n')
  else {
    io.out(`applying this playbook would run these steps (${pending.length}); review them first\n`)
    for (const { step, will } of pending) {
      const { title = '', notes = [] } = steps.get(step) ?? {}
      io.out(`  ${will === 'run' ? '+' : '?'} ${title}  [${step}]\n`)
      for (const note of notes) io.out(`      ${sanitizeOutput(note)}\n`)
    }
  }
  for (const { code, message } of errors) io.out(`  error ${code}: ${message}\n`)
  for (const [host, error] of observation.unreachable)
    io.err(`host ${host} could not be reached: ${sanitizeOutput(error.message)}\n`)
  io.err(`next: ${formatCommand({ verb: pending.length === 0 ? 'status' : 'plan', file: out })}\n`)
  if (observation.unreachable.size > 0) return exits.unreachable
  if (errors.length > 0) return exits.refused
  return pending.length === 0 ? exits.ok : exits.changes
}

function parseManagerUrl(
  from: string,
  { identityFile, knownHosts, sudo }: Pick<InitArgs, 'identityFile' | 'knownHosts' | 'sudo'>,
): { readonly address: string; readonly ssh: SshDefaults } {
  const match =
    /^ssh:\/\/(?:([^@:/]+)@)?(\[[0-9A-Fa-f:]+\]|[A-Za-z0-9][A-Za-z0-9.-]*)(?::(\d{1,5}))?\/?$/.exec(from)
  const [, user = 'root', address, port] = match ?? []
  if (address === undefined || Number(port ?? 22) > 65_535)
    throw new CommandError(
      'usage',
      `'${from}' is not a valid SSH address of a manager`,
      'ssh://USER@MANAGER or ssh://USER@MANAGER:PORT',
    )
  const mode = sudo ?? (user === 'root' ? 'none' : 'nopasswd')
  return {
    address: address.replace(/^\[(.*)\]$/, '$1'),
    ssh: {
      user,
      ...(port !== undefined && port !== '22' && { port: Number(port) }),
      ...(identityFile !== undefined && { identityFile }),
      ...(knownHosts !== undefined && { knownHosts: [knownHosts] }),
      ...(mode !== 'none' && { sudo: mode }),
    },
  }
}

function parseBalancerList(text: string): { readonly [name: string]: string } {
  const pairs = text.split(',').map((part): [string, string] => {
    const [, name, address] = /^([A-Za-z0-9][A-Za-z0-9.-]*)=([A-Za-z0-9][A-Za-z0-9.:-]*)$/.exec(part) ?? []
    if (name === undefined || address === undefined)
      throw new CommandError(
        'usage',
        `'${part}' is not a load balancer in the form NAME=ADDRESS`,
        '--balancer lb1=198.51.100.10,lb2=198.51.100.11',
      )
    return [name, address]
  })
  return Object.fromEntries(pairs)
}
