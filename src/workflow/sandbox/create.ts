import { existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { isIPv4 } from 'node:net'
import { dirname, isAbsolute, join, relative, resolve } from 'node:path'
import { getSandboxSecretsPath, makeUpSecret } from '../../adapters/secrets/madeUp.ts'
import { CommandError } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { SANDBOX_NOTE } from '../../adapters/terminal/sandbox.ts'
import { getInventory, rememberInventory } from '../../adapters/terminal/inventoryFlag.ts'
import { loadPlaybook } from '../../playbook/read.ts'
import type { Topology } from '../../playbook/topology.ts'
import { RULES_FILE } from '../approvals/approvalRules.ts'
import { getRecordPath, listRecordHosts, sealRecord } from '../../diagnosis/record.ts'
import { canonicalJson } from '../../plan/canonical.ts'
import type { Simulation } from '../../simulator/simulation.ts'
import { createSimulatedHosts } from '../plans/rehearsal.ts'
import { loadPlaybookToApply, type ValidPlaybook } from '../observe/load.ts'
import { listPlaybookFiles } from '../observe/playbookFiles.ts'
import { makeUpCertificate } from './certificate.ts'
import { addMachines } from './machines.ts'
import { createStateFolder, type SandboxHosts, writeState } from './state.ts'
import { listMachines } from '../../diagnosis/machines.ts'

const NOTE = `This folder is a sandbox. Each runbook command that starts in it works on simulated hosts,
with made-up secrets, and cannot reach anything real. To remove it: runbook sandbox down, then delete the folder.
`

/** Marks a folder as a sandbox, and copies a playbook and the files that it reads into it. Returns the copy's path. */
export async function copyPlaybook(
  path: string,
  folder: string,
  set: readonly string[] = [],
): Promise<string> {
  const inventory = getInventory(path)
  const names = new Set([RULES_FILE, ...(await listPlaybookFiles(path, set, inventory))])
  const files = [...names].filter(name => !isAbsolute(name)).map(name => resolve(dirname(path), name))
  // Copy from the common parent folder of all files, so that a path such as ../files stays inside the sandbox.
  let root = dirname(path)
  while (files.some(file => relative(root, file).startsWith('../'))) root = dirname(root)
  mkdirSync(folder, { recursive: true })
  writeFileSync(join(folder, SANDBOX_NOTE), NOTE)
  const { hostsFile } = loadPlaybook(path, undefined, set, false, inventory)
  for (const file of files) {
    const stat = statSync(file, { throwIfNoEntry: false })
    const copy = join(folder, relative(root, file))
    if (stat?.isDirectory()) mkdirSync(copy, { recursive: true })
    else if (hostsFile && file === resolve(dirname(path), hostsFile.name))
      writeFile(copy, hostsFile.withoutSecrets)
    // Write new files, because copies would inherit the permissions of a read-only installation.
    else if (stat?.isFile()) writeFile(copy, readFileSync(file), stat.mode | 0o200)
  }
  const copied = relative(root, path)
  rememberInventory(join(folder, copied), copied, inventory)
  return copied
}

function writeFile(path: string, content: string | Uint8Array, mode = 0o644): void {
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, content, { mode })
}

/**
 * Gives the sandbox's playbook a made-up licence if it lacks one, and made-up certificates. These replace the copies of the
 * real certificates, whose private keys stay out of the sandbox. Returns the names of the made-up files.
 */
function makeUpFiles(folder: string, playbook: string, set: readonly string[] = []): readonly string[] {
  const path = join(folder, playbook)
  let topology: Topology | undefined
  loadPlaybook(path, resolved => ((topology = resolved), []), set, false, getInventory(path))
  if (topology === undefined) return []
  const { hosts, ucp, dtr, registry, loadBalancer: balancer, docker } = topology
  const specs = [ucp, dtr, registry].flatMap(section => section?.certificates ?? [])
  const urls = [dtr?.externalUrl, registry?.externalUrl].flatMap(
    url => /\/\/([^/:[]+)/.exec(url ?? '')?.[1] ?? [],
  )
  const { cert, key } = makeUpCertificate([
    ...urls,
    ...(ucp?.sans ?? []),
    ...[balancer?.ucp, balancer?.dtr, balancer?.registry].flatMap(pool => pool?.name ?? []),
    ...Object.values(hosts).map(({ address }) => address),
    // UCP's certificate must also name the managers that are added later.
    ...new Set((ucp?.managers ?? []).flatMap(name => listAddressesInSlash24(hosts[name]?.address ?? ''))),
  ])
  const isInside = (name: string): boolean => resolve(dirname(path), name).startsWith(`${folder}/`)
  const replaced = specs.filter(spec => isInside(spec.ca.file) && isInside(spec.cert.file))
  const missing = [ucp?.license, docker.install?.key].flatMap(local =>
    local && isInside(local.file) && !existsSync(resolve(dirname(path), local.file)) ? local.file : [],
  )
  const certificates = replaced.flatMap(spec => [spec.ca.file, spec.cert.file])
  for (const name of certificates) writeFile(resolve(dirname(path), name), cert)
  for (const name of missing) writeFile(resolve(dirname(path), name), 'made up for the sandbox\n')
  const secrets = Object.fromEntries(replaced.map(spec => [spec.key.secret, key]))
  writeFile(getSandboxSecretsPath(folder), `${JSON.stringify(secrets, undefined, 2)}\n`, 0o600)
  return [...new Set([...certificates, ...missing])]
}

function listAddressesInSlash24(address: string): readonly string[] {
  return isIPv4(address) ? Array.from({ length: 254 }, (_, i) => address.replace(/\d+$/, String(i + 1))) : []
}

/** Creates the simulated hosts for a playbook in the sandbox. Unless `isBare` is set, the playbook is already applied to them. */
export async function createSandboxHosts(
  folder: string,
  file: string,
  isBare: boolean,
  io: Io,
): Promise<void> {
  createStateFolder(folder)
  const madeUp = makeUpFiles(folder, file, io.set)
  const loaded = await loadPlaybookToApply(file, { ...io, cwd: folder })
  const playbook = { ...loaded, secret: (reference: string) => makeUpSecret(folder, reference) }
  const appliedPlaybook = isBare ? undefined : playbook
  const { simulation } = await createSimulatedHosts(playbook, appliedPlaybook).catch((error: unknown) => {
    if (!(error instanceof CommandError)) throw error
    const help = 'add --bare, then watch `runbook apply` in the sandbox'
    throw new CommandError(error.exit, error.message, help)
  })
  if (!isBare) addRecordOfApplyToHosts(simulation, playbook, io)
  // Real hosts may have user accounts that the playbook does not create, so the simulation accepts unknown user names.
  simulation.shared['assumesAccounts'] = true
  const hosts: SandboxHosts = { simulation, machines: {}, commands: {} }
  addMachines(hosts, playbook.topology)
  writeState(folder, 'hosts', hosts)
  writeState(folder, 'settings', { playbook: file, inventory: playbook.topology.inventory, isUp: true })
  if (madeUp.length > 0) io.err(`created dummy files for the sandbox: ${madeUp.join(', ')}\n`)
}

function addRecordOfApplyToHosts({ hosts }: Simulation, { topology, cluster }: ValidPlaybook, io: Io): void {
  if (!cluster) return
  const at = new Date(io.clock.now()).toISOString()
  const machines = listMachines(topology)
  const applied = {
    sections: cluster.sections,
    machines,
    run: 'sandbox',
    at,
    by: 'sandbox up',
    isWhole: true,
  }
  const content = `${canonicalJson(sealRecord({ revision: 1, applied }))}\n`
  for (const { files } of listRecordHosts(topology).flatMap(host => hosts[host] ?? []))
    files[getRecordPath(topology.name)] = { content, mode: '0600' }
}
