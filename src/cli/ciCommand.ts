import { defineCommand } from './commandEntry.ts'
import { runFlags } from './flags.ts'

const playbook = { file: { describe: 'The playbook' } }
const pipelineFlags = ['approvals-from', 'prune', 'set', 'out', 'forge', 'repo'] as const
const pipelineDefaults = {
  'approvals-from': { describe: 'The branch into which pull requests are merged', default: 'origin/main' },
  out: { describe: 'Where the plan is saved, so that it can be signed', default: '.runbook/plan.json' },
}

export const ciCommand = defineCommand({
  usage: 'ci <what> <plan>',
  actions: {
    comment: {
      description: 'Post a saved plan as a comment on the pull request, and update it on each push',
      ignores: ['fail-on'],
    },
    summary: { description: "Write a saved plan into the CI job's summary", ignores: ['fail-on'] },
    check: { description: 'Report a saved plan as a status check on the commit', ignores: [] },
  },
  description: 'Review and apply pull requests in a CI pipeline, or post a saved plan to a pull request',
  positionals: {
    what: {
      describe: 'What to post; a comment is updated on each push',
      choices: ['comment', 'summary', 'check'],
    },
    plan: { describe: 'A saved plan' },
  },
  flags: ['previous', 'base', 'fail-on', 'link', 'forge', 'repo', 'pr', 'commit'],
  requiredArguments: 'comment, summary or check, and a saved plan',
  load: async () => (await import('./commands/ci.ts')).ci,
  subcommands: [
    defineCommand({
      usage: 'review <file>',
      description:
        'Plan the result of merging a pull request against the live hosts, and post the plan and whether it will be applied',
      positionals: playbook,
      flags: [...pipelineFlags, 'pr', 'commit', 'runs-dir'],
      flagOverrides: pipelineDefaults,
      requiredArguments: 'a playbook',
      load: async () => (await import('./commands/ciReview.ts')).ciReview,
    }),
    defineCommand({
      usage: 'apply <file>',
      description:
        'Apply the approved plan of a merged pull request, or resume its run, and post the outcome',
      positionals: playbook,
      flags: [...pipelineFlags, ...runFlags],
      flagOverrides: { ...pipelineDefaults, 'lock-timeout': { default: '2h' } },
      requiredArguments: 'a playbook',
      load: async () => (await import('./commands/ciApply.ts')).ciApply,
    }),
  ],
})
