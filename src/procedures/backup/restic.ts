// The steps that prepare hosts for restic. Backups, restores and test restores all use them, on each host that runs restic.
import type { Context, Product } from '../../compile/product.ts'
import { listBackupRecordQueries } from '../../diagnosis/backupFreshness.ts'
import { createFinding, type Finding } from '../../findings/finding.ts'
import { installByFamilyOp } from '../../os/packages.ts'
import { scriptOp } from '../../os/scriptCall.ts'
import { NO_UNDO, stepDefaults } from '../../os/steps.ts'
import { chainSteps } from '../../plan/dependencies.ts'
import { factQuery, type Facts, lookUpAnswer } from '../../plan/fact.ts'
import { showValue } from '../../plan/show.ts'
import type { HostName, Op, Step } from '../../plan/step.ts'
import { isVersionAtLeast } from '../../plan/version.ts'
import type { ResticSpec } from '../../playbook/restic.ts'
import type { Topology } from '../../playbook/topology.ts'
import { ARCHIVE_TIMEOUT_SECONDS } from '../../products/backupSets/limits.ts'
import { BUNDLE_HELP } from '../../products/images/bundled.ts'
import { buildResticCommand, findResticUse, INSTALL_PROGRAM } from '../../products/restic/commands.ts'
import {
  BUNDLED_RESTIC,
  findRepositoryFolder,
  MIN_VERSION,
  PROGRAM_FOLDER,
  resticProgramFact,
} from '../../products/restic/facts.ts'
import { identifyRepository } from '../../products/backupSets/snapshot.ts'
import { buildFetchOp } from '../../steps/kinds/download.ts'

/**
 * One place in the plan where restic runs. `snapshot` is the restic snapshot that is read there, or undefined if restic writes.
 */
interface ResticUse {
  readonly step: Step
  readonly host: HostName
  readonly snapshot: string | undefined
}

/** How a host gets restic, or why it cannot. */
type Installation = { readonly from: string; readonly run: readonly Op[] } | { readonly obstacle: Finding }

const NEW_PROGRAM = `${PROGRAM_FOLDER}/restic.new`

/**
 * Returns `steps`, preceded by steps that install restic and open the restic repository on each host that needs it.
 * @param owner a name that is appended to the ids of the new steps to make them unique
 */
export function addResticSetup(context: Context, steps: readonly Step[], owner: string): readonly Step[] {
  const uses = listResticUses(steps)
  const unordered = buildSetupSteps(context, uses, owner)
  if (unordered.length === 0) return steps
  // If the steps write to the repository, set up one host at a time, because the first host may have to create the repository.
  const onlyReads = uses.every(({ snapshot }) => snapshot !== undefined)
  const groups = onlyReads ? [...Map.groupBy(unordered, ({ host }) => host).values()] : [unordered]
  const chains = groups.map(group => chainSteps(context.after, group))
  const lastIds = chains.flatMap(chain => chain.at(-1)?.id ?? [])
  const ids = new Set(steps.map(({ id }) => id))
  const isFirst = ({ needs }: Step): boolean => !needs.some(id => ids.has(id))
  const afterSetup = (step: Step): Step => ({ ...step, needs: [...step.needs, ...lastIds] })
  return [...chains.flat(), ...steps.map(step => (isFirst(step) ? afterSetup(step) : step))]
}

/** Makes a product's plan install restic before the steps that use it. Adds an error if restic cannot be installed on a host. */
export function withResticSetup(product: Product): Product {
  const { converge } = product.planners
  return {
    ...product,
    planners: {
      ...product.planners,
      converge: context => addResticSetup(context, converge(context), product.name),
    },
    findings: (topology, facts) => [
      ...product.findings(topology, facts),
      ...checkResticCanRun(topology, facts, listResticUses(converge({ topology, facts, after: [] }))),
    ],
  }
}

/** How long restic.sh waits by default if the repository is locked. */
const DEFAULT_LOCK_SECONDS = 120

/**
 * Makes the run wait longer for a locked restic repository, for example while `restic check` runs.
 * Only the step that opens the repository waits, because later steps may have stopped a service.
 */
export function withResticLockTimeout(product: Product, seconds: number): Product {
  if (seconds <= DEFAULT_LOCK_SECONDS) return product
  const withWait = (op: Op): Op => {
    if (!('exec' in op)) return op
    const env = { ...op.exec.env, RB_RESTIC_LOCK_WAIT: `${seconds}s` }
    return { ...op, exec: { ...op.exec, env }, timeoutSeconds: op.timeoutSeconds + seconds }
  }
  const converge = (context: Context) =>
    product.planners
      .converge(context)
      .map(step => (step.kind === 'restic.open' ? { ...step, run: step.run.map(withWait) } : step))
  return { ...product, planners: { ...product.planners, converge } }
}

function listResticUses(steps: readonly Step[]): readonly ResticUse[] {
  const uses: ResticUse[] = []
  for (const step of steps)
    for (const op of step.run) {
      const use = findResticUse(op)
      const host = ('on' in op ? op.on : undefined) ?? step.host
      if (use) uses.push({ ...use, step, host })
    }
  return uses
}

export function checkResticCanRun(
  topology: Topology,
  facts: Facts,
  uses: readonly Pick<ResticUse, 'host'>[],
): readonly Finding[] {
  const hosts = [...new Set(uses.map(({ host }) => host))]
  const isBackupInRestic = hosts.length > 0
  if (isBackupInRestic && !topology.backup?.restic) {
    const message = "the backup's data is in a restic repository, but the playbook names no repository"
    const help = "add 'backup.restic'; copy it from the playbook in the backup's papers.tar"
    return [createFinding('RB0571', ['backup'], message, help)]
  }
  const installations = hosts.map(host => chooseInstallation(topology, facts, host))
  return installations.filter(installation => 'obstacle' in installation).map(({ obstacle }) => obstacle)
}

function chooseInstallation({ backup, bundle }: Topology, facts: Facts, host: HostName): Installation {
  const { isUsable, offered } = lookUpAnswer(factQuery(resticProgramFact, host), facts) ?? {}
  const program = backup?.restic?.program
  const refuse = (why: string, help: string): Installation => {
    const message = `${host} needs restic ${MIN_VERSION} or later, and ${why}`
    return { obstacle: createFinding('RB0570', ['backup', 'restic'], message, help) }
  }
  const fromDistribution = { from: 'from the distribution', run: [buildInstallPackageOp('restic')] }
  const isOfferNewEnough = offered !== undefined && isVersionAtLeast(offered, MIN_VERSION)
  // Hosts that use an offline bundle cannot reach their package repositories.
  // For them, prefer the restic binary that the playbook gives as `program`.
  if (isUsable || (isOfferNewEnough && !(bundle && program))) return fromDistribution
  if (!program && offered === undefined) return fromDistribution
  if (!program)
    return refuse(
      `its distribution has ${offered}`,
      "add 'program: { url, sha256 }' to 'backup.restic', with a file and its checksum from https://github.com/restic/restic/releases",
    )
  const { sha256 } = program
  const install = scriptOp(INSTALL_PROGRAM, 'runbook-restic-install', [NEW_PROGRAM, sha256], 120)
  if ('url' in program && !bundle) {
    const unpacker = program.url.endsWith('.bz2') ? [buildInstallPackageOp('bzip2')] : []
    return {
      from: `from ${program.url}`,
      run: [...unpacker, buildFetchOp(program.url, NEW_PROGRAM, sha256), install],
    }
  }
  const bundled = bundle?.packages.find(one => one.engine === BUNDLED_RESTIC && one.sha256 === sha256)
  const local = 'file' in program ? program : bundled
  if (!local) return refuse('the bundle does not contain restic', BUNDLE_HELP)
  if (local.bytes === undefined)
    return refuse(`${local.file} does not exist`, 'put that file beside the playbook')
  const send = {
    send: local.file,
    sha256,
    bytes: local.bytes,
    to: NEW_PROGRAM,
    mode: '0600',
    timeoutSeconds: 1800,
  }
  return { from: `from ${local.file}`, run: [send, install] }
}

const buildInstallPackageOp = (name: string): Op =>
  installByFamilyOp({ debian: [name], redHat: [name], suse: [name] }, 900)

export function buildInstallResticStep(
  { topology, facts }: Pick<Context, 'topology' | 'facts'>,
  host: HostName,
  owner: string,
): Step {
  const installation = chooseInstallation(topology, facts, host)
  const { from = '', run = [] } = 'obstacle' in installation ? {} : installation
  return {
    ...stepDefaults,
    id: `restic.install@${host}:${owner}`,
    kind: 'restic.install',
    title: `Install restic on ${host}, ${from}`,
    section: 'Backup',
    host,
    needs: [],
    run,
    goal: [{ ...factQuery(resticProgramFact, host), is: { isUsable: true } }],
    withinSeconds: 10,
    takes: { p50Seconds: 10, p90Seconds: 120 },
  }
}

/** Lists the user's own `mount` steps that mount the folder of the restic repository, or one of its parent folders. */
export function listRepositoryMounts({ backup }: Topology, steps: readonly Step[]): readonly Step[] {
  const folder = backup?.restic && findRepositoryFolder(backup.restic)
  if (folder === undefined) return []
  const hasFolder = (path: string): boolean => `${folder}/`.startsWith(`${path}/`)
  return steps.filter(({ kind, touches }) => kind === 'step.mount' && touches?.paths?.some(hasFolder))
}

function buildSetupSteps(
  { topology, facts }: Context,
  uses: readonly ResticUse[],
  owner: string,
): readonly Step[] {
  const restic = topology.backup?.restic
  if (!restic) return []
  return [...Map.groupBy(uses, ({ host }) => host)].flatMap(([host, usesOnHost], index): readonly Step[] => {
    const goals = usesOnHost.map(({ step }) => step.goal)
    const common = {
      ...stepDefaults,
      section: usesOnHost[0]?.step.section ?? '',
      host,
      needs: [],
      withinSeconds: 10,
      undo: NO_UNDO,
      ...(goals.every(goal => goal.length > 0) && { onlyFor: goals.flat() }),
    }
    const snapshots = [...new Set(usesOnHost.flatMap(({ snapshot }) => snapshot ?? []))]
    // Only the first host may create the repository. If a later host finds none, it sees a different folder than the first.
    const mayCreate = index === 0 && !wasRepositoryUsed(topology, facts, restic)
    const writeAccess = mayCreate ? 'create' : 'write'
    const purpose = snapshots.length > 0 ? 'read' : writeAccess
    const open = buildResticCommand(restic, 'open', [purpose, ...snapshots])
    return [
      { ...buildInstallResticStep({ topology, facts }, host, owner), ...common },
      {
        ...common,
        id: `restic.open@${host}:${owner}`,
        kind: 'restic.open',
        title: `Open the restic repository on ${host}${purpose === 'create' ? ', or create it' : ''}`,
        notes: [showValue(restic.repository)],
        run: [{ exec: open, timeoutSeconds: ARCHIVE_TIMEOUT_SECONDS }],
        goal: [],
        takes: { p50Seconds: 2, p90Seconds: 30 },
      },
    ]
  })
}

/**
 * True if the hosts have a record of a backup to this repository. If the repository is missing, creating it would hide that loss.
 */
function wasRepositoryUsed(topology: Topology, facts: Facts, restic: ResticSpec): boolean {
  const records = listBackupRecordQueries(topology).flatMap(query => lookUpAnswer(query, facts) ?? [])
  return records.some(record => record.restic === identifyRepository(restic))
}
