import { dirname, join, relative, resolve } from 'node:path'
import { exits, CommandError } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { chooseInventoryOfEarlierVersion } from '../../workflow/observe/inventories.ts'
import type { Facts } from '../../plan/fact.ts'
import { formatBytes } from '../../plan/size.ts'
import { BUNDLE_LIST } from '../../playbook/resolveBundle.ts'
import { BUNDLED_CHECKOUTS_FOLDER, LOCK_FILE } from '../../playbook/stepLock.ts'
import { listNeededReleases } from '../../procedures/apply/images/wanted.ts'
import { products } from '../../procedures/catalog/products.ts'
import type { Release } from '../../products/images/release.ts'
import { pluralize } from '../../views/layout.ts'
import { makeBundle } from '../../workflow/bundle/make.ts'
import { createSimulatedHosts, planAgainstSimulatedHosts } from '../../workflow/plans/rehearsal.ts'
import { readSnapshot, compilePlanFromSnapshot } from '../../workflow/plans/snapshot.ts'
import { copyGitCheckoutsIntoBundle, restorePinnedCheckouts } from '../../workflow/sharedSteps/pins.ts'
import { loadPlaybookToApply, type ValidPlaybook } from '../../workflow/observe/load.ts'
import { compilePlanOffline } from '../../workflow/observe/observation.ts'

export interface BundleArgs {
  readonly file: string
  /** Output folder. Defaults to the playbook's `bundle` setting, or `bundle` next to the playbook. */
  readonly out?: string
  /** Playbook that describes the hosts' current state, so that the bundle includes every version an upgrade needs. */
  readonly after?: string
  /** Snapshot that describes the hosts' current state, as an alternative to `after`. */
  readonly from?: string
}

/** Builds an offline bundle for installing and upgrading hosts without internet access. Contacts no host. */
export async function bundle(args: BundleArgs, io: Io): Promise<number> {
  if (args.after !== undefined && args.from !== undefined)
    throw new CommandError(
      'usage',
      '--after and --snapshot cannot be combined: both describe the current state of the hosts',
      'leave one of them out',
    )
  const path = resolve(io.cwd, args.file)
  const pins = restorePinnedCheckouts(dirname(path), [path], io)
  const loaded = await loadPlaybookToApply(args.file, io)
  const playbook = withoutBundle(loaded)
  const { topology } = playbook
  const hasResticDownload = 'url' in (topology.backup?.restic?.program ?? {})
  const hasInstallers =
    topology.ucp !== undefined || topology.docker.install !== undefined || hasResticDownload
  if (!hasInstallers && pins.length === 0)
    throw new CommandError(
      'refused',
      `${args.file} has neither UCP nor an engine to install, so there is nothing to bundle`,
      'name a playbook with `ucp:` or `docker.install`',
    )
  const { folder: configuredFolder, store } = loaded.topology.bundle ?? {}
  const folder =
    args.out === undefined
      ? resolve(playbook.folder, configuredFolder ?? 'bundle')
      : resolve(io.cwd, args.out)
  const displayPath = relative(io.cwd, folder) || '.'
  copyGitCheckoutsIntoBundle(playbook.folder, pins, folder)
  for (const { git, version } of pins) io.out(`${displayPath}: steps ${version} of ${git}\n`)
  if (!hasInstallers) {
    io.err(
      `copy ${displayPath} and ${LOCK_FILE} into the playbook's folder; the copy of the bundle must be named '${configuredFolder ?? 'bundle'}'\n`,
    )
    return exits.ok
  }
  const emptyHostFacts = compilePlanOffline(topology, playbook.digest, products).facts
  const wanted = [emptyHostFacts, ...(await loadAssumedHostFacts(playbook, args, io))].flatMap(facts =>
    listNeededReleases(topology, facts),
  )
  const releases = new Map(wanted.map(({ host: _host, ...item }): [string, Release] => [item.image, item]))
  const uploadToBucket =
    store && (await (await import('../../workflow/bundle/store.ts')).openBucket(store, playbook.folder, io))
  const { archives, packages } = await makeBundle(folder, [...releases.values()], topology, io)
  const bytes = [...archives, ...packages].reduce((sum, item) => sum + item.bytes, 0)
  const contents =
    archives.map(item => `${item.product} ${item.version}`).join(', ') ||
    pluralize(packages.length, 'package')
  io.out(`${displayPath}: ${contents}; ${formatBytes(bytes)}\n`)
  const { install, version } = topology.docker
  if (install && !packages.some(({ engine }) => engine === version))
    io.err(
      `the bundle has no packages of Docker Engine ${version}. If a host needs them, put them and their dependencies into ${displayPath}/engine-${version}, and run this command again\n`,
    )
  await uploadToBucket?.([...archives, ...packages], folder)
  const stepsFolder = pins.length === 0 ? '' : ` and ${join(displayPath, BUNDLED_CHECKOUTS_FOLDER)}`
  const copied = store ? join(displayPath, BUNDLE_LIST) + stepsFolder : displayPath
  io.err(
    configuredFolder === undefined
      ? `copy ${displayPath} beside the playbook, and add this line to the playbook: bundle: bundle\n`
      : `copy ${copied} beside the playbook\nnext: ${formatCommand({ verb: 'plan', file: args.file })}\n`,
  )
  return exits.ok
}

async function loadAssumedHostFacts(
  playbook: ValidPlaybook,
  { after: appliedPlaybook, from: snapshotFile }: BundleArgs,
  io: Io,
): Promise<readonly Facts[]> {
  if (snapshotFile !== undefined)
    return [compilePlanFromSnapshot(playbook.topology, playbook.digest, readSnapshot(snapshotFile, io)).facts]
  if (appliedPlaybook === undefined) return []
  chooseInventoryOfEarlierVersion(appliedPlaybook, playbook.path, io.cwd)
  const applied = withoutBundle(await loadPlaybookToApply(appliedPlaybook, io))
  const { simulation } = await createSimulatedHosts(playbook, applied)
  return [(await planAgainstSimulatedHosts(playbook, simulation)).facts]
}

/** Removes the playbook's `bundle` setting, so that an existing bundle does not influence what is downloaded. */
function withoutBundle(playbook: ValidPlaybook): ValidPlaybook {
  const { bundle: _bundle, ...topology } = playbook.topology
  return { ...playbook, topology }
}
