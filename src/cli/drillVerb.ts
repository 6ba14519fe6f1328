import type { VerbEntry } from './verbEntry.ts'

const drillId = { drill: { describe: 'The id of the drill; by default the newest' } }
const drillFile = { file: { describe: 'The drill file' } }

export const drillVerb: VerbEntry = {
  typed: 'drill [drill]',
  does: 'Run disaster-recovery drills, which break something on purpose and measure the recovery. Without a subcommand, shows the status of a drill',
  words: drillId,
  flags: ['drills-dir'],
  load: async () => (await import('./verbs/drillReports.ts')).drillStatus,
  more: [
    {
      typed: 'plan <file>',
      does: 'Show what a drill would do in each phase, and how many cluster members would stay up, without contacting any host',
      words: drillFile,
      flags: ['mode', 'json', 'set'],
      needs: 'a drill',
      load: async () => (await import('./verbs/drillPlan.ts')).drillPlan,
    },
    {
      typed: 'run <file>',
      does: 'Run a drill and write its report. Exits with 18 if the drill missed an objective or ended early',
      words: drillFile,
      flags: ['mode', 'answers', 'yes', 'drills-dir', 'lock-timeout', 'set'],
      needs: 'a drill',
      load: async () => (await import('./verbs/drill.ts')).drillRun,
    },
    {
      typed: 'resume [drill]',
      does: 'Continue a drill that was stopped or killed',
      words: drillId,
      flags: ['answers', 'drills-dir', 'lock-timeout'],
      load: async () => (await import('./verbs/drill.ts')).drillResume,
    },
    {
      typed: 'stop <file>',
      does: 'Emergency stop for a drill: undo every fault that it injected on the hosts, and change nothing else',
      words: { file: { describe: 'The drill, or the playbook' } },
      flags: ['set'],
      needs: 'a drill or a playbook',
      load: async () => (await import('./verbs/drillStop.ts')).drillStop,
    },
    {
      typed: 'status [drill]',
      does: "Show a drill's progress and its active faults. Exits with 18 if a fault is still active",
      words: drillId,
      flags: ['drills-dir'],
      load: async () => (await import('./verbs/drillReports.ts')).drillStatus,
    },
    {
      typed: 'report [drill]',
      does: "Print a drill's report. --sign signs the report, --verify checks its signature, and --format in-toto prints it as a signed attestation",
      words: drillId,
      flags: ['format', 'sign', 'key', 'verify', 'drills-dir'],
      instead: {
        format: {
          describe: 'The output format',
          choices: ['text', 'md', 'json', 'html', 'junit', 'csv', 'chaostoolkit', 'in-toto'],
        },
      },
      load: async () => (await import('./verbs/drillReports.ts')).drillReportVerb,
    },
    {
      typed: 'history [name]',
      does: 'List the drills that were run from this folder, with the trend of their results',
      words: { name: { describe: 'Only drills of this name' } },
      flags: ['json', 'drills-dir'],
      load: async () => (await import('./verbs/drillReports.ts')).drillHistory,
    },
    {
      typed: 'check <file>',
      does: 'Check whether a recurring drill is overdue, for one drill file or a whole folder. Exits with 18 if one is',
      words: { file: { describe: 'A drill, or a folder of drills' } },
      flags: ['count', 'drills-dir', 'set'],
      needs: 'a drill, or a folder of them',
      load: async () => (await import('./verbs/drillReports.ts')).drillCheck,
    },
  ],
}
