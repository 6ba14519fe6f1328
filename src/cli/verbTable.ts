import { drillVerb } from './drillVerb.ts'
import type { FlagName } from './flags.ts'
import { migrateVerb } from './migrateVerb.ts'
import { teamVerb } from './teamVerb.ts'
import type { VerbEntry } from './verbEntry.ts'

/** Names of the JSON schemas that `runbook schema` can print. */
const schemaNames = [
  'playbook',
  'plan',
  'preview',
  'plan-diff',
  'approvals',
  'facts',
  'findings',
  'events',
  'status',
  'drill',
  'drill-report',
  'team',
] as const

const playbook = { file: { describe: 'The playbook' } }
const savedPlan = { describe: 'A saved plan' }
const someRun = { run: { describe: 'Its id; by default the newest' } }
const running: readonly FlagName[] = [
  'output',
  'verbose',
  'parallel',
  'runs-dir',
  'lock-timeout',
  'despite-freeze',
]

/** All commands, in the order in which `--help` lists them. */
export const verbTable: readonly VerbEntry[] = [
  {
    typed: 'validate <file> [more..]',
    does: 'Check a playbook without contacting any host',
    words: { ...playbook, more: { describe: 'More playbooks' } },
    flags: ['json', 'set'],
    needs: 'a playbook',
    load: async () => (await import('./verbs/validate.ts')).validate,
  },
  {
    typed: 'plan <file>',
    does: 'Show what would happen; hosts are only read',
    words: playbook,
    flags: [
      'out',
      'format',
      'commands',
      'step',
      'offline',
      'from',
      'after',
      'rehearse',
      'faults',
      'seed',
      'prune',
      'without',
      'only',
      'may-fail',
      'detailed-exitcode',
      'runs-dir',
      'set',
    ],
    needs: 'a playbook',
    load: async () => (await import('./verbs/plan.ts')).plan,
    more: [
      {
        typed: 'diff <before> <after>',
        does: 'How two saved plans differ, by step id',
        words: { before: savedPlan, after: { describe: 'Another' } },
        flags: ['format', 'detailed-exitcode'],
        instead: { format: { choices: ['text', 'md', 'json'] } },
        needs: 'two saved plans',
        load: async () => (await import('./verbs/planDiff.ts')).planDiff,
      },
    ],
  },
  {
    typed: 'rehearse <file>',
    does: 'Run a whole plan or drill on simulated hosts, with injected failures. Exit 12: one was not survived; 18: a drill missed an objective',
    words: { file: { describe: 'The playbook, or a drill' } },
    flags: ['after', 'faults', 'pairs', 'seed', 'format', 'commands', 'out', 'set'],
    instead: {
      after: { describe: 'Take the hosts to be as this playbook leaves them; bare without' },
      format: { describe: 'How it is shown; md: for a pull request', choices: ['text', 'md', 'json'] },
    },
    needs: 'a playbook or a drill',
    load: async () => (await import('./verbs/rehearse.ts')).rehearseFile,
  },
  {
    typed: 'show <plan>',
    does: 'Show a saved plan in any form',
    words: { plan: savedPlan },
    flags: ['format', 'commands', 'step'],
    needs: 'a saved plan',
    load: async () => (await import('./verbs/show.ts')).show,
  },
  {
    typed: 'approve <plan>',
    does: 'Sign a saved plan with your SSH key',
    words: { plan: savedPlan },
    flags: ['key', 'as'],
    needs: 'a saved plan',
    load: async () => (await import('./verbs/approve.ts')).approve,
  },
  {
    typed: 'ci <what> <plan>',
    does: 'Write a saved plan where the reviewers of a pull request are',
    words: {
      what: { describe: 'comment: one that is kept up to date', choices: ['comment', 'summary', 'check'] },
      plan: savedPlan,
    },
    flags: ['previous', 'base', 'fail-on', 'link'],
    needs: 'comment, summary or check, and a saved plan',
    load: async () => (await import('./verbs/ci.ts')).ci,
  },
  {
    typed: 'init',
    does: 'Write the playbook of a cluster that runs; its hosts are only read',
    flags: [
      'from',
      'out',
      'name',
      'force',
      'balancer',
      'identity-file',
      'known-hosts',
      'sudo',
      'admin-username',
      'admin-password',
    ],
    instead: {
      from: {
        describe: 'A manager of the cluster, or a member of an open registry: ssh://[user@]host[:port]',
      },
      out: { describe: 'The playbook to write; runbook.yml without' },
    },
    load: async () => (await import('./verbs/init.ts')).init,
  },
  {
    typed: 'import <file>',
    does: 'Translate a launchpad.yaml (v1.1 to v1.6), a playbook or an inventory of Ansible, or an experiment of Chaos Toolkit into a drill, and report what became of each line',
    words: {
      file: { describe: 'The file of Mirantis Launchpad, the playbook or inventory, or the experiment' },
    },
    flags: ['out', 'force', 'inventory', 'playbook'],
    instead: {
      out: { describe: 'The playbook to write, runbook.yml without; or the drill, drill.yml without' },
      playbook: { describe: 'The playbook that the drill is for' },
    },
    needs: 'a launchpad.yaml, a playbook or an inventory of Ansible, or an experiment of Chaos Toolkit',
    load: async () => (await import('./verbs/import.ts')).importFile,
  },
  {
    typed: 'inspect <file>',
    does: 'Save what is there now, to plan from later',
    words: playbook,
    flags: ['out', 'set'],
    instead: { out: { describe: 'Where to; stdout without' } },
    needs: 'a playbook',
    load: async () => (await import('./verbs/inspect.ts')).inspect,
  },
  {
    typed: 'bundle <file>',
    does: 'Make the folder that hosts without internet are installed and upgraded from; run it where there is internet',
    words: playbook,
    flags: ['out', 'after', 'from', 'set'],
    instead: {
      out: { describe: 'The folder; by default the one under `bundle`, else `bundle` beside the playbook' },
      after: { describe: 'The playbook as the hosts have it now: adds every version on the way from there' },
      from: { describe: 'The same from a snapshot that inspect wrote' },
    },
    needs: 'a playbook',
    load: async () => (await import('./verbs/bundle.ts')).bundle,
  },
  {
    typed: 'apply <file>',
    does: 'Carry out the playbook, or exactly a saved plan',
    words: { file: { describe: 'The playbook, or a saved plan' } },
    flags: [
      'dry-run',
      'commands',
      'prune',
      'without',
      'only',
      'may-fail',
      'yes',
      'plan',
      'replan',
      'approvals-from',
      'on-failure',
      'one-by-one',
      ...running,
      'set',
    ],
    needs: 'a playbook or a saved plan',
    load: async () => (await import('./verbs/apply.ts')).apply,
  },
  {
    typed: 'resume [run] [step]',
    does: 'Continue a run that was stopped, failed or killed',
    words: { ...someRun, step: { describe: 'With --assume: which step' } },
    flags: [...running, 'commands', 'from-host', 'assume', 'replan', 'yes', 'on-failure'],
    instead: { replan: { describe: 'Continue with a new plan from what is there now' } },
    load: async () => (await import('./verbs/resume.ts')).resume,
  },
  {
    typed: 'rollback [run]',
    does: 'Undo what a run changed, back to the point of no return',
    words: someRun,
    flags: ['yes', 'commands', ...running],
    load: async () => (await import('./verbs/rollback.ts')).rollback,
  },
  {
    typed: 'abort [run] [step]',
    does: 'Kill the commands that a run has going on its hosts; their steps are in doubt then, nothing is undone',
    words: {
      ...someRun,
      step: { describe: 'Only the command of this step; by default all' },
    },
    flags: ['runs-dir', 'reason', 'yes'],
    load: async () => (await import('./verbs/abort.ts')).abort,
  },
  {
    typed: 'abandon [run]',
    does: 'Give up a stopped run: its hosts are unlocked, nothing is undone',
    words: someRun,
    flags: ['runs-dir', 'yes'],
    load: async () => (await import('./verbs/abandon.ts')).abandon,
  },
  {
    typed: 'recover <scenario> [file]',
    does: 'Recover from a loss by a recipe; with only a playbook: list the recipes, and which one fits',
    words: {
      scenario: { describe: 'The recipe, as dtr-majority-loss; or the playbook, to see them' },
      file: { describe: 'The playbook' },
    },
    flags: [
      'dry-run',
      'commands',
      'without',
      'out',
      'plan',
      'approvals-from',
      'yes',
      'yes-name',
      ...running,
      'set',
    ],
    instead: {
      'yes-name': { describe: 'The name of the cluster: a yes also to steps that nothing undoes' },
      without: {
        describe: 'These hosts or sites are gone (d3,w1): neither asked nor changed, and let go of',
      },
      plan: { describe: 'Only if the plan is still this saved one' },
    },
    needs: 'a recipe and a playbook, or a playbook',
    load: async () => (await import('./verbs/recover.ts')).recover,
  },
  {
    typed: 'reset <file>',
    does: 'Remove registry, UCP and swarm; asks for the name of the cluster',
    words: playbook,
    flags: ['dry-run', 'commands', 'yes-name', ...running, 'set'],
    needs: 'a playbook',
    load: async () => (await import('./verbs/reset.ts')).reset,
  },
  {
    typed: 'backup <what> <file>',
    does: 'Create a backup set, verify that one can be restored, or list them',
    words: { what: { describe: 'What to do', choices: ['create', 'verify', 'list'] }, ...playbook },
    flags: ['set', 'dry-run', 'commands', 'yes', 'json', ...running],
    instead: {
      set: {
        describe:
          "Name of the set; by default a new one named by the time; to verify: the newest complete one. Or a value in place of the playbook's (NAME=VALUE)",
      },
    },
    needs: 'create, verify or list, and a playbook',
    load: async () => (await import('./verbs/backup.ts')).backup,
  },
  {
    typed: 'collect <file>',
    does: 'Delete the layers that no image of the open registry names, without losing a push',
    words: playbook,
    flags: ['dry-run', 'commands', 'yes', ...running, 'set'],
    needs: 'a playbook',
    load: async () => (await import('./verbs/collect.ts')).collect,
  },
  migrateVerb,
  {
    typed: 'restore <file>',
    does: 'Rebuild the cluster from a backup set; asks for the name of the cluster',
    words: playbook,
    flags: ['set', 'dry-run', 'commands', 'yes-name', ...running],
    instead: {
      set: {
        describe:
          "Name of a backup set; by default the newest complete one. Or a value in place of the playbook's (NAME=VALUE)",
      },
      'yes-name': { describe: 'The name of the cluster to rebuild, instead of typing it' },
    },
    needs: 'a playbook',
    load: async () => (await import('./verbs/restore.ts')).restore,
  },
  drillVerb,
  {
    typed: 'exec <where>',
    does: 'Run a command on the hosts of a role: exec ROLE|HOST|all -- CMD. With --write if it changes anything',
    words: { where: { describe: 'Roles and hosts, separated by commas; all' } },
    flags: ['playbook', 'write', 'yes', 'timeout', 'lock-timeout', 'json', 'set'],
    needs: 'a role or a host, and a command behind --',
    load: async () => (await import('./verbs/exec.ts')).exec,
  },
  {
    typed: 'lock <what> <file>',
    does: 'Who may change the hosts: show it, freeze them, release or break a lock',
    words: {
      what: { describe: 'What to do', choices: ['status', 'freeze', 'release', 'break'] },
      ...playbook,
    },
    flags: ['reason', 'ttl', 'allow', 'json', 'set'],
    needs: 'status, freeze, release or break, and a playbook',
    load: async () => (await import('./verbs/lock.ts')).lock,
  },
  {
    typed: 'history [file]',
    does: 'List the runs of this folder, or those that the hosts of a playbook remember',
    words: { file: { describe: 'The playbook, to ask its hosts' } },
    flags: ['runs-dir', 'json', 'set'],
    load: async () => (await import('./verbs/history.ts')).history,
  },
  {
    typed: 'status <file>',
    does: 'Health, versions, quorums, drift. Exit 0 healthy, 18 degraded, 20 majority lost, 11 a host could not be asked',
    words: playbook,
    flags: ['watch', 'every', 'json', 'drills-dir', 'set'],
    needs: 'a playbook',
    load: async () => (await import('./verbs/status.ts')).status,
  },
  teamVerb,
  {
    typed: 'explain <what>',
    does: 'Explain a code (RB0312), a kind of step or a fact',
    words: { what: { describe: 'Code, kind or fact' } },
    flags: [],
    needs: 'a code (RB0312), a kind of step or a fact',
    load: async () => (await import('./verbs/explain.ts')).explain,
  },
  {
    typed: 'examples [folder]',
    does: 'Write the example playbooks and the schemas into a folder',
    words: { folder: { describe: 'Gets playbooks/ and schemas/ (default: the current folder)' } },
    flags: [],
    load: async () => (await import('./verbs/examples.ts')).examples,
  },
  {
    typed: 'schema <what>',
    does: 'Print a JSON Schema',
    words: {
      what: { describe: 'Which one', choices: schemaNames },
    },
    flags: [],
    needs: `one of ${schemaNames.join(', ')}`,
    load: async () => (await import('./verbs/schema.ts')).schema,
  },
  {
    typed: 'mcp <file> [more..]',
    does: 'Let an assistant look at playbooks, plans, status, runs and drills (Model Context Protocol, on stdin and stdout); it can change nothing',
    words: { ...playbook, more: { describe: 'More playbooks' } },
    flags: ['set'],
    needs: 'a playbook',
    load: async () => (await import('./verbs/mcp.ts')).mcp,
  },
  {
    typed: 'completion <shell>',
    does: 'Print what makes your shell complete commands, options, playbooks and runs',
    words: { shell: { describe: 'Which shell', choices: ['bash', 'zsh', 'fish'] } },
    flags: [],
    needs: 'bash, zsh or fish',
    load: async () => (await import('./verbs/completion.ts')).completion,
  },
  {
    typed: 'demo',
    does: 'The whole story on a simulated cluster; needs no root and no network',
    flags: ['output', 'keep'],
    load: async () => (await import('./verbs/demo.ts')).demo,
  },
]

/** Returns the command name from its usage string: 'plan' for 'plan <file>'. */
export function getCommandName({ typed }: VerbEntry): string {
  return typed.split(' ')[0] ?? ''
}
