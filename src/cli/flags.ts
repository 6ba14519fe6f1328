import { DEFAULT_PLAYBOOK, outputs, RUNS_DIR } from '../adapters/terminal/options.ts'
import { planFormats } from '../views/planFormats.ts'

export interface Flag {
  readonly describe: string
  readonly type?: 'string' | 'boolean' | 'number'
  readonly choices?: readonly string[]
  readonly default?: string | boolean | number
  /** Other names, such as the letter of the short form. */
  readonly alias?: string | readonly string[]
  /**
   * How to treat a flag that is given more than once: join the values with commas, collect them in an array, or throw. By default
   * the last value wins, and we print a warning.
   */
  readonly repeats?: 'join' | 'list' | 'refuse'
}

/** The flags that every command takes. */
export const globalFlags = {
  help: { describe: 'Show help for the command', type: 'boolean', alias: 'h' },
  version: { describe: 'Show the version', type: 'boolean', alias: 'V' },
  input: { describe: '--no-input never prompts, and fails with exit code 19 or 64 instead', type: 'boolean' },
  color: { describe: 'Force coloured output; --no-color disables it, as NO_COLOR does', type: 'boolean' },
  debug: { describe: 'Print a stack trace when runbook itself fails', type: 'boolean' },
} as const

const stringFlag = (describe: string) => ({ describe, type: 'string', requiresArg: true }) as const
const listFlag = (describe: string) => ({ ...stringFlag(describe), repeats: 'refuse' }) as const
/** Defines a list flag that may be repeated, as in Ansible and Docker. `--tags a --tags b` means the same as `--tags a,b`. */
const repeatableFlag = (describe: string) => ({ ...stringFlag(describe), repeats: 'join' }) as const
const numberFlag = (describe: string) => ({ describe, type: 'number', requiresArg: true }) as const
const booleanFlag = (describe: string) => ({ describe, type: 'boolean', default: false }) as const

/** Definitions of all command-line flags. `commandTable.ts` lists which command accepts which flags. */
export const flags = {
  file: { ...stringFlag('The file to use, as an alternative to the positional argument'), alias: 'f' },
  json: booleanFlag('Print the result as one JSON document'),
  format: { describe: 'The output format of the plan', choices: planFormats, default: 'text' },
  commands: booleanFlag('Show every command in the plan, including those of built-in steps'),
  step: numberFlag('Show only the step with this number, with all its commands'),
  verbose: booleanFlag('When there is no terminal, log the full plan, every command and all output'),
  offline: booleanFlag(
    'Plan without contacting any host. Assumes empty hosts, unless --snapshot or --after is given',
  ),
  from: stringFlag('With --offline: plan from a snapshot saved by `runbook inspect`'),
  after: stringFlag('With --offline or --rehearse: assume that this playbook has already been applied'),
  rehearse: booleanFlag(
    'Also run the plan on simulated hosts, injecting each kind of failure at each remote call',
  ),
  faults: {
    describe: 'Maximum number of failures to inject, or 0 for all; defaults to 400 (40 for a drill)',
    type: 'number',
  },
  pairs: {
    describe:
      'Number of double failures to inject, in which the second failure occurs while the run resumes; defaults to 40 (10 for a drill)',
    type: 'number',
  },
  seed: {
    describe: 'Random seed that selects the failures when not all are rehearsed',
    type: 'number',
    default: 1,
  },
  'approvals-from': stringFlag('Read the approval rules from this Git branch'),
  key: stringFlag('The SSH key to sign with'),
  as: stringFlag('Your name as listed in the approval rules'),
  previous: stringFlag('The saved plan of the previous push'),
  base: stringFlag("The base branch's saved plan, to separate existing drift from the change"),
  'fail-on': {
    describe: 'Also fail the status check if the plan has this kind of step; errors always fail it',
    choices: ['error', 'irreversible', 'interrupts', 'changes'],
    default: 'error',
  },
  forge: {
    describe: 'The Git host of --repo, if the CI job runs on a different service',
    choices: ['github', 'gitlab', 'gitea', 'forgejo', 'bitbucket', 'azure'],
  },
  repo: stringFlag("With --forge: the URL of the repository's web page"),
  pr: numberFlag('With --forge: the number of the pull request'),
  commit: stringFlag("With --forge: the pull request's latest commit; defaults to HEAD"),
  link: stringFlag('A URL at which reviewers can read the full plan'),
  edited: booleanFlag('Continue with the edited playbook, without repeating custom steps that have finished'),
  replan: booleanFlag('If the saved plan is stale, show what changed and prompt again'),
  out: { ...stringFlag('Also save the plan as a JSON file, for apply, show and approve'), alias: 'o' },
  untagged: booleanFlag('Also delete untagged images; requires registry version 3'),
  'detailed-exitcode': booleanFlag('Exit with 2 if there are changes'),
  prune: booleanFlag('Also remove anything that is no longer in the playbook'),
  without: listFlag('Skip these hosts or sites (d3,w1), and the steps that need them'),
  'give-up': listFlag(
    'Declare these hosts or sites permanently lost (d3,w1), and remove them from the cluster',
  ),
  restore: listFlag(
    'Allow these backups to be restored if data is lost. If you name only one, that backup is used',
  ),
  survivor: stringFlag(
    'Rebuild DTR from the replica on this host, if runbook cannot tell which has the newest data',
  ),
  only: listFlag('Limit the run to these hosts, roles, steps, stacks or services (web,db1)'),
  tags: {
    ...repeatableFlag('Run only the custom steps that have one of these tags (web,config)'),
    alias: 't',
  },
  'skip-tags': repeatableFlag('Skip the custom steps that have one of these tags'),
  'start-at': stringFlag(
    'Start at the custom step or group with this name, and skip the custom steps before it',
  ),
  limit: {
    ...listFlag("Limit the run to the hosts that match this Ansible pattern (web,db1 or 'web*:!w3')"),
    alias: 'l',
  },
  'may-fail': numberFlag('Number of hosts on which custom steps may fail before the run stops'),
  stack: stringFlag('The name of the stack in the playbook'),
  'dry-run': booleanFlag('Show the plan without running it'),
  environments: booleanFlag(
    'List the environments, one per line. A line is either a playbook with the same base, or a playbook and an inventory separated by a tab',
  ),
  locked: booleanFlag('Fetch only the commits pinned in runbook.lock'),
  inventory: {
    ...stringFlag('The inventory, which has the hosts and variables of one environment'),
    repeats: 'refuse',
    alias: 'i',
  },
  'vault-vars': listFlag(
    "The variables defined in Ansible Vault files ('vault_*,db_password'); by default, runbook assumes that they may define any variable",
  ),
  list: booleanFlag('Act as an Ansible inventory script: print all groups and hosts'),
  host: stringFlag('Act as an Ansible inventory script: print the variables of this host'),
  yes: { describe: 'Skip the confirmation prompt', type: 'boolean', alias: 'y', default: false },
  plan: stringFlag('Apply only if the current plan matches this saved plan'),
  output: {
    describe: 'The progress format. Progress is written to stderr, except json, which is written to stdout',
    choices: outputs,
    alias: 'progress',
    default: 'auto',
  },
  parallel: {
    describe: 'Maximum number of steps to run in parallel; quorum constraints may reduce it',
    type: 'number',
    default: 10,
  },
  'one-by-one': booleanFlag('Send steps to a host one at a time, not in batches'),
  'runs-dir': { ...stringFlag('The folder where runs are stored'), default: RUNS_DIR },
  'lock-timeout': {
    ...stringFlag('How long to wait for hosts that another run has locked (90s, 10m)'),
    default: '0s',
  },
  'despite-freeze': stringFlag(
    'Override a change freeze for this run, giving the reason; the freeze stays in effect',
  ),
  'from-host': stringFlag(
    'Fetch the run from the copy stored on this host. Pass the playbook instead of the run ID (also -f FILE; default runbook.yml)',
  ),
  assume: stringFlag(
    'Resolve a step whose outcome is unknown, after you have checked the host: STEP=done or STEP=not-done',
  ),
  'save-answers': stringFlag(
    'Like --check, but also save the responses to this file, with secrets, names and addresses removed',
  ),
  waive: stringFlag('Skip the failed DTR health check that the run reported; requires --reason'),
  answer: { describe: "Answer the run's open prompt", choices: ['yes', 'no', 'skip', 'stop'] },
  evidence: {
    ...stringFlag('With --answer yes: evidence for a manual step (NAME=VALUE); may be repeated'),
    repeats: 'list',
  },
  'on-failure': {
    describe: "What to do when a step fails: stop, or roll back the run's changes and exit with 16",
    choices: ['stop', 'rollback'],
    default: 'stop',
  },
  reason: stringFlag('The reason, which is shown to other users'),
  ttl: stringFlag('How long the freeze lasts (4h)'),
  allow: { describe: 'Commands that may still run while the hosts are frozen', choices: ['backup'] },
  name: stringFlag('The name of the cluster'),
  managers: listFlag('The managers: their addresses (192.0.2.11,192.0.2.12), or a number of example hosts'),
  workers: listFlag('The workers: their addresses, or a number of example hosts'),
  replicas: listFlag('The registry replicas: their addresses, or a number of example hosts'),
  balancers: listFlag('The load balancers: their addresses, or a number of example hosts'),
  hosts: listFlag(
    "The servers that run custom steps, or a drill's spare hosts: their addresses, or a number of example hosts",
  ),
  'virtual-ip': stringFlag('The virtual IP address that the load balancers share'),
  nfs: stringFlag('The NFS export that the replicas share: HOST:/PATH or nfs://HOST/PATH'),
  domain: stringFlag("The DNS domain for the cluster's public names"),
  system: stringFlag("The hosts' operating system: debian, ubuntu, rhel (including its rebuilds) or amazon"),
  docker: stringFlag(
    'The Docker Engine version: 26.1, 29 or 20.10 for a swarm on Debian; 29 or 19.03 for dtr, where it also determines the UCP and DTR versions. The first is the default',
  ),
  user: stringFlag('The SSH user; a user other than root needs passwordless sudo'),
  scenario: stringFlag('The failure that the drill practises, such as dtr-replica-loss'),
  force: booleanFlag('Overwrite an existing file'),
  balancer: listFlag('Load balancer hosts that are not swarm nodes: NAME=ADDRESS,NAME=ADDRESS'),
  'identity-file': stringFlag('The SSH key to log in with'),
  'known-hosts': stringFlag('An OpenSSH known_hosts file; defaults to the files that OpenSSH uses'),
  sudo: { describe: 'How commands get root privileges', choices: ['none', 'nopasswd'] },
  'admin-username': { ...stringFlag("The UCP administrator's user name"), default: 'admin' },
  'admin-password': {
    ...stringFlag('Where to find the password (env:NAME, file:PATH), never the password itself'),
    default: 'env:UCP_ADMIN_PASSWORD',
  },
  playbook: { ...stringFlag('The playbook that defines the hosts'), alias: 'f', default: DEFAULT_PLAYBOOK },
  stdin: booleanFlag('Pass standard input (up to 4 MiB of text) to the command on each host'),
  'one-off': booleanFlag('Run the command in a new, one-off task, for example when the service is down'),
  write: booleanFlag('Lock the hosts, as apply does. Use this if the command changes anything'),
  timeout: stringFlag('Stop the command after this time; defaults to 30s, or 10m with --write'),
  set: stringFlag('Override a playbook variable (NAME=VALUE); may be repeated'),
  backup: stringFlag('The name of the backup'),
  to: stringFlag(
    "The new registry: the playbook of an open-source registry, or a URL. The URL's path becomes a prefix of every repository",
  ),
  volume: repeatableFlag('Restore only these volumes (a,b), even if they are not lost; may be repeated'),
  path: stringFlag('With --volume: restore only this file or folder, into a new volume next to the live one'),
  repository: stringFlag(
    'Restore only this repository of the open-source registry (team/app), without overwriting existing tags',
  ),
  service: stringFlag(
    "Restore only this service from the playbook's `services`, even if its data is not lost",
  ),
  except: listFlag("Skip these repositories and tags (team/old,team/app:1.0,'tmp/*')"),
  map: listFlag("Rename repositories; the first matching rule applies ('a/*=team/a-*,b/x=team/x')"),
  username: stringFlag('The user name for a registry that is given as a URL'),
  password: stringFlag("Where to find that user's password (env:NAME, file:PATH), never the password itself"),
  token: stringFlag(
    'Where to find a bearer token for a registry that is given as a URL (env:NAME, file:PATH)',
  ),
  'credential-helper': stringFlag('Log in with the program docker-credential-NAME (ecr-login, gcr, acr-env)'),
  ca: stringFlag("A PEM file with the CA certificates to trust for the URL and the registries' buckets"),
  'keep-name': booleanFlag("Keep DTR's host name for clients, and point it to the new registry"),
  'quiet-time': stringFlag(
    'Stop copying once the source registry has received no push for this long. Applies if that registry stays writable; defaults to 60s',
  ),
  quick: booleanFlag('Skip tags that have not changed in the source since the last recorded copy'),
  'prefer-old': listFlag(
    "If these tags differ and runbook cannot tell which is newer, keep the old registry's image (team/app:prod,'ops/*')",
  ),
  'prefer-new': listFlag(
    "If these tags differ and runbook cannot tell which is newer, keep the new registry's image",
  ),
  'allow-public': listFlag(
    "Copy these private repositories even though they would be public in the target registry ('library/*')",
  ),
  settings: { ...stringFlag('The settings file'), default: 'settings.yml' },
  since: stringFlag('How far back to read logs; defaults to 7d'),
  follow: booleanFlag('Stream new log lines until you press Ctrl-C'),
  tail: numberFlag('Maximum number of lines per container or unit; defaults to 100, or 10000 with --since'),
  'kubectl-on': stringFlag('The host on which to run kubectl; defaults to the first manager'),
  'yes-name': stringFlag("Skip the confirmation prompt by passing the cluster's name"),
  check: booleanFlag(
    'Act as a monitoring plugin: print one line and exit with 0 (ok), 1 (at risk), 2 (down or data lost) or 3 (cannot tell)',
  ),
  watch: booleanFlag('Refresh the status until you press Ctrl-C'),
  every: { ...stringFlag('With --watch: the refresh interval'), default: '10s' },
  mode: {
    describe: 'The drill mode, overriding the mode in the drill file',
    choices: ['tabletop', 'readiness', 'rehearse', 'isolated', 'live'],
  },
  answers: stringFlag("A YAML file with prepared answers to the drill's prompts"),
  'drills-dir': { ...stringFlag('The folder where drill records are stored'), default: '.runbook/drills' },
  sign: booleanFlag('Sign the report with your SSH key (--key)'),
  verify: stringFlag('Check the signature against this file of allowed signers (see ssh-keygen)'),
  count: { ...listFlag('Drill modes that count as a completed drill'), default: 'isolated,live' },
  database: stringFlag(
    "Where to find the URL of the team's PostgreSQL database (env:NAME, file:PATH); defaults to this folder's local database",
  ),
  digest: stringFlag('Sign without prompting, but only if the plan has this digest (at least 12 digits)'),
  'read-data': numberFlag(
    "The percentage of a restic repository's data to read, from 0 to 100; defaults to 10",
  ),
  listen: numberFlag('Serve the page on 127.0.0.1 at this port'),
  wait: booleanFlag('Wait until the change has finished, and exit with its exit code'),
  keep: stringFlag('Create the simulated cluster in this folder and keep it, as a sandbox'),
  'keep-copy': booleanFlag('Keep the restored copy on the spare hosts until the next drill'),
  bare: booleanFlag('Leave the hosts empty instead of applying the playbook to them'),
} as const

export type FlagName = keyof typeof flags

/** The flags of every command that carries out a plan. */
export const runFlags = [
  'output',
  'verbose',
  'parallel',
  'runs-dir',
  'lock-timeout',
  'despite-freeze',
] as const
