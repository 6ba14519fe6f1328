import { defineCommand } from './commandEntry.ts'

const drillId = { drill: { describe: 'The ID of the drill; defaults to the latest drill' } }
const drillFile = { file: { describe: 'The drill file' } }

export const drillCommand = defineCommand({
  usage: 'drill [drill]',
  description:
    'Run disaster recovery drills, which inject a failure and measure the recovery. Without a subcommand, shows the status of a drill',
  positionals: drillId,
  flags: ['json', 'drills-dir'],
  load: async () => (await import('./commands/drillReports.ts')).drillStatus,
  subcommands: [
    defineCommand({
      usage: 'plan <file>',
      description:
        'Show what a drill would do in each phase, and how many cluster members would stay up, without contacting any host',
      positionals: drillFile,
      flags: ['mode', 'json', 'set'],
      requiredArguments: 'a drill',
      load: async () => (await import('./commands/drillPlan.ts')).drillPlan,
    }),
    defineCommand({
      usage: 'run <file>',
      description:
        'Run a drill and write its report. Exits with 18 if the drill missed an objective or ended early',
      positionals: drillFile,
      flags: ['mode', 'answers', 'yes', 'keep-copy', 'json', 'drills-dir', 'lock-timeout', 'set'],
      flagOverrides: {
        yes: {
          describe:
            'Start the drill and its recovery without confirmation. On real hosts, runbook still prompts if the recovery may lose data, or if the drill names a person who must decide',
        },
      },
      requiredArguments: 'a drill',
      load: async () => (await import('./commands/drill.ts')).drillRun,
    }),
    defineCommand({
      usage: 'resume [drill]',
      description: 'Continue a drill that was stopped or killed',
      positionals: drillId,
      flags: ['answers', 'json', 'drills-dir', 'lock-timeout'],
      load: async () => (await import('./commands/drill.ts')).drillResume,
    }),
    defineCommand({
      usage: 'stop <file>',
      description:
        'Emergency stop for a drill: undo every fault that it injected on the hosts, and change nothing else',
      positionals: { file: { describe: 'The drill, or the playbook' } },
      flags: ['set'],
      requiredArguments: 'a drill or a playbook',
      load: async () => (await import('./commands/drillStop.ts')).drillStop,
    }),
    defineCommand({
      usage: 'status [drill]',
      description: "Show a drill's progress and its active faults. Exits with 18 if a fault is still active",
      positionals: drillId,
      flags: ['json', 'drills-dir'],
      load: async () => (await import('./commands/drillReports.ts')).drillStatus,
    }),
    defineCommand({
      usage: 'report [drill]',
      description:
        "Print a drill's report. --sign signs the report, --verify checks its signature, and --format in-toto prints it as a signed attestation",
      positionals: drillId,
      flags: ['format', 'sign', 'key', 'verify', 'out', 'drills-dir'],
      flagOverrides: {
        out: { describe: 'Write to this file instead of stdout' },
        format: {
          describe: 'The output format',
          choices: ['text', 'md', 'json', 'html', 'junit', 'csv', 'chaostoolkit', 'in-toto'],
        },
      },
      load: async () => (await import('./commands/drillReports.ts')).drillReportCommand,
    }),
    defineCommand({
      usage: 'history [name]',
      description: 'List the drills that were run from this folder, with the trend of their results',
      positionals: { name: { describe: 'List only the drills with this name' } },
      flags: ['json', 'drills-dir'],
      load: async () => (await import('./commands/drillReports.ts')).drillHistory,
    }),
    defineCommand({
      usage: 'check <file>',
      description:
        'Check whether recurring drills are overdue, for one drill file or a whole folder. Exits with 18 if any drill is overdue',
      positionals: { file: { describe: 'A drill, or a folder of drills' } },
      flags: ['count', 'drills-dir', 'set'],
      requiredArguments: 'a drill, or a folder of them',
      load: async () => (await import('./commands/drillReports.ts')).drillCheck,
    }),
  ],
})
