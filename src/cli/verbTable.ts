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
const someRun = { run: { describe: 'The id of the run; by default the newest' } }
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
    does: 'Show what apply would change, without changing any host',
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
        does: 'Compare two saved plans step by step',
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
    does: 'Test a plan or drill on simulated hosts while injecting failures. Exits with 12 if the plan cannot cope with a failure, or with 18 if a drill misses its objective',
    words: { file: { describe: 'The playbook, or a drill' } },
    flags: ['after', 'faults', 'pairs', 'seed', 'format', 'commands', 'out', 'set'],
    instead: {
      after: { describe: 'Assume that this playbook was applied to the hosts; by default they are empty' },
      format: { describe: 'The output format; md is for a pull request', choices: ['text', 'md', 'json'] },
    },
    needs: 'a playbook or a drill',
    load: async () => (await import('./verbs/rehearse.ts')).rehearseFile,
  },
  {
    typed: 'show <plan>',
    does: 'Print a saved plan in the chosen format',
    words: { plan: savedPlan },
    flags: ['format', 'commands', 'step'],
    needs: 'a saved plan',
    load: async () => (await import('./verbs/show.ts')).show,
  },
  {
    typed: 'approve <plan>',
    does: 'Approve a saved plan by signing it with your SSH key',
    words: { plan: savedPlan },
    flags: ['key', 'as'],
    needs: 'a saved plan',
    load: async () => (await import('./verbs/approve.ts')).approve,
  },
  {
    typed: 'ci <what> <plan>',
    does: 'Post a saved plan to a pull request as a comment, job summary or check',
    words: {
      what: {
        describe: 'What to post; a comment is updated on each push',
        choices: ['comment', 'summary', 'check'],
      },
      plan: savedPlan,
    },
    flags: ['previous', 'base', 'fail-on', 'link'],
    needs: 'comment, summary or check, and a saved plan',
    load: async () => (await import('./verbs/ci.ts')).ci,
  },
  {
    typed: 'init',
    does: 'Generate a playbook from a running cluster, without changing any host',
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
      out: { describe: 'The playbook to write; by default runbook.yml' },
    },
    load: async () => (await import('./verbs/init.ts')).init,
  },
  {
    typed: 'import <file>',
    does: 'Convert a file from another tool, and report how each line was converted. Ansible playbooks, Ansible inventories and launchpad.yaml (v1.1 to v1.6) become playbooks. Chaos Toolkit experiments become drills',
    words: {
      file: { describe: 'The file of Mirantis Launchpad, the playbook or inventory, or the experiment' },
    },
    flags: ['out', 'force', 'inventory', 'playbook'],
    instead: {
      out: { describe: 'The file to write; by default runbook.yml, or drill.yml for a drill' },
      playbook: { describe: 'The playbook that the drill is for' },
    },
    needs: 'a launchpad.yaml, a playbook or an inventory of Ansible, or an experiment of Chaos Toolkit',
    load: async () => (await import('./verbs/import.ts')).importFile,
  },
  {
    typed: 'inspect <file>',
    does: "Save a snapshot of the hosts' current state, for planning offline later",
    words: playbook,
    flags: ['out', 'set'],
    instead: { out: { describe: 'The file to write; by default stdout' } },
    needs: 'a playbook',
    load: async () => (await import('./verbs/inspect.ts')).inspect,
  },
  {
    typed: 'update [file]',
    does: 'Fetch the shared step files that playbooks include from git, pin their commits in runbook.lock, and show how the plans change',
    words: { file: { describe: 'A playbook, or a folder of playbooks; by default the current folder' } },
    flags: ['dry-run', 'locked', 'set'],
    instead: { 'dry-run': { describe: 'Show the changes, and leave runbook.lock as it is' } },
    load: async () => (await import('./verbs/update.ts')).update,
  },
  {
    typed: 'bundle <file>',
    does: 'Download everything needed to install or upgrade hosts that have no internet access. Run it on a machine with internet access',
    words: playbook,
    flags: ['out', 'after', 'from', 'set'],
    instead: {
      out: { describe: 'The folder; by default the one under `bundle`, else `bundle` beside the playbook' },
      after: { describe: 'The playbook that is applied now: adds every version needed to upgrade from it' },
      from: { describe: 'Like --after, but reads the current versions from a snapshot that inspect wrote' },
    },
    needs: 'a playbook',
    load: async () => (await import('./verbs/bundle.ts')).bundle,
  },
  {
    typed: 'apply <file>',
    does: 'Apply a playbook to the hosts, or run a saved plan exactly as it was saved',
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
    instead: { replan: { describe: 'Continue with a new plan, made from the current state of the hosts' } },
    load: async () => (await import('./verbs/resume.ts')).resume,
  },
  {
    typed: 'rollback [run]',
    does: 'Undo the changes of a run, back to its last irreversible step',
    words: someRun,
    flags: ['yes', 'commands', ...running],
    load: async () => (await import('./verbs/rollback.ts')).rollback,
  },
  {
    typed: 'abort [run] [step]',
    does: 'Kill the commands that a run is executing on its hosts. Nothing is undone, so the interrupted steps may be half done (in doubt)',
    words: {
      ...someRun,
      step: { describe: 'Only the command of this step; by default all' },
    },
    flags: ['runs-dir', 'reason', 'yes'],
    load: async () => (await import('./verbs/abort.ts')).abort,
  },
  {
    typed: 'abandon [run]',
    does: 'Abandon a stopped run and unlock its hosts, without undoing its changes',
    words: someRun,
    flags: ['runs-dir', 'yes'],
    load: async () => (await import('./verbs/abandon.ts')).abandon,
  },
  {
    typed: 'recover <scenario> [file]',
    does: 'Repair a broken cluster with a predefined recovery procedure (recipe). Without a recipe name, lists the recipes and shows which one applies',
    words: {
      scenario: { describe: 'The recipe, such as dtr-majority-loss; or the playbook, to list the recipes' },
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
      'yes-name': { describe: 'The name of the cluster, which also confirms irreversible steps' },
      without: {
        describe:
          'Declare these hosts or sites lost (d3,w1): they are not contacted, and are removed from the cluster',
      },
      plan: { describe: 'Only if the plan is still this saved one' },
    },
    needs: 'a recipe and a playbook, or a playbook',
    load: async () => (await import('./verbs/recover.ts')).recover,
  },
  {
    typed: 'reset <file>',
    does: "Uninstall the registry, UCP and the swarm. You must type the cluster's name to confirm",
    words: playbook,
    flags: ['dry-run', 'commands', 'yes-name', ...running, 'set'],
    needs: 'a playbook',
    load: async () => (await import('./verbs/reset.ts')).reset,
  },
  {
    typed: 'backup <what> <file>',
    does: 'Create a backup, verify that a backup can be restored, or list the backups',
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
    does: 'Delete unreferenced image layers from the open registry, without losing any pushed image',
    words: playbook,
    flags: ['dry-run', 'commands', 'yes', ...running, 'set'],
    needs: 'a playbook',
    load: async () => (await import('./verbs/collect.ts')).collect,
  },
  migrateVerb,
  {
    typed: 'restore <file>',
    does: "Rebuild the cluster from a backup. You must type the cluster's name to confirm",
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
    does: 'Run a command on one host, on all hosts of a role, or on all hosts. Usage: exec ROLE|HOST|all -- CMD. Add --write if the command changes anything',
    words: { where: { describe: 'Roles and hosts, separated by commas, or all' } },
    flags: ['playbook', 'write', 'yes', 'timeout', 'lock-timeout', 'json', 'set'],
    needs: 'a role or a host, and a command behind --',
    load: async () => (await import('./verbs/exec.ts')).exec,
  },
  {
    typed: 'lock <what> <file>',
    does: 'Show, release or break the lock that a run holds on the hosts, or freeze the hosts so that no run can change them',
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
    does: "List past runs, from this folder or from the audit logs on a playbook's hosts",
    words: { file: { describe: 'The playbook, to ask its hosts' } },
    flags: ['runs-dir', 'json', 'set'],
    instead: { json: { describe: 'Print each entry as a line of JSON' } },
    load: async () => (await import('./verbs/history.ts')).history,
  },
  {
    typed: 'status <file>',
    does: 'Show health, versions, quorums and drift. Exit codes: 0 healthy, 18 degraded, 20 quorum lost, 11 a host is unreachable',
    words: playbook,
    flags: ['watch', 'every', 'json', 'drills-dir', 'set'],
    needs: 'a playbook',
    load: async () => (await import('./verbs/status.ts')).status,
  },
  teamVerb,
  {
    typed: 'explain <what>',
    does: 'Explain an error or warning code (such as RB0312), a step type, or a fact that runbook reads from hosts',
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
    does: 'Start a read-only Model Context Protocol server on stdin and stdout, so that an AI assistant can read playbooks, plans, status, runs and drills',
    words: { ...playbook, more: { describe: 'More playbooks' } },
    flags: ['set'],
    needs: 'a playbook',
    load: async () => (await import('./verbs/mcp.ts')).mcp,
  },
  {
    typed: 'completion <shell>',
    does: 'Print a shell completion script for commands, options, playbooks and runs',
    words: { shell: { describe: 'Which shell', choices: ['bash', 'zsh', 'fish'] } },
    flags: [],
    needs: 'bash, zsh or fish',
    load: async () => (await import('./verbs/completion.ts')).completion,
  },
  {
    typed: 'demo',
    does: 'Run a demonstration on a simulated cluster; needs neither root nor a network',
    flags: ['output', 'keep'],
    load: async () => (await import('./verbs/demo.ts')).demo,
  },
]

/** Returns the command name from its usage string: 'plan' for 'plan <file>'. */
export function getCommandName({ typed }: VerbEntry): string {
  return typed.split(' ')[0] ?? ''
}
