import type { VerbEntry } from './verbEntry.ts'

const drillFile = { file: { describe: 'The drill' } }

/** The `drill` command and its subcommands. */
export const drillVerb: VerbEntry = {
  typed: 'drill [drill]',
  does: 'Break something on purpose and measure how it comes back; without a second word: its status',
  words: { drill: { describe: 'Its id; by default the newest' } },
  flags: ['drills-dir'],
  load: async () => (await import('./verbs/drillReports.ts')).drillStatus,
  more: [
    {
      typed: 'plan <file>',
      does: 'What it would do, phase by phase, with the quorums; no host is asked',
      words: drillFile,
      flags: ['mode', 'json', 'set'],
      needs: 'a drill',
      load: async () => (await import('./verbs/drillPlan.ts')).drillPlan,
    },
    {
      typed: 'run <file>',
      does: 'Carry it out and write the report. Exit 18: an objective was missed, or it was ended early',
      words: drillFile,
      flags: ['mode', 'answers', 'yes', 'drills-dir', 'lock-timeout', 'set'],
      needs: 'a drill',
      load: async () => (await import('./verbs/drill.ts')).drillRun,
    },
    {
      typed: 'resume [drill]',
      does: 'Continue a drill that was stopped or killed',
      words: { drill: { describe: 'Its id; by default the newest' } },
      flags: ['answers', 'drills-dir', 'lock-timeout'],
      load: async () => (await import('./verbs/drill.ts')).drillResume,
    },
    {
      typed: 'stop <file>',
      does: 'The safety lever: undo every fault on the hosts, and nothing else',
      words: { file: { describe: 'The drill, or the playbook' } },
      flags: ['set'],
      needs: 'a drill or a playbook',
      load: async () => (await import('./verbs/drillStop.ts')).drillStop,
    },
    {
      typed: 'status [drill]',
      does: 'How far it is, and which faults are on. Exit 18 when one is',
      words: { drill: { describe: 'Its id; by default the newest' } },
      flags: ['drills-dir'],
      load: async () => (await import('./verbs/drillReports.ts')).drillStatus,
    },
    {
      typed: 'report [drill]',
      does: 'Its report in any form, from its journal; --sign signs it, --verify checks that; in-toto: a signed statement',
      words: { drill: { describe: 'Its id; by default the newest' } },
      flags: ['format', 'sign', 'key', 'verify', 'drills-dir'],
      instead: {
        format: {
          describe: 'How it is shown',
          choices: ['text', 'md', 'json', 'html', 'junit', 'csv', 'chaostoolkit', 'in-toto'],
        },
      },
      load: async () => (await import('./verbs/drillReports.ts')).drillReportVerb,
    },
    {
      typed: 'history [name]',
      does: 'Drills that were carried out from here, with the trend',
      words: { name: { describe: 'Only drills of this name' } },
      flags: ['json', 'drills-dir'],
      load: async () => (await import('./verbs/drillReports.ts')).drillHistory,
    },
    {
      typed: 'check <file>',
      does: 'Exit 18 when a drill of this file, or of this folder of them, is overdue',
      words: { file: { describe: 'A drill, or a folder of drills' } },
      flags: ['count', 'drills-dir', 'set'],
      needs: 'a drill, or a folder of them',
      load: async () => (await import('./verbs/drillReports.ts')).drillCheck,
    },
  ],
}
