import { sanitizeOutput } from '../../views/clean.ts'
import { existsSync, readdirSync, rmSync } from 'node:fs'
import { join, relative, resolve } from 'node:path'
import { exits, CommandError } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { findOrUnpackExamplesFolder } from '../../adapters/terminal/package.ts'
import { findSandbox } from '../../adapters/terminal/sandbox.ts'
import { rememberInventory } from '../../adapters/terminal/inventoryFlag.ts'
import { pluralize } from '../../views/layout.ts'
import { stopServer } from '../../workflow/sandbox/control.ts'
import type { BreakablePart } from '../../workflow/sandbox/machines.ts'
import { readState, writeState } from '../../workflow/sandbox/state.ts'
import { listBasesOfPlaybook } from '../../workflow/observe/environments.ts'
import { enterSandbox } from '../sandbox/io.ts'

const FOLDER = 'sandbox'
const DEFAULT_IMAGE = 'team/app:latest'

/** Returns the sandbox folder that contains the current directory. Otherwise looks for a sandbox in the default subfolder. */
function findNearestSandbox({ cwd }: Io): string | undefined {
  return findSandbox(cwd) ?? findSandbox(join(cwd, FOLDER))
}

function openSandbox(io: Io) {
  const folder = findNearestSandbox(io)
  const settings = folder === undefined ? undefined : readState(folder, 'settings')
  if (folder === undefined || settings === undefined)
    throw new CommandError('usage', 'there is no sandbox with hosts here', 'runbook sandbox up [PLAYBOOK]')
  const isInside = findSandbox(io.cwd) === folder
  const advise = (verb: string, playbook = settings.playbook): string => {
    const file = relative(isInside ? io.cwd : folder, join(folder, playbook))
    if (playbook === settings.playbook) rememberInventory(join(folder, playbook), file, settings.inventory)
    return `next: ${isInside ? '' : `cd ${FOLDER} && `}${formatCommand({ verb, file })}\n`
  }
  return { folder, settings, advise, callServer: enterSandbox(folder, io).callServer }
}

export async function sandboxUp(
  args: { readonly file?: string; readonly bare: boolean },
  io: Io,
): Promise<number> {
  const found = findNearestSandbox(io)
  const settings = found === undefined ? undefined : readState(found, 'settings')
  if (found === undefined || settings === undefined) await createSandbox(found, args, io)
  else {
    if (args.file !== undefined || args.bare)
      io.err(
        `the sandbox ${found} already exists, so its hosts and its ${settings.playbook} are reused; delete the folder to start over\n`,
      )
    writeState(found, 'settings', { ...settings, isUp: true })
  }
  const sandbox = openSandbox(io)
  const path = join(sandbox.folder, sandbox.settings.playbook)
  const copy = [path, ...listBasesOfPlaybook(path)].map(file => relative(io.cwd, file)).join(' or ')
  io.err(`the sandbox reads only its own copy of the playbook:\n  edit ${copy}, not the original\n`)
  return sandboxStatus({ isBare: args.bare && settings === undefined }, io)
}

/**
 * Creates a sandbox, which is a folder in which all commands act on simulated hosts.
 * @param existing a sandbox folder that has no simulated hosts yet, for example because it was just cloned
 */
async function createSandbox(
  existing: string | undefined,
  { file, bare }: { readonly file?: string; readonly bare: boolean },
  io: Io,
): Promise<void> {
  const { copyPlaybook, createSandboxHosts } = await import('../../workflow/sandbox/create.ts')
  const folder = existing ?? join(io.cwd, FOLDER)
  const given = resolve(io.cwd, file ?? 'runbook.yml')
  const path =
    file !== undefined || existsSync(given) ? given : join(findOrUnpackExamplesFolder(), 'dtr-ha.yml')
  if (!existsSync(path))
    throw new CommandError('usage', `there is no file '${file ?? ''}'`, 'runbook new writes a playbook')
  if (findSandbox(path) === folder) return createSandboxHosts(folder, relative(folder, path), bare, io)
  if (existsSync(folder) && readdirSync(folder).length > 0)
    throw new CommandError(
      'usage',
      `${folder} already exists and is not empty`,
      'move the folder away; or, if it is a sandbox, name a playbook inside it',
    )
  try {
    await createSandboxHosts(folder, await copyPlaybook(path, folder, io.set), bare, io)
  } catch (error) {
    rmSync(folder, { recursive: true, force: true })
    throw error
  }
}

export async function sandboxStatus({ isBare }: { readonly isBare?: boolean }, io: Io): Promise<number> {
  const { callServer, advise } = openSandbox(io)
  const { count, outages } = await callServer('describe')
  io.out(`the sandbox is up, with ${pluralize(count, `${isBare ? 'bare ' : ''}simulated host`)}\n`)
  for (const { name, state } of outages) io.out(`  ${name}: ${state}\n`)
  io.out(advise(isBare ? 'apply' : 'status'))
  return exits.ok
}

export async function sandboxDown(_: object, io: Io): Promise<number> {
  const { folder, settings } = openSandbox(io)
  await stopServer(folder)
  writeState(folder, 'settings', { ...settings, isUp: false })
  io.out('the sandbox is down; runbook sandbox up brings its hosts back as they are now\n')
  return exits.ok
}

/** Splits comma-separated host names, so that `a,b` works here just as it does in `--without`. */
const splitNames = (names: readonly string[] = []): readonly string[] =>
  names.flatMap(name => name.split(','))

export async function sandboxBreak(
  { part, names }: { readonly part: BreakablePart; readonly names?: readonly string[] },
  io: Io,
): Promise<number> {
  const { callServer, advise } = openSandbox(io)
  io.out(`${await callServer('break', { part, names: splitNames(names) })}\n`)
  io.out(advise('status', await callServer('findPlaybook', splitNames(names))))
  return exits.ok
}

export async function sandboxRepair(
  { names }: { readonly names?: readonly string[] },
  io: Io,
): Promise<number> {
  const { callServer, advise } = openSandbox(io)
  const repaired = await callServer('repair', splitNames(names))
  io.out(repaired.length === 0 ? 'nothing to switch on\n' : `${repaired.join(', ')}: running again\n`)
  io.out(advise('status', await callServer('findPlaybook', repaired)))
  return exits.ok
}

async function requestImage(verb: 'push' | 'pull', image: string, io: Io): Promise<number> {
  const digest = await openSandbox(io).callServer('request', { verb, image })
  io.out(`${verb}ed ${image} (${digest.slice(0, 19)})\n`)
  return exits.ok
}

type ImageArgs = { readonly image?: string }
export const sandboxPush = ({ image = DEFAULT_IMAGE }: ImageArgs, io: Io) => requestImage('push', image, io)
export const sandboxPull = ({ image = DEFAULT_IMAGE }: ImageArgs, io: Io) => requestImage('pull', image, io)

export async function sandboxData(
  { volume, rows = [] }: { readonly volume: string; readonly rows?: readonly string[] },
  io: Io,
): Promise<number> {
  const all = await openSandbox(io).callServer('data', { volume, rows: rows.map(String) })
  io.out(`${sanitizeOutput(`${volume}: ${all.join(', ') || 'no rows'}`)}\n`)
  return exits.ok
}

export async function sandboxServe(_: object, io: Io): Promise<number> {
  const { folder } = openSandbox(io)
  const { serveSandbox } = await import('../../workflow/sandbox/server.ts')
  const { ended } = await serveSandbox(folder)
  io.out(`serving ${folder}\n`)
  await ended
  // Exit explicitly, because simulated commands that are still waiting could keep the process alive.
  return process.exit(exits.ok)
}
