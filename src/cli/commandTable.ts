import { backupCommand, restoreCommand } from './backupCommands.ts'
import { ciCommand } from './ciCommand.ts'
import { configCommand } from './configCommand.ts'
import { drillCommand } from './drillCommand.ts'
import { runFlags } from './flags.ts'
import { inspectCommand } from './inspectCommand.ts'
import { inventoryCommand } from './inventoryCommand.ts'
import { lockCommand } from './lockCommand.ts'
import { logsCommand } from './logsCommand.ts'
import { migrateCommand } from './migrateCommand.ts'
import { newCommand } from './newCommand.ts'
import { repairCommand } from './repairCommand.ts'
import { resumeCommand } from './resumeCommand.ts'
import { rollbackCommand } from './rollbackCommand.ts'
import { sandboxCommand } from './sandboxCommand.ts'
import { schemaCommand } from './schemaCommand.ts'
import { teamCommand } from './teamCommand.ts'
import { defineCommand, type CommandEntry } from './commandEntry.ts'

const playbook = { file: { describe: 'The playbook' } }
const savedPlan = { describe: 'A saved plan' }
const runId = { run: { describe: 'The id of the run; by default the newest' } }
const unfold = { describe: 'List every warning and step, also where many are alike' }
const savePlan = { preferred: 'save-plan' }

/** All commands, in the order of the reference. `help.ts` puts them into groups. */
export const commandTable: readonly CommandEntry[] = [
  defineCommand({
    usage: 'validate <file> [more..]',
    description: 'Check playbooks and drills without contacting any host',
    positionals: {
      file: { describe: 'A playbook, a drill, or a folder of them' },
      more: { describe: 'Further playbooks, drills or folders' },
    },
    flags: ['json', 'set'],
    requiredArguments: 'a playbook',
    load: async () => (await import('./commands/validate.ts')).validate,
  }),
  defineCommand({
    usage: 'plan <file>',
    description: 'Show what apply would change, without changing any host',
    positionals: playbook,
    flags: [
      'out',
      'format',
      'commands',
      'verbose',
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
      'tags',
      'skip-tags',
      'start-at',
      'limit',
      'may-fail',
      'detailed-exitcode',
      'runs-dir',
      'set',
    ],
    flagOverrides: { out: savePlan, verbose: unfold, from: { preferred: 'snapshot' } },
    requiredArguments: 'a playbook',
    load: async () => (await import('./commands/plan.ts')).plan,
    subcommands: [
      defineCommand({
        usage: 'diff <before> <after>',
        description: 'Compare two saved plans step by step',
        positionals: {
          before: { describe: 'The older saved plan' },
          after: { describe: 'The newer saved plan' },
        },
        flags: ['format', 'detailed-exitcode'],
        flagOverrides: { format: { choices: ['text', 'md', 'json'] } },
        requiredArguments: 'two saved plans',
        load: async () => (await import('./commands/planDiff.ts')).planDiff,
      }),
    ],
  }),
  defineCommand({
    usage: 'rehearse <file>',
    description:
      'Test a plan or drill on simulated hosts while injecting failures. Exits with 12 if the plan cannot cope with a failure, or with 18 if a drill misses its objective',
    positionals: { file: { describe: 'The playbook, or a drill' } },
    flags: ['after', 'faults', 'pairs', 'seed', 'format', 'commands', 'verbose', 'out', 'set'],
    flagOverrides: {
      verbose: unfold,
      out: savePlan,
      after: { describe: 'Assume that this playbook was applied to the hosts; by default they are empty' },
      format: { describe: 'The output format; md is for a pull request', choices: ['text', 'md', 'json'] },
    },
    requiredArguments: 'a playbook or a drill',
    load: async () => (await import('./commands/rehearse.ts')).rehearsePlaybookOrDrill,
  }),
  defineCommand({
    usage: 'show <plan>',
    description: 'Print a saved plan in the chosen format',
    positionals: { plan: savedPlan },
    flags: ['format', 'commands', 'verbose', 'step', 'out'],
    flagOverrides: { verbose: unfold, out: { describe: 'The file to write; by default stdout' } },
    requiredArguments: 'a saved plan',
    load: async () => (await import('./commands/show.ts')).show,
  }),
  configCommand,
  defineCommand({
    usage: 'graph <file>',
    description: 'Draw the cluster as Mermaid or SVG',
    positionals: { file: { describe: 'The playbook, or a saved plan to highlight its changes' } },
    flags: ['format', 'set'],
    flagOverrides: {
      format: { describe: 'The format of the picture', choices: ['mermaid', 'svg'], default: 'mermaid' },
    },
    requiredArguments: 'a playbook or a saved plan',
    load: async () => (await import('./commands/graph.ts')).graph,
  }),
  defineCommand({
    usage: 'approve <plan>',
    description: 'Approve a saved plan by signing it with your SSH key',
    positionals: { plan: savedPlan },
    flags: ['key', 'as'],
    requiredArguments: 'a saved plan',
    load: async () => (await import('./commands/approve.ts')).approve,
  }),
  ciCommand,
  defineCommand({
    usage: 'init',
    description: 'Generate a playbook from a running cluster, without changing any host',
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
    flagOverrides: {
      from: {
        describe:
          'A manager of the cluster, or a member of an open-source registry: ssh://[user@]host[:port]',
      },
      out: { describe: 'The playbook to write; by default runbook.yml' },
    },
    load: async () => (await import('./commands/init.ts')).init,
  }),
  defineCommand({
    usage: 'import <file>',
    description:
      'Convert a file from another tool, and report how each line was converted. Ansible playbooks, Ansible inventories and launchpad.yaml (v1.1 to v1.6) become playbooks. Chaos Toolkit experiments become drills',
    positionals: {
      file: { describe: 'A Launchpad file, an Ansible playbook or inventory, or a Chaos Toolkit experiment' },
    },
    flags: ['out', 'force', 'inventory', 'vault-vars', 'playbook', 'verbose'],
    flagOverrides: {
      verbose: { describe: 'Also print the remarks that concern only unusual hosts' },
      out: { describe: 'The file to write; by default runbook.yml, or drill.yml for a drill' },
      playbook: { describe: 'The playbook that the drill is for' },
    },
    requiredArguments:
      'a launchpad.yaml, a playbook or an inventory of Ansible, or an experiment of Chaos Toolkit',
    load: async () => (await import('./commands/import.ts')).importFile,
  }),
  inspectCommand,
  defineCommand({
    usage: 'update [file]',
    alias: 'steps update',
    description:
      'Fetch the shared step files that playbooks include from git, pin their commits in runbook.lock, and show how the plans change',
    positionals: {
      file: { describe: 'A playbook, or a folder of playbooks; by default the current folder' },
    },
    flags: ['dry-run', 'locked', 'set'],
    flagOverrides: { 'dry-run': { describe: 'Show the changes, and leave runbook.lock as it is' } },
    load: async () => (await import('./commands/update.ts')).update,
  }),
  defineCommand({
    usage: 'bundle <file>',
    description:
      'Download everything needed to install or upgrade hosts that have no internet access. Run it on a machine with internet access',
    positionals: playbook,
    flags: ['out', 'after', 'from', 'set'],
    flagOverrides: {
      out: {
        describe:
          "The folder to write; by default the playbook's `bundle` setting, or else bundle/ next to the playbook",
      },
      after: {
        describe: 'The currently applied playbook; also downloads every version needed to upgrade from it',
      },
      from: {
        preferred: 'snapshot',
        describe: 'Like --after, but reads the current versions from a snapshot that inspect wrote',
      },
    },
    requiredArguments: 'a playbook',
    load: async () => (await import('./commands/bundle.ts')).bundle,
  }),
  defineCommand({
    usage: 'apply <file>',
    description: 'Apply a playbook to the hosts, or run a saved plan exactly as it was saved',
    positionals: { file: { describe: 'The playbook, or a saved plan' } },
    flags: [
      'dry-run',
      'commands',
      'prune',
      'without',
      'only',
      'tags',
      'skip-tags',
      'start-at',
      'limit',
      'may-fail',
      'yes',
      'plan',
      'replan',
      'approvals-from',
      'forge',
      'repo',
      'on-failure',
      'one-by-one',
      ...runFlags,
      'set',
    ],
    flagOverrides: {
      'dry-run': { describe: 'Show the plan and stop; also accepts the flags of `runbook plan`' },
    },
    requiredArguments: 'a playbook or a saved plan',
    load: async () => (await import('./commands/apply.ts')).apply,
  }),
  resumeCommand,
  rollbackCommand,
  defineCommand({
    usage: 'abort [run] [step]',
    description:
      'Kill the commands that a run is executing on its hosts: TERM, then KILL after ten seconds. Nothing is undone, so the interrupted steps may be half done (outcome unknown)',
    positionals: { ...runId, step: { describe: "Kill only this step's command; by default all" } },
    flags: ['runs-dir', 'reason', 'yes'],
    load: async () => (await import('./commands/abort.ts')).abort,
  }),
  defineCommand({
    usage: 'abandon [run]',
    description: 'Abandon a stopped run and unlock its hosts, without undoing its changes',
    positionals: runId,
    flags: ['runs-dir', 'from-host', 'yes'],
    load: async () => (await import('./commands/abandon.ts')).abandon,
  }),
  repairCommand,
  defineCommand({
    usage: 'recover <scenario> [file]',
    description:
      'Repair a broken cluster with a predefined recovery procedure (recipe). Without a recipe name, lists the recipes and shows which one applies',
    positionals: {
      scenario: { describe: 'The recipe, such as dtr-majority-loss; or the playbook, to list the recipes' },
      file: { describe: 'The playbook' },
    },
    flags: [
      'dry-run',
      'commands',
      'give-up',
      'without',
      'out',
      'plan',
      'approvals-from',
      'yes',
      'yes-name',
      ...runFlags,
      'set',
    ],
    flagOverrides: {
      out: savePlan,
      'yes-name': { describe: 'Like --yes, but only if the cluster has this name' },
      without: {
        describe:
          'Do not contact these hosts or sites (d3,w1). Most recipes then give them up, as with --give-up; the plan says which',
      },
      plan: { describe: 'Run only if the current plan matches this saved plan' },
    },
    requiredArguments: 'a recipe and a playbook, or a playbook',
    load: async () => (await import('./commands/recover.ts')).recover,
  }),
  defineCommand({
    usage: 'reset <file>',
    description: "Uninstall the registry, UCP and the swarm. You must type the cluster's name to confirm",
    positionals: playbook,
    flags: ['dry-run', 'commands', 'yes-name', ...runFlags, 'set'],
    requiredArguments: 'a playbook',
    load: async () => (await import('./commands/reset.ts')).reset,
  }),
  backupCommand,
  defineCommand({
    usage: 'collect <file>',
    alias: 'gc',
    description:
      'Delete unreferenced image layers from the open-source registry, without losing any pushed image',
    positionals: playbook,
    flags: ['untagged', 'dry-run', 'commands', 'yes', ...runFlags, 'set'],
    requiredArguments: 'a playbook',
    load: async () => (await import('./commands/collect.ts')).collect,
  }),
  defineCommand({
    usage: 'prune-images <file>',
    description: "Remove the stacks' images that no kept release, service or Compose file has",
    positionals: playbook,
    flags: ['dry-run', 'yes', 'set'],
    flagOverrides: { 'dry-run': { describe: 'List the images and stop' } },
    requiredArguments: 'a playbook',
    load: async () => (await import('./commands/pruneImages.ts')).pruneImages,
  }),
  migrateCommand,
  restoreCommand,
  drillCommand,
  defineCommand({
    usage: 'exec <where>',
    description:
      'Run a command on hosts, or in a running task of a service. Usage: exec ROLE|HOST|all|SERVICE -- CMD. Add --write if the command changes anything',
    positionals: {
      where: {
        describe:
          "Roles, hosts and patterns such as 'web*', separated by commas, or all. Or one service, such as shop_db",
      },
    },
    flags: ['playbook', 'write', 'stdin', 'one-off', 'yes', 'timeout', 'lock-timeout', 'json', 'set'],
    requiredArguments: 'a role or a host, and a command behind --',
    load: async () => (await import('./commands/exec.ts')).exec,
  }),
  inventoryCommand,
  logsCommand,
  lockCommand,
  defineCommand({
    usage: 'history [file]',
    description: "List past runs, from this folder or from the audit logs on a playbook's hosts",
    positionals: { file: { describe: "The playbook whose hosts' audit logs are read" } },
    flags: ['runs-dir', 'stack', 'json', 'set'],
    flagOverrides: {
      stack: { describe: "List only this stack's releases" },
      json: { describe: 'Print each entry as a line of JSON' },
    },
    load: async () => (await import('./commands/history.ts')).history,
  }),
  defineCommand({
    usage: 'status <file>',
    description:
      'Show whether the cluster serves its clients, whether their data is there, and what to do. Exit codes: 0 healthy, 18 needs attention, 20 quorum lost, 11 a host is unreachable',
    positionals: playbook,
    flags: ['verbose', 'watch', 'every', 'check', 'format', 'json', 'drills-dir', 'set'],
    flagOverrides: {
      verbose: { describe: 'Also show versions, quorums, every host, drift and findings' },
      format: {
        describe: "The output format; prometheus is for the node exporter's textfile collector",
        choices: ['text', 'json', 'prometheus'],
      },
    },
    requiredArguments: 'a playbook',
    load: async () => (await import('./commands/status.ts')).status,
  }),
  teamCommand,
  defineCommand({
    usage: 'explain <what>',
    description: 'Explain an error code, an exit code, a key, a kind of step or a fact',
    positionals: {
      what: {
        describe:
          'Such as RB0312, 12, exit-codes, playbook, drill, ucp.managers, file, dtr.join or docker.node',
      },
    },
    flags: [],
    requiredArguments: 'a code (RB0312 or 12), a key, a kind of step or a fact',
    load: async () => (await import('./commands/explain.ts')).explain,
  }),
  newCommand,
  defineCommand({
    usage: 'examples [folder]',
    description: 'Write the example playbooks and the schemas into a folder',
    positionals: {
      folder: { describe: 'Where to write playbooks/ and schemas/; by default the current folder' },
    },
    flags: [],
    load: async () => (await import('./commands/examples.ts')).examples,
  }),
  schemaCommand,
  defineCommand({
    usage: 'mcp <file> [more..]',
    description:
      'Start a read-only Model Context Protocol server on stdin and stdout, so that an AI assistant can read playbooks, plans, status, runs and drills',
    positionals: { ...playbook, more: { describe: 'More playbooks' } },
    flags: ['set'],
    requiredArguments: 'a playbook',
    load: async () => (await import('./mcpCommand.ts')).mcp,
  }),
  defineCommand({
    usage: 'completion <shell>',
    description: 'Print a shell completion script for commands, options, playbooks and runs',
    positionals: { shell: { describe: 'Which shell', choices: ['bash', 'zsh', 'fish'] } },
    flags: [],
    requiredArguments: 'bash, zsh or fish',
    load: async () => (await import('./completionCommand.ts')).completion,
  }),
  sandboxCommand,
  defineCommand({
    usage: 'demo',
    description: 'Run a demonstration on a simulated cluster; needs neither root nor a network',
    flags: ['output', 'keep'],
    load: async () => (await import('./commands/demo.ts')).demo,
  }),
]

/** Returns the command name from its usage string: 'plan' for 'plan <file>'. */
export function getCommandName({ usage }: CommandEntry): string {
  return usage.split(' ')[0] ?? ''
}
