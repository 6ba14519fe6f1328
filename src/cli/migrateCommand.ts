import type { Io } from '../adapters/terminal/io.ts'
import { type FlagName, flags, runFlags } from './flags.ts'
import type { CommandEntry } from './commandEntry.ts'
import type { MigrateArgs } from './commands/migrate.ts'

/** The command with the flags of all its subcommands, where a flag such as `--cutover` chooses what it does. */
const migrateWithAllFlags: CommandEntry = {
  usage: 'migrate <file>',
  description:
    'Migrate images, settings and clients from DTR to another registry. Can also copy images from any registry into the open-source registry',
  positionals: {
    file: { describe: 'The DTR playbook or, with --from, the playbook of the open-source registry' },
  },
  flags: [
    'to',
    'from',
    'map',
    'only',
    'except',
    'username',
    'password',
    'token',
    'credential-helper',
    'ca',
    'cutover',
    'back',
    'keep-name',
    'quiet-time',
    'quick',
    'prefer-old',
    'prefer-new',
    'allow-public',
    'export-settings',
    'import-settings',
    'clients',
    'since',
    'kubectl-on',
    'out',
    'force',
    'dry-run',
    'commands',
    'yes',
    'json',
    ...runFlags,
    'set',
  ],
  flagOverrides: {
    from: {
      describe:
        'The URL of the old registry; if it has a path, only the repositories below it are copied, and the path is stripped',
    },
    only: {
      describe:
        "Copy only these repositories or images (team/app,'ops/*',team/web@sha256:…); names without * also work if the registry cannot list its repositories",
    },
    out: {
      describe: 'With --to: write a playbook that moves the workloads to the new registry',
    },
    'dry-run': { describe: 'Show what would be copied or changed, without doing it' },
  },
  requiredArguments: 'a playbook',
  load: async () => (await import('./commands/migrate.ts')).migrate,
}

const FLAGS_REPLACED_BY_SUBCOMMANDS: readonly FlagName[] = [
  'cutover',
  'back',
  'clients',
  'export-settings',
  'import-settings',
]
const FOR_SWITCHING: readonly FlagName[] = ['keep-name', 'quiet-time']
const FOR_PLANS: readonly FlagName[] = ['commands', 'output', 'verbose', 'lock-timeout', 'despite-freeze']
const FOR_CLIENTS: readonly FlagName[] = ['since', 'kubectl-on', 'out', 'force']
const SELECTION: readonly FlagName[] = ['to', 'map', 'only', 'except']
const LOGIN: readonly FlagName[] = ['username', 'password', 'token', 'credential-helper', 'ca']

const listSubcommandFlagsExcept = (...excluded: readonly FlagName[]): readonly FlagName[] =>
  migrateWithAllFlags.flags.filter(
    flag => !FLAGS_REPLACED_BY_SUBCOMMANDS.includes(flag) && !excluded.includes(flag),
  )

interface SettingsArgs {
  readonly what: 'export' | 'import'
  readonly settings: string
}

function createMigrateSubcommandLoader(
  getImpliedFlags: (args: SettingsArgs) => Partial<MigrateArgs>,
): CommandEntry['load'] {
  return async () => {
    const { migrate } = await import('./commands/migrate.ts')
    const defaultsOfOmittedFlags = { cutover: false, back: false, dryRun: false, parallel: 1 }
    return (args: MigrateArgs & SettingsArgs, io: Io) =>
      migrate({ ...defaultsOfOmittedFlags, ...(args as MigrateArgs), ...getImpliedFlags(args) }, io)
  }
}

const subcommands: readonly CommandEntry[] = [
  {
    ...migrateWithAllFlags,
    usage: 'copy <file>',
    description: 'Copy the images to the new registry while clients keep pushing; may be repeated',
    flags: listSubcommandFlagsExcept(...FOR_SWITCHING, ...FOR_CLIENTS, ...FOR_PLANS),
    load: createMigrateSubcommandLoader(() => ({})),
  },
  {
    ...migrateWithAllFlags,
    usage: 'cutover <file>',
    description: flags.cutover.describe,
    flags: listSubcommandFlagsExcept('quick', ...FOR_CLIENTS),
    load: createMigrateSubcommandLoader(() => ({ cutover: true })),
  },
  {
    ...migrateWithAllFlags,
    usage: 'back <file>',
    description: flags.back.describe,
    flags: listSubcommandFlagsExcept('quick', ...FOR_CLIENTS),
    load: createMigrateSubcommandLoader(() => ({ back: true })),
  },
  {
    ...migrateWithAllFlags,
    usage: 'clients <file>',
    description: flags.clients.describe,
    flags: [...SELECTION, ...FOR_CLIENTS, 'json', 'set'],
    load: createMigrateSubcommandLoader(() => ({ clients: true })),
  },
  {
    ...migrateWithAllFlags,
    usage: 'settings <what> <file>',
    description: "Transfer DTR's permissions and policies to Harbor, through a file that you review",
    actions: {
      export: {
        description: "Write DTR's permissions and policies to a file, translated for Harbor",
        ignores: ['dry-run', 'yes'],
      },
      import: {
        description: 'Create the projects, members and policies from an exported file in Harbor',
        ignores: ['map', 'only', 'except', 'force'],
      },
    },
    positionals: {
      what: { describe: 'The action', choices: ['export', 'import'] },
      file: { describe: 'The DTR playbook' },
    },
    flags: ['settings', ...SELECTION, ...LOGIN, 'force', 'dry-run', 'yes', 'set'],
    requiredArguments: 'export or import, and a playbook',
    load: createMigrateSubcommandLoader(({ what, settings }) =>
      what === 'export' ? { exportSettings: settings } : { importSettings: settings },
    ),
  },
]

export const migrateCommand: CommandEntry = { ...migrateWithAllFlags, subcommands, hidesFlags: true }
