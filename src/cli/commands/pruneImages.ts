// Removes old Docker images of the playbook's stacks. This has to work on a full disk, so it neither locks the hosts nor runs its
// commands as background jobs, both of which need disk space.
import { PassThrough } from 'node:stream'
import { noteChangedHost } from '../../adapters/terminal/changeLog.ts'
import { CommandError, exits } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { listClusterManagers } from '../../compile/clusterSpec.ts'
import { type Session, Unreachable } from '../../hosts/session.ts'
import { lookUpAnswer } from '../../plan/fact.ts'
import type { HostName } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { allServicesQuery } from '../../products/stacks/allServices.ts'
import { readDeclaredStack } from '../../products/stacks/declared.ts'
import { LIST_IMAGES, listOldImages, type OldImage } from '../../products/stacks/oldImages.ts'
import { releasesQuery } from '../../products/stacks/releases.ts'
import { readLeases } from '../../run/leaseState.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import { type Connection, openHostSessions } from '../../workflow/observe/hostSessions.ts'
import { readMissingFacts } from '../../workflow/observe/knownLoss.ts'
import { loadValidPlaybook } from '../../workflow/observe/load.ts'
import { formatLease } from '../../workflow/runs/lock.ts'
import { requireConfirmation } from './confirm.ts'

interface PruneImagesArgs {
  readonly file: string
  readonly yes: boolean
  readonly dryRun?: boolean
}

const TIMEOUT_MS = 600_000

class DockerFailed extends Error {}

export async function pruneImages({ file, yes, dryRun }: PruneImagesArgs, io: Io): Promise<number> {
  if (!dryRun && !yes && !io.interactive)
    throw new CommandError(
      'usage',
      'cannot ask for confirmation without a terminal',
      'add --yes or --dry-run',
    )
  const { topology, folder } = await loadValidPlaybook(file, io)
  if (!topology.stacks?.length)
    throw new CommandError(
      'usage',
      `${file} has no stacks`,
      '`docker image prune` on a host removes other images',
    )
  await using connection = await openHostSessions(topology, folder, io, undefined, dryRun ? 'look' : 'change')
  let code: number = exits.ok
  /** Runs `send` on a host. If Docker fails or the host is unreachable, prints the error and returns undefined. */
  const ask = async <T>(host: HostName, send: (session: Session) => Promise<T>): Promise<T | undefined> => {
    try {
      return await send(await connection.sessions.to(host))
    } catch (error) {
      if (error instanceof DockerFailed) {
        io.err(`${host}: ${sanitizeOutput(error.message)}\n`)
        code = exits.failed
      } else if (error instanceof Unreachable) {
        io.err(`${sanitizeOutput(error.message)}\n`)
        code = exits.unreachable
      } else throw error
      return undefined
    }
  }
  const { released, alsoKept } = await readKeptImages(topology, connection)
  await warnOfRuns(topology.docker.hosts, connection, io)
  const listOld = async (session: Session) => listOldImages(await listImages(session), released, alsoKept)
  for (const host of topology.docker.hosts) {
    const old = await ask(host, listOld)
    if (!old) continue
    io.out(`${host}: ${formatNames(old) || 'no old image found'}\n`)
    if (dryRun || old.length === 0) continue
    if (!yes) await requireConfirmation(`Remove them from ${host}?`, io)
    noteChangedHost(host)
    if (await ask(host, session => removeImages(session, old, listOld))) io.out(`${host}: removed\n`)
  }
  return code
}

const formatNames = (images: readonly OldImage[]): string =>
  sanitizeOutput([...new Set(images.map(({ name }) => name))].join(', '))

/**
 * Warns if another run holds a lock on the hosts. That run may be deploying a stack whose new images are not yet on our list of
 * images to keep, so we could delete them.
 */
async function warnOfRuns(hosts: readonly HostName[], { sessions }: Connection, io: Io): Promise<void> {
  const { leases } = await readLeases(hosts, sessions)
  const lease = leases.find(({ state }) => state === 'held' || state === 'interrupted')
  if (lease === undefined) return
  io.err(
    `warning: ${formatLease(lease)}\nIf that run is deploying a stack, its new images may be mistaken for unused images.\n`,
  )
}

async function listImages(session: Session): Promise<string> {
  const argv = ['sh', '-c', LIST_IMAGES, 'runbook-stack-local-images']
  const [exit] = await session.probe([{ argv, env: {} }], { timeoutMs: TIMEOUT_MS })
  if (exit?.code !== 0) throw new DockerFailed(exit?.stderr.trim() || 'Docker does not answer')
  return exit.stdout
}

/**
 * Removes images in two rounds, because a tag can remain after we have removed the image's digest reference. To check for success
 * we list the images again, instead of trusting the exit code: `docker image rm` also fails for a name that has already
 * disappeared along with another name of the same image.
 */
async function removeImages(
  session: Session,
  old: readonly OldImage[],
  listOld: (session: Session) => Promise<readonly OldImage[]>,
): Promise<true> {
  let left = old
  let reason = ''
  for (let round = 0; round < 2; round += 1) {
    const argv = ['docker', 'image', 'rm', ...new Set(left.map(({ reference }) => reference))]
    // `session.stream` is optional because the read-only sessions of a dry run do not provide it.
    const exit = await session.stream?.({ argv, env: {} }, new PassThrough().resume(), TIMEOUT_MS)
    reason = exit?.stderr.trim() ?? ''
    left = await listOld(session)
    if (left.length === 0) return true
  }
  throw new DockerFailed(`could not remove ${formatNames(left)}\n${reason}`.trim())
}

async function readKeptImages(topology: Topology, connection: Connection) {
  const { stacks = [] } = topology
  const declared = stacks.flatMap(stack => readDeclaredStack(topology, stack).services)
  for (const manager of listClusterManagers(topology)) {
    const queries = stacks.map(({ name }) => releasesQuery(name, manager))
    const facts = await readMissingFacts([...queries, allServicesQuery(manager)], new Map(), [], connection)
    const releases = queries.map(query => lookUpAnswer(query, facts))
    const services = lookUpAnswer(allServicesQuery(manager), facts)
    if (!services || !releases.every(Boolean)) continue
    return {
      released: releases.flatMap(list => list ?? []).flatMap(({ images }) => Object.values(images)),
      alsoKept: [
        ...services.map(({ image }) => image),
        ...declared.map(({ spec }) => spec.TaskTemplate.ContainerSpec.Image),
      ],
    }
  }
  throw new CommandError(
    'unreachable',
    'no manager could list the retained releases, so nothing was removed',
    '`runbook status FILE` shows why',
  )
}
