// Loads and validates "procedures": playbooks that the user wrote, and that a drill runs instead of a built-in recovery.
import { dirname, isAbsolute, join, relative, resolve } from 'node:path'
import { fetchAndMaskSecrets, listSecretReferences } from '../adapters/secrets/secrets.ts'
import { CommandError } from '../adapters/terminal/exit.ts'
import { rememberInventory } from '../adapters/terminal/inventoryFlag.ts'
import type { Io } from '../adapters/terminal/io.ts'
import { usedHosts } from '../compile/usedHosts.ts'
import { createFinding, type Finding } from '../findings/finding.ts'
import { getOwn } from '../plan/collections.ts'
import type { Drill, ProcedureCall } from '../plan/drill.ts'
import type { Host, Step } from '../plan/step.ts'
import { listUrlPasswords } from '../plan/urlPasswords.ts'
import type { LoadedPlaybook } from '../playbook/read.ts'
import type { Topology } from '../playbook/topology.ts'
import { products } from '../procedures/catalog/products.ts'
import { noteResolvedSecret } from '../run/redact.ts'
import type { Runtime } from '../run/runtime.ts'
import { connectRuntime } from '../workflow/observe/connect.ts'
import { checkPlaybook, loadPlaybookWithValues, type ValidPlaybook } from '../workflow/observe/load.ts'
import { planForEmptyHosts } from '../workflow/observe/observation.ts'
import { checkSecretsCanBeMasked } from '../workflow/apply/planGuards.ts'
import { requireNoErrorFindings } from '../workflow/observe/readHosts.ts'

/** The user's recovery playbooks, keyed by the id of the drill phase that runs each playbook. */
export type Procedures = ReadonlyMap<string, ValidPlaybook>

/**
 * Reads a recovery playbook's secrets and files on the machine that runs runbook. Paths are relative to that playbook's folder.
 */
export type LocalSources = Pick<Runtime, 'secret' | 'file' | 'stream'>

interface CheckedProcedure {
  readonly phase: string
  readonly file: string
  readonly set: readonly string[]
  readonly inventory: string | undefined
  /** The hosts that this drill phase treats as permanently lost. */
  readonly lost: readonly string[]
  readonly checked: LoadedPlaybook
  /** Validation problems. Their paths point into the drill file, not into the recovery playbook. */
  readonly findings: readonly Finding[]
}

/**
 * Validates each recovery playbook ("procedure") that the drill runs, and checks that it uses the same hosts as the cluster.
 * A procedure inherits the cluster's inventory, and the `--set` values for the variables that the procedure declares. Values
 * given in the drill's phase override the `--set` values.
 */
export async function checkProcedures(
  { phases }: Drill,
  drillFile: string,
  { topology: cluster, path: clusterPath, set }: Pick<ValidPlaybook, 'topology' | 'path' | 'set'>,
): Promise<readonly CheckedProcedure[]> {
  const results: CheckedProcedure[] = []
  for (const [i, phase] of phases.entries()) {
    if (!('recipe' in phase) || !phase.procedure) continue
    const { procedure } = phase
    const file = isAbsolute(procedure.file) ? procedure.file : join(dirname(drillFile), procedure.file)
    const inventory =
      cluster.inventory && relative(dirname(file), resolve(dirname(clusterPath), cluster.inventory))
    const { values, checked } = await checkWithValues(file, procedure, set, inventory)
    const help = `give the procedure the hosts and logins of ${cluster.name}, or name another playbook as 'cluster'`
    const findings = (checked.topology ? describeForeignHosts(checked.topology, cluster) : []).map(problem =>
      createFinding('RB0948', ['phases', i, phase.kind, 'procedure'], `${procedure.file} ${problem}`, help),
    )
    results.push({ phase: phase.id, file, set: values, inventory, lost: phase.hosts, checked, findings })
  }
  return results
}

async function checkWithValues(
  file: string,
  procedure: ProcedureCall,
  set: readonly string[],
  inventory?: string,
) {
  const checked = await checkPlaybook(file, [...set, ...procedure.set], inventory)
  const isRefused = (assignment: string): boolean =>
    checked.diagnostics.some(({ message }) => message.startsWith(`--set ${assignment.split('=')[0]}:`))
  const values = [...set.filter(assignment => !isRefused(assignment)), ...procedure.set]
  return { values, checked: set.some(isRefused) ? await checkPlaybook(file, values, inventory) : checked }
}

/**
 * Describes the hosts of a recovery playbook that are not in the cluster or have a different login there. A drill locks and
 * monitors just the cluster's hosts, so the recovery must not touch any other machine.
 */
function describeForeignHosts(procedure: Topology, cluster: Topology): readonly string[] {
  const formatLogin = ({ user, address, port, sudo }: Host): string =>
    `${user}@${address}:${port}${sudo === 'no' ? '' : ' with sudo'}`
  return usedHosts(procedure).flatMap(name => {
    const [own, known] = [getOwn(procedure.hosts, name), getOwn(cluster.hosts, name)]
    if (!own || !known) return `runs on ${name}, which is not a host of ${cluster.name}`
    if (formatLogin(own) === formatLogin(known)) return []
    return `reaches ${name} as ${formatLogin(own)}, but ${cluster.name} reaches it as ${formatLogin(known)}`
  })
}

/** @throws CommandError if a procedure has errors, after printing them */
export async function loadProcedures(checked: readonly CheckedProcedure[], io: Io): Promise<Procedures> {
  const procedures = new Map<string, ValidPlaybook>()
  for (const { phase, file, set, inventory, lost, checked: loaded } of checked) {
    rememberInventory(file, file, inventory)
    const without = lost.filter(host => getOwn(loaded.topology?.hosts ?? {}, host))
    try {
      procedures.set(phase, await loadPlaybookWithValues(relative(io.cwd, file), set, without, io))
    } catch (error) {
      if (!(error instanceof CommandError) || error.exit !== 'invalid') throw error
      const help = `the drill's phase '${phase}' runs this procedure; set its variables under 'with' in that phase`
      throw new CommandError('invalid', error.message, help)
    }
  }
  return procedures
}

const planOffline = ({ topology, digest }: ValidPlaybook) => planForEmptyHosts(topology, digest, products)

/** Lists the ids of the drill phases whose recovery playbook contains a step that prompts the operator. */
export function listPhasesThatAsk(procedures: Procedures = new Map()): readonly string[] {
  const asks = ({ run }: Step): boolean => run.some(op => 'ask' in op)
  return [...procedures].filter(([, one]) => planOffline(one).plan.steps.some(asks)).map(([phase]) => phase)
}

/**
 * Reads and masks the secrets of all procedures, so that a missing one shows before the first fault.
 * @throws CommandError if a secret is missing, or too short to be masked
 */
export async function openLocalSources(
  procedures: Procedures = new Map(),
  io: Io,
): Promise<ReadonlyMap<string, LocalSources>> {
  const sources = new Map<string, LocalSources>()
  for (const [phase, procedure] of procedures) {
    const { topology, folder } = procedure
    const { plan, refs } = planOffline(procedure)
    const secret = await fetchAndMaskSecrets(listSecretReferences([plan.steps, refs]), {
      env: io.env,
      folder,
    })
    requireNoErrorFindings({ findings: checkSecretsCanBeMasked(plan.steps, topology) })
    for (const password of plan.steps.flatMap(listUrlPasswords)) noteResolvedSecret(password)
    const { file, stream } = connectRuntime({ ...topology, folder, products, secret, may: 'look', io })
    sources.set(phase, { secret, file, ...(stream && { stream }) })
  }
  return sources
}
