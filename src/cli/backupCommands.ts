import { runFlags } from './flags.ts'
import { defineCommand } from './commandEntry.ts'

const planFlags = ['dry-run', 'commands', 'yes', ...runFlags] as const

export const backupCommand = defineCommand({
  usage: 'backup <what> <file>',
  actions: {
    create: {
      description: 'Create a backup of the cluster',
      ignores: ['json', 'volume', 'service', 'read-data'],
    },
    trial: {
      description:
        "Restore a backup's volumes and services beside the live ones, check them, and remove them again",
      ignores: ['json', 'read-data'],
    },
    verify: {
      description: "Verify a backup's files and checksums",
      ignores: [...planFlags, 'volume', 'service'],
    },
    fetch: {
      description: "Copy the restic repository's backups into `backup.to`, as on a new controller",
      ignores: ['json', 'volume', 'service', 'read-data'],
    },
    list: {
      description: 'List the backups, with their age and whether they are complete',
      ignores: [...planFlags.filter(flag => flag !== 'verbose'), 'volume', 'service', 'read-data'],
    },
  },
  description: 'Create a backup, verify it, restore it on trial, or list the backups',
  positionals: {
    what: { describe: 'What to do', choices: ['create', 'verify', 'trial', 'list', 'fetch'] },
    file: { describe: 'The playbook' },
  },
  flags: ['set', 'volume', 'service', 'read-data', 'dry-run', 'commands', 'yes', 'json', ...runFlags],
  flagOverrides: {
    set: {
      preferred: 'backup',
      describe:
        'Name of the backup to create (by default a timestamp) or to verify or try (by default the one that restore would use). --set NAME=VALUE overrides a variable',
    },
    volume: { describe: 'Try only these volumes (a,b); may be repeated' },
    service: { describe: 'Try only these declared services (a,b)' },
  },
  requiredArguments: 'create, verify, trial, list or fetch, and a playbook',
  load: async () => (await import('./commands/backup.ts')).backup,
})

export const restoreCommand = defineCommand({
  usage: 'restore <file>',
  description:
    "Restore the lost parts of a cluster, or one volume or service, from a backup. You must type the cluster's name to confirm",
  positionals: { file: { describe: 'The playbook' } },
  flags: [
    'set',
    'from',
    'volume',
    'to',
    'path',
    'service',
    'repository',
    'dry-run',
    'commands',
    'yes-name',
    ...runFlags,
  ],
  flagOverrides: {
    set: {
      preferred: 'backup',
      describe:
        'Name of the backup; by default the newest complete one that has the wanted data neither marked nor damaged. If only marked or damaged sets follow it, a whole restore takes each volume from the newest that has it sound. --set NAME=VALUE overrides a variable',
    },
    from: {
      describe: 'The playbook of another environment, whose set is restored. Its hosts are not contacted',
    },
    to: {
      describe:
        'With --volume: the host to restore it on; by default its own node, or else another suitable one',
    },
  },
  requiredArguments: 'a playbook',
  load: async () => (await import('./commands/restore.ts')).restore,
})
