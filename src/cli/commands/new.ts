import { existsSync } from 'node:fs'
import { basename, dirname, join, relative, resolve } from 'node:path'
import { CommandError, exits } from '../../adapters/terminal/exit.ts'
import { formatFlagName } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { DEFAULT_PLAYBOOK } from '../../adapters/terminal/options.ts'
import { formatInventoryFlag } from '../../adapters/terminal/inventoryFlag.ts'
import { loadValidPlaybook } from '../../workflow/observe/load.ts'
import { askDrill } from '../new/firstDrill.ts'
import { askPlaybook, PLAYBOOK_KINDS } from '../new/firstPlaybook.ts'
import { askChoice, createAsk } from '../new/questions.ts'
import { requireNewFile, writeWithSchema } from './init.ts'
import { validate } from './validate.ts'
import { askSparePlaybook, SPARE_PLAYBOOK } from '../new/spareDrill.ts'
import { BACKUP_KEY_FILE, ENCRYPT_SETTING } from '../../products/backupSets/key.ts'
import { formatInlineYaml } from '../../playbook/inlineYaml.ts'
import { CERTIFICATE_FILES, CERTIFICATES_SETTING, writeRegistryCertificate } from '../new/certificate.ts'
import { writeBackupKey } from '../new/backupKey.ts'

interface NewArgs {
  readonly playbook: string
  readonly out?: string
  readonly force: boolean
  readonly yes: boolean
  /** Any other flag answers one of the interactive questions, which is then not asked. */
  readonly [flag: string]: unknown
}

const KINDS = {
  ...PLAYBOOK_KINDS,
  drill: { about: 'a disaster-recovery drill for a playbook that you have', flags: ['scenario', 'hosts'] },
  key: { about: 'a key that encrypts the backups of a playbook that you have', flags: [] as string[] },
  certificate: {
    about: 'a self-signed certificate for the open-source registry of a playbook that you have',
    flags: [] as string[],
  },
}

/** Writes a first playbook or drill from flags and answers, and validates it. Contacts no host. */
export async function writeFirstFile(args: NewArgs, io: Io): Promise<number> {
  const ask = createAsk(args, io.interactive && !args.yes, io)
  const kind = await askChoice(ask, 'kind', 'What do you want to write?', KINDS)
  requireFlagsOfKind(kind, args)
  if (kind === 'key') {
    await writeBackupKey(args.out ?? BACKUP_KEY_FILE, io)
    io.out(
      `  TODO make sure that 'backup' has: ${ENCRYPT_SETTING.replace(BACKUP_KEY_FILE, () => args.out ?? BACKUP_KEY_FILE)}\n`,
    )
    return exits.ok
  }
  if (kind === 'certificate') return writeCertificateForPlaybook(args, io)
  const isDrill = kind === 'drill'
  const out = args.out ?? (isDrill ? 'drill.yml' : DEFAULT_PLAYBOOK)
  requireNewFile(out, args.force, io)
  const cluster = relative(dirname(resolve(io.cwd, out)), resolve(io.cwd, args.playbook))
  const playbook = isDrill ? await loadValidPlaybook(args.playbook, io) : undefined
  const { text, registryName } = playbook
    ? { text: await askDrill(playbook.topology, cluster, ask), registryName: undefined }
    : await askPlaybook(kind as keyof typeof PLAYBOOK_KINDS, ask)
  if (playbook?.cluster && /^spare:/m.test(text)) {
    const spareFile = join(dirname(args.playbook), SPARE_PLAYBOOK)
    requireNewFile(spareFile, args.force, io)
    writeNewFile(
      playbook.topology.inventory === undefined ? 'playbook' : 'inventory',
      await askSparePlaybook(playbook.cluster.written, playbook.topology, basename(args.playbook), ask),
      spareFile,
      io,
    )
  }
  if (registryName !== undefined) requireNewCertificate(dirname(out), args.force, io)
  writeNewFile(isDrill ? 'drill' : 'playbook', text, out, io)
  if (text.includes(ENCRYPT_SETTING)) await writeBackupKey(join(dirname(out), BACKUP_KEY_FILE), io)
  if (registryName !== undefined) writeRegistryCertificate(registryName, dirname(out), io)
  const inventory = playbook && formatInventoryFlag(args.playbook)
  return validate({ file: out, json: false, ...(inventory && { inventory }) }, io)
}

async function writeCertificateForPlaybook({ playbook, force }: NewArgs, io: Io): Promise<number> {
  const { registry } = (await loadValidPlaybook(playbook, io)).topology
  if (!registry) throw new CommandError('usage', `${playbook} has no 'registry' section`)
  requireNewCertificate(dirname(playbook), force, io)
  writeRegistryCertificate(new URL(registry.externalUrl).hostname, dirname(playbook), io)
  if (registry.certificates?.cert.file !== CERTIFICATES_SETTING.cert)
    io.out(`  TODO write under 'registry': certificates: ${formatInlineYaml(CERTIFICATES_SETTING)}\n`)
  return exits.ok
}

function requireNewCertificate(folder: string, force: boolean, io: Io): void {
  const taken = CERTIFICATE_FILES.map(file => join(folder, file)).find(file =>
    existsSync(resolve(io.cwd, file)),
  )
  if (taken !== undefined && !force)
    throw new CommandError(
      'usage',
      `${taken} already exists`,
      '--force replaces it; clients that trust it then need the new one',
    )
}

function writeNewFile(kind: 'drill' | 'playbook' | 'inventory', text: string, out: string, io: Io): void {
  writeWithSchema(kind, schema => `# yaml-language-server: $schema=${schema}\n${text}`, out, io)
  io.out(`wrote ${out}\n`)
  for (const [todo] of text.matchAll(/(?<=^# )TODO .*/gm)) io.out(`  ${todo}\n`)
}

function requireFlagsOfKind(kind: keyof typeof KINDS, args: NewArgs): void {
  const flag = Object.values(KINDS)
    .flatMap(({ flags }) => flags)
    .find(name => args[name] !== undefined && !KINDS[kind].flags.includes(name))
  if (flag === undefined) return
  const kinds = Object.entries(KINDS).flatMap(([name, { flags }]) => (flags.includes(flag) ? name : []))
  throw new CommandError(
    'usage',
    `new ${kind} has no flag ${formatFlagName(flag)}`,
    `it belongs to ${kinds.map(name => `new ${name}`).join(', ')}`,
  )
}
