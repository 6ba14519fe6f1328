import { type CommandEntry, defineCommand } from './commandEntry.ts'
import { runFlags } from './flags.ts'

const load = () => import('./commands/migrate.ts')
const selectionFlags = ['to', 'map', 'only', 'except'] as const
const loginFlags = ['username', 'password', 'token', 'credential-helper', 'ca'] as const
const copyFlags = [
  ...selectionFlags,
  'from',
  ...loginFlags,
  ...(['prefer-old', 'prefer-new', 'allow-public', 'dry-run', 'yes', 'json', 'set'] as const),
] as const

const onDtr = {
  positionals: { file: { describe: 'The DTR playbook' } },
  requiredArguments: 'a playbook',
  flagOverrides: {
    from: {
      describe:
        'The URL of the old registry; if it has a path, only the repositories below it are copied, and the path is stripped',
    },
    only: {
      describe:
        "Copy only these repositories or images (team/app,'ops/*',team/web@sha256:…). If the registry cannot list its repositories, use names without *",
    },
    out: { describe: 'With --to: write a playbook that moves the workloads to the new registry' },
    'dry-run': { describe: 'Show what would be copied or changed, without doing it' },
  },
}
const onImages = {
  ...onDtr,
  positionals: {
    file: { describe: 'The DTR playbook or, with --from, the playbook of the open-source registry' },
  },
  flags: [...copyFlags, 'keep-name', 'quiet-time', 'commands', ...runFlags],
  load: async () => (await load()).migrateImages,
} as const

export const migrateCommand: CommandEntry = {
  usage: 'migrate',
  description:
    'Migrate images, settings and clients from DTR to another registry. Can also copy images from any registry into the open-source registry',
  flags: [],
  subcommands: [
    defineCommand({
      ...onImages,
      usage: 'copy <file>',
      description: 'Copy the images to the new registry while clients keep pushing; may be repeated',
      flags: [...copyFlags, 'quick', 'parallel', 'runs-dir'],
      fixedArgs: { way: 'copy', output: 'auto' },
    }),
    defineCommand({
      ...onImages,
      usage: 'cutover <file>',
      description: 'Copy the remaining images, then switch clients to the new registry',
      fixedArgs: { way: 'cutover' },
    }),
    defineCommand({
      ...onImages,
      usage: 'back <file>',
      description:
        'Switch clients back to the old registry, and copy back the images pushed since the cutover',
      fixedArgs: { way: 'back' },
    }),
    defineCommand({
      ...onDtr,
      usage: 'clients <file>',
      description: "Report the clients that still use DTR's host name",
      flags: [...selectionFlags, 'since', 'kubectl-on', 'out', 'force', 'json', 'set'],
      load: async () => (await load()).migrateClients,
    }),
    {
      usage: 'settings',
      description: "Transfer DTR's permissions and policies to Harbor, through a file that you review",
      flags: [],
      subcommands: [
        defineCommand({
          ...onDtr,
          usage: 'export <file>',
          description: "Write DTR's permissions and policies to a file, translated for Harbor",
          flags: ['settings', ...selectionFlags, ...loginFlags, 'force', 'set'],
          load: async () => (await load()).migrateSettingsOut,
        }),
        defineCommand({
          ...onDtr,
          usage: 'import <file>',
          description: 'Create the projects, members and policies from an exported file in Harbor',
          flags: ['settings', 'to', ...loginFlags, 'dry-run', 'yes', 'set'],
          load: async () => (await load()).migrateSettingsIn,
        }),
      ],
    },
  ],
}
