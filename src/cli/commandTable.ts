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
const runId = { run: { describe: 'The ID of the run; defaults to the latest run' } }
const unfold = { describe: 'List every warning and step instead of grouping similar ones' }
const savePlan = { alias: ['o', 'save-plan'] }

/** All CLI commands, in the order in which the reference manual lists them. The help screen has its own grouping. */
export const commandTable: readonly CommandEntry[] = [
  defineCommand({
    usage: 'validate <file> [more..]',
    description: 'Check playbooks and drills without contacting any host',
    positionals: {
      file: { describe: 'A playbook, a drill, or a folder of them' },
      more: { describe: 'Additional playbooks, drills or folders' },
    },
    flags: ['json', 'set'],
    requiredArguments: 'a playbook',
    load: async () => (await import('./commands/validate.ts')).validate,
  }),
  defineCommand({
    usage: 'plan <file>',
    description: 'Preview the changes that apply would make, without changing any host',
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
    flagOverrides: { out: savePlan, verbose: unfold, from: { alias: 'snapshot' } },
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
      'Test a plan or drill on simulated hosts while injecting failures. Exits with 12 if the plan cannot recover from a failure, or with 18 if a drill misses its objective',
    positionals: { file: { describe: 'The playbook, or a drill' } },
    flags: ['after', 'faults', 'pairs', 'seed', 'format', 'commands', 'verbose', 'out', 'set'],
    flagOverrides: {
      verbose: unfold,
      out: savePlan,
      after: {
        describe: 'Assume that this playbook has already been applied; by default the hosts start empty',
      },
      format: {
        describe: 'The output format; use md for a pull request comment',
        choices: ['text', 'md', 'json'],
      },
    },
    requiredArguments: 'a playbook or a drill',
    load: async () => (await import('./commands/rehearse.ts')).rehearsePlaybookOrDrill,
  }),
  defineCommand({
    usage: 'show <plan>',
    description: 'Print a saved plan in the chosen format',
    positionals: { plan: savedPlan },
    flags: ['format', 'commands', 'verbose', 'step', 'out'],
    flagOverrides: { verbose: unfold, out: { describe: 'Write to this file instead of stdout' } },
    requiredArguments: 'a saved plan',
    load: async () => (await import('./commands/show.ts')).show,
  }),
  configCommand,
  defineCommand({
    usage: 'graph <file>',
    description: 'Draw a diagram of the cluster in Mermaid or SVG format',
    positionals: { file: { describe: 'The playbook, or a saved plan to highlight its changes' } },
    flags: ['format', 'set'],
    flagOverrides: {
      format: { describe: 'The format of the diagram', choices: ['mermaid', 'svg'], default: 'mermaid' },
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
      out: { describe: 'The playbook to write; defaults to runbook.yml' },
    },
    load: async () => (await import('./commands/init.ts')).init,
  }),
  defineCommand({
    usage: 'import <file>',
    description:
      'Convert a file from another tool, and report how each line was converted. An Ansible repository or playbook becomes playbooks, inventories and step files. An Ansible inventory and launchpad.yaml (v1.1 to v1.6) become playbooks. Chaos Toolkit experiments become drills',
    positionals: {
      file: { describe: 'A file of Ansible, Launchpad or Chaos Toolkit, or an Ansible repository' },
    },
    flags: ['out', 'force', 'inventory', 'vault-vars', 'playbook', 'verbose'],
    flagOverrides: {
      inventory: { describe: 'The Ansible inventory (a file or a folder) for the imported playbook' },
      verbose: { describe: 'Also print notes that apply only to unusual host setups' },
      out: { describe: 'Where to write; defaults to runbook.yml, drill.yml, or runbook/ in a repository' },
      playbook: { describe: 'The playbook that the drill is for' },
    },
    requiredArguments:
      'a launchpad.yaml, a playbook or an inventory of Ansible, or an experiment of Chaos Toolkit',
    load: async () => (await import('./commands/import.ts')).importFile,
  }),
  inspectCommand,
  defineCommand({
    usage: 'update [file]',
    description:
      'Update the shared step files that playbooks include from Git. Pins their commits in runbook.lock, and shows how the plans change',
    positionals: {
      file: { describe: 'A playbook, or a folder of playbooks; defaults to the current folder' },
    },
    flags: ['dry-run', 'locked', 'set'],
    flagOverrides: { 'dry-run': { describe: 'Show the changes without updating runbook.lock' } },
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
          "The output folder; defaults to the playbook's `bundle` setting, or to bundle/ next to the playbook",
      },
      after: {
        describe: 'The currently applied playbook; also downloads every version needed to upgrade from it',
      },
      from: {
        alias: 'snapshot',
        describe: 'Like --after, but read the current versions from a snapshot saved by `runbook inspect`',
      },
    },
    requiredArguments: 'a playbook',
    load: async () => (await import('./commands/bundle.ts')).bundle,
  }),
  defineCommand({
    usage: 'apply <file>',
    description:
      'Apply a playbook or a saved plan to the hosts. Shows the plan, prompts for confirmation, and runs it. A saved plan runs exactly as it was saved',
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
      'dry-run': { describe: 'Show the plan without running it; also accepts the flags of `runbook plan`' },
    },
    requiredArguments: 'a playbook or a saved plan',
    load: async () => (await import('./commands/apply.ts')).apply,
  }),
  resumeCommand,
  rollbackCommand,
  defineCommand({
    usage: 'abort [run] [step]',
    description:
      'Kill the commands that a run is executing on its hosts. Sends SIGTERM, then SIGKILL after ten seconds. Nothing is undone, so the outcome of the interrupted steps is unknown',
    positionals: {
      ...runId,
      step: { describe: "Kill only this step's command; by default all commands are killed" },
    },
    flags: ['runs-dir', 'reason', 'yes'],
    takesInventory: true,
    load: async () => (await import('./commands/abort.ts')).abort,
  }),
  defineCommand({
    usage: 'abandon [run]',
    description: 'Abandon a stopped run and unlock its hosts, without undoing its changes',
    positionals: runId,
    flags: ['runs-dir', 'from-host', 'yes'],
    takesInventory: true,
    load: async () => (await import('./commands/abandon.ts')).abandon,
  }),
  repairCommand,
  defineCommand({
    usage: 'recover <scenario> [file]',
    description:
      'Run one predefined recovery procedure (a recipe) on a broken cluster. Without a recipe name, lists the recipes and shows which one applies',
    positionals: {
      scenario: { describe: 'The recipe, such as dtr-majority-loss; or the playbook, to list the recipes' },
      file: { describe: 'The playbook' },
    },
    flags: [
      'dry-run',
      'commands',
      'give-up',
      'without',
      'survivor',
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
          'Do not contact these hosts or sites (d3,w1). A recipe that would remove them from the cluster needs --give-up instead',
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
    description:
      'Remove stack images that are no longer used by any retained release, service or Compose file',
    positionals: playbook,
    flags: ['dry-run', 'yes', 'set'],
    flagOverrides: { 'dry-run': { describe: 'List the images without removing them' } },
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
          "Where to run the command: a comma-separated list of roles, hosts and patterns such as 'web*'; all; or one service, such as shop_db",
      },
    },
    flags: ['playbook', 'write', 'stdin', 'one-off', 'yes', 'timeout', 'lock-timeout', 'json', 'set'],
    takesCommand: true,
    requiredArguments: 'a role or a host, and a command after --',
    load: async () => (await import('./commands/exec.ts')).exec,
  }),
  inventoryCommand,
  logsCommand,
  lockCommand,
  defineCommand({
    usage: 'history [file]',
    description:
      'List past runs. Reads the runs stored in this folder or, if you name a playbook, the audit logs on its hosts',
    positionals: { file: { describe: "The playbook whose hosts' audit logs are read" } },
    flags: ['runs-dir', 'stack', 'json', 'set'],
    flagOverrides: {
      stack: { describe: "List only this stack's releases" },
      json: { describe: 'Print each entry as a line of JSON' },
    },
    load: async () => (await import('./commands/history.ts')).history,
  }),
  defineCommand({
    usage: 'report [run]',
    description: 'Write the report of a run: who ran it, its inputs, answers, steps, output and result',
    positionals: { run: { describe: "The run's id. Default: the newest run" } },
    flags: ['format', 'out', 'runs-dir'],
    flagOverrides: {
      format: {
        describe: 'The output format; auto is html if --out ends with .html, and otherwise md',
        choices: ['auto', 'md', 'html'],
        default: 'auto',
      },
      out: { describe: 'Write to this file instead of stdout' },
    },
    load: async () => (await import('./commands/report.ts')).report,
  }),
  defineCommand({
    usage: 'status <file>',
    description:
      'Show the health of the cluster, its data and its backups, and what to do next. Exit codes: 0 healthy, 18 needs attention, 20 quorum lost, 11 a host is unreachable',
    positionals: playbook,
    flags: ['verbose', 'watch', 'every', 'check', 'format', 'json', 'drills-dir', 'set'],
    flagOverrides: {
      verbose: { describe: 'Also show versions, quorums, every host, drift and findings' },
      format: {
        describe: "The output format; use prometheus for the node exporter's textfile collector",
        choices: ['text', 'json', 'prometheus'],
      },
    },
    requiredArguments: 'a playbook',
    load: async () => (await import('./commands/status.ts')).status,
  }),
  teamCommand,
  defineCommand({
    usage: 'explain <what>',
    description: 'Explain an error code, an exit code, a playbook key, a step type or a fact',
    positionals: {
      what: {
        describe:
          'The topic, such as RB0312, 12, exit-codes, playbook, drill, ucp.managers, file, dtr.join or docker.node',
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
      folder: { describe: 'Where to write playbooks/ and schemas/; defaults to the current folder' },
    },
    flags: [],
    load: async () => (await import('./commands/examples.ts')).examples,
  }),
  schemaCommand,
  defineCommand({
    usage: 'mcp <file> [more..]',
    description:
      'Start a read-only Model Context Protocol server on stdin and stdout, so that an AI assistant can read playbooks, plans, status, runs and drills',
    positionals: { ...playbook, more: { describe: 'Additional playbooks' } },
    flags: ['set'],
    requiredArguments: 'a playbook',
    load: async () => (await import('./mcpCommand.ts')).mcp,
  }),
  defineCommand({
    usage: 'completion <shell>',
    description: 'Print a shell completion script for commands, options, playbooks and runs',
    positionals: { shell: { describe: 'The shell', choices: ['bash', 'zsh', 'fish'] } },
    flags: [],
    requiredArguments: 'bash, zsh or fish',
    load: async () => (await import('./completionCommand.ts')).completion,
  }),
  sandboxCommand,
  defineCommand({
    usage: 'demo',
    description: 'Run a demo on a simulated cluster. Requires no root privileges and no network access',
    flags: ['output', 'keep'],
    load: async () => (await import('./commands/demo.ts')).demo,
  }),
]

/** Returns the command name from its usage string: 'plan' for 'plan <file>'. */
export function getCommandName({ usage }: CommandEntry): string {
  return usage.split(' ')[0] ?? ''
}
