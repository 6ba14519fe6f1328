import { DEFAULT_PLAYBOOK, outputs, RUNS_DIR } from '../adapters/terminal/options.ts'
import { planFormats } from '../views/planFormats.ts'

export interface Flag {
  readonly describe: string
  readonly type?: 'string' | 'boolean' | 'number'
  readonly choices?: readonly string[]
  readonly default?: string | boolean | number
  /** The letter of the short form. */
  readonly alias?: string
  /** A clearer name, which the help shows first. Both names work. */
  readonly preferred?: string
}

/** The flags that every command takes. */
export const globalFlags = [
  { word: '--help', about: 'Show help for the command; also -h' },
  { word: '--version', about: 'Show the version; also -V' },
  { word: '--no-input', about: 'Never prompt; fail with exit code 19 or 64 instead' },
  { word: '--no-color', about: 'No colours, as with NO_COLOR; --color forces them' },
  { word: '--debug', about: 'Print a stack trace when runbook itself fails' },
]

const stringFlag = (describe: string) => ({ describe, type: 'string', requiresArg: true }) as const
const numberFlag = (describe: string) => ({ describe, type: 'number', requiresArg: true }) as const
const booleanFlag = (describe: string) => ({ describe, type: 'boolean', default: false }) as const

/** Definitions of all command-line flags. `commandTable.ts` lists which command accepts which flags. */
export const flags = {
  file: { ...stringFlag('The file, as an alternative to the argument'), alias: 'f' },
  json: booleanFlag('Print the result as one JSON document'),
  format: { describe: 'The output format of the plan', choices: planFormats, default: 'text' },
  commands: booleanFlag("Show every command of the plan, including runbook's own"),
  step: numberFlag('Show only the step with this number, with all its commands'),
  verbose: booleanFlag('Without a terminal, log the whole plan, every command and all output'),
  offline: booleanFlag('Contact no host: plan for empty hosts, or for the snapshot given with --snapshot'),
  from: stringFlag('Plan from a snapshot that inspect wrote; with --offline'),
  after: stringFlag('Assume that this playbook was applied to the hosts; with --offline or --rehearse'),
  rehearse: booleanFlag('Also run the plan on simulated hosts, injecting each kind of failure at each call'),
  faults: {
    describe: 'Maximum number of failures to rehearse, or 0 for all; by default 400 (40 for a drill)',
    type: 'number',
  },
  pairs: {
    describe:
      'Also rehearse this many pairs of failures, the second one during the resume; by default 40 (10 for a drill)',
    type: 'number',
  },
  seed: {
    describe: 'Random seed that selects the failures when not all are rehearsed',
    type: 'number',
    default: 1,
  },
  'approvals-from': stringFlag('Read the approval rules from this git branch'),
  key: stringFlag('The SSH key to sign with'),
  as: stringFlag('Your name as listed in the approval rules'),
  previous: stringFlag('The saved plan of the previous push'),
  base: stringFlag("The base branch's saved plan, to separate existing drift from the change"),
  'fail-on': {
    describe: 'What makes a check fail, besides errors',
    choices: ['error', 'irreversible', 'interrupts', 'changes'],
    default: 'error',
  },
  forge: {
    describe: 'The git hosting service of --repo, if the CI job runs elsewhere',
    choices: ['github', 'gitlab', 'gitea', 'forgejo', 'bitbucket', 'azure'],
  },
  repo: stringFlag("With --forge: the URL of the repository's web page"),
  pr: numberFlag('With --forge: the number of the pull request'),
  commit: stringFlag("With --forge: the pull request's last commit; by default HEAD"),
  link: stringFlag('A URL at which reviewers can read the full plan'),
  edited: booleanFlag('Continue with the playbook as it is now, without repeating a finished custom step'),
  replan: booleanFlag('If the saved plan is stale, show the difference and ask again'),
  out: { ...stringFlag('Also save the plan as a JSON file, for apply, show and approve'), alias: 'o' },
  untagged: booleanFlag('Also delete the images that no tag leads to; needs registry 3'),
  'detailed-exitcode': booleanFlag('Exit 2 when something would change'),
  prune: booleanFlag('Also remove what is no longer in the playbook'),
  without: stringFlag('Skip these hosts or sites (d3,w1), and the steps that need them'),
  'give-up': stringFlag(
    'Declare these hosts or sites lost for good (d3,w1), and remove them from the cluster',
  ),
  restore: stringFlag(
    'Agree to go back to these backup sets, if data is lost; a single one is the one to restore',
  ),
  only: stringFlag('Limit the run to these hosts, roles, steps, stacks or services (web,db1)'),
  tags: {
    ...stringFlag("Run only the playbook's steps that have one of these tags (web,config)"),
    alias: 't',
  },
  'skip-tags': stringFlag("Skip the playbook's steps that have one of these tags"),
  'start-at': stringFlag("Skip the playbook's steps before the step or group with this name"),
  limit: {
    ...stringFlag("Limit the run to the hosts that match this Ansible pattern (web,db1 or 'web*:!w3')"),
    alias: 'l',
  },
  'may-fail': numberFlag(
    "Number of hosts on which the playbook's custom steps may fail before the run stops",
  ),
  stack: stringFlag('The stack, as the playbook names it'),
  'dry-run': booleanFlag('Show the plan and stop'),
  environments: booleanFlag('List the playbooks that share its base instead, one on each line'),
  locked: booleanFlag('Only fetch the commits that runbook.lock pins'),
  inventory: {
    ...stringFlag('The Ansible inventory of the imported playbook, a file or a folder'),
    alias: 'i',
  },
  'vault-vars': stringFlag(
    "The variables that Ansible's encrypted files set ('vault_*,db_password'); by default any variable may come from them",
  ),
  list: booleanFlag('Act as an Ansible inventory script: print all groups and hosts'),
  host: stringFlag('Act as an Ansible inventory script: print the variables of this host'),
  yes: { describe: 'Do not ask for confirmation', type: 'boolean', alias: 'y', default: false },
  plan: stringFlag('Apply only if the current plan matches this saved plan'),
  output: {
    describe: 'How progress is shown, on stderr (json: on stdout)',
    choices: outputs,
    preferred: 'progress',
    default: 'auto',
  },
  parallel: {
    describe: 'How many steps may run at once; quorums may allow fewer',
    type: 'number',
    default: 10,
  },
  'one-by-one': booleanFlag('Send steps to a host one at a time, instead of batching short ones'),
  'runs-dir': { ...stringFlag('The folder where runs are stored'), default: RUNS_DIR },
  'lock-timeout': {
    ...stringFlag('How long to wait for hosts that another run has locked (90s, 10m)'),
    default: '0s',
  },
  'despite-freeze': stringFlag(
    'Run during a change freeze, with this reason; the freeze continues afterwards',
  ),
  'from-host': stringFlag(
    'Fetch the run from its copy on this host; name the playbook instead of the run, also by -f; by default runbook.yml',
  ),
  assume: stringFlag(
    'Declare how a step with an unknown outcome ended, after checking the host: STEP=done or STEP=not-done',
  ),
  'save-answers': stringFlag(
    'Like --check, and writes the answers to this file, without secrets, names and addresses',
  ),
  waive: stringFlag('Go on without the failed check of DTR that the run has named; needs --reason'),
  answer: { describe: 'Answer the pause step that stopped the run', choices: ['yes', 'no'] },
  'on-failure': {
    describe: 'When a step fails: stop, or undo what the run changed (exit 16)',
    choices: ['stop', 'rollback'],
    default: 'stop',
  },
  reason: stringFlag('The reason, which is shown to others'),
  ttl: stringFlag('How long to freeze (4h)'),
  allow: { describe: 'Commands that may still run while the hosts are frozen', choices: ['backup'] },
  name: stringFlag('The name of the cluster'),
  managers: stringFlag('The managers: their addresses (192.0.2.11,192.0.2.12), or a number of example hosts'),
  workers: stringFlag('The workers: their addresses, or a number'),
  replicas: stringFlag('The registry replicas: their addresses, or a number'),
  balancers: stringFlag('The load balancers: their addresses, or a number'),
  hosts: stringFlag(
    'The servers for custom steps: their addresses, or a number. For a drill: the spare hosts',
  ),
  'virtual-ip': stringFlag('The address that several load balancers share'),
  nfs: stringFlag('The NFS export that several replicas share: HOST:/PATH or nfs://HOST/PATH'),
  domain: stringFlag("The DNS domain for the cluster's public names"),
  system: stringFlag("The hosts' system: debian, ubuntu, rhel (also its rebuilds) or amazon"),
  docker: stringFlag(
    'The version of Docker Engine: 26.1, 29 or 20.10 for a swarm on Debian; 29 or 19.03 for dtr, which also chooses UCP and DTR',
  ),
  user: stringFlag('The SSH user; any user but root needs passwordless sudo'),
  scenario: stringFlag('The failure that the drill practises, such as dtr-replica-loss'),
  force: booleanFlag('Overwrite an existing file'),
  balancer: stringFlag('Load balancer hosts that are not swarm nodes: NAME=ADDRESS,NAME=ADDRESS'),
  'identity-file': stringFlag('The SSH key to log in with'),
  'known-hosts': stringFlag('An OpenSSH known_hosts file; by default the files that OpenSSH uses'),
  sudo: { describe: 'How commands get root privileges', choices: ['none', 'nopasswd'] },
  'admin-username': { ...stringFlag("The UCP administrator's user name"), default: 'admin' },
  'admin-password': {
    ...stringFlag('Where to find the password (env:NAME, file:PATH), never the password itself'),
    default: 'env:UCP_ADMIN_PASSWORD',
  },
  playbook: { ...stringFlag('The playbook with the hosts'), alias: 'f', default: DEFAULT_PLAYBOOK },
  stdin: booleanFlag('Pass piped input on to the command, on each host: text of up to 4 MiB'),
  'one-off': booleanFlag('Start a task of its own for the command, as when the service is down'),
  write: booleanFlag('The command changes something: lock the hosts, as apply does'),
  timeout: stringFlag('Stop the command after this time; by default 30s, with --write 10m'),
  set: stringFlag('Override a variable of the playbook (NAME=VALUE); may be repeated'),
  to: stringFlag(
    "The new registry: the playbook of an open-source registry, or a URL. The URL's path becomes a prefix of every repository",
  ),
  volume: stringFlag('Restore only these volumes (a,b), even if they are not lost; may be repeated'),
  path: stringFlag('With --volume: restore only this file or folder, into a new volume beside the live one'),
  repository: stringFlag(
    'Restore only this repository of the open-source registry (team/app), and overwrite no tag',
  ),
  service: stringFlag('Restore only this one of `services`, even if its data is not lost'),
  cutover: booleanFlag('Copy the last images, then switch the clients to the new registry'),
  back: booleanFlag(
    'Switch the clients back to the old registry, and copy back what was pushed since the cutover',
  ),
  except: stringFlag("Skip these repositories and tags (team/old,team/app:1.0,'tmp/*')"),
  map: stringFlag("Rename repositories by the first rule that matches ('a/*=team/a-*,b/x=team/x')"),
  username: stringFlag('The user name for a registry that is given as a URL'),
  password: stringFlag("Where to find that user's password (env:NAME, file:PATH), never the password itself"),
  token: stringFlag(
    'Where to find a bearer token for a registry that is given as a URL (env:NAME, file:PATH)',
  ),
  'credential-helper': stringFlag('Log in with the program docker-credential-NAME (ecr-login, gcr, acr-env)'),
  ca: stringFlag("A PEM file with the CA certificates to trust for the URL and the registries' buckets"),
  'keep-name': booleanFlag("Clients keep DTR's name, which then points to the new registry"),
  'quiet-time': stringFlag(
    'If the source registry stays writable, stop copying after this long without a push; by default 60s',
  ),
  quick: booleanFlag('Skip tags that have not changed in the source since the last recorded copy'),
  'prefer-old': stringFlag(
    "If it is unknown where these tags were pushed last, keep the old registry's image (team/app:prod,'ops/*')",
  ),
  'prefer-new': stringFlag(
    "If it is unknown where these tags were pushed last, keep the new registry's image",
  ),
  'allow-public': stringFlag(
    "Copy these private repositories even though they would be public in the target registry ('library/*')",
  ),
  'export-settings': stringFlag("Write DTR's permissions and policies to this file, translated for Harbor"),
  'import-settings': stringFlag('Create the projects, members and policies of this file in Harbor'),
  settings: { ...stringFlag('The file with the settings'), default: 'settings.yml' },
  clients: booleanFlag("Report who still uses DTR's name"),
  since: stringFlag('How far back to read logs; by default 7d'),
  follow: booleanFlag('Print new lines until Ctrl-C'),
  tail: numberFlag('Maximum number of lines per container or unit; by default 100, with --since 10000'),
  'kubectl-on': stringFlag('The host where kubectl works; by default the first manager'),
  'yes-name': stringFlag("Confirm without a prompt, by giving the cluster's name"),
  check: booleanFlag(
    'Print one line, and exit as a monitoring plugin does: 0 ok, 1 at risk, 2 down or data lost, 3 cannot tell',
  ),
  watch: booleanFlag('Repeat until Ctrl-C'),
  every: { ...stringFlag('With --watch: the refresh interval'), default: '10s' },
  mode: {
    describe: 'The drill mode, overriding the mode in the drill file',
    choices: ['tabletop', 'readiness', 'rehearse', 'isolated', 'live'],
  },
  answers: stringFlag('A YAML file with prepared answers to the questions of the drill'),
  'drills-dir': { ...stringFlag('The folder where drill records are stored'), default: '.runbook/drills' },
  sign: booleanFlag('Sign the report with your SSH key (--key)'),
  verify: stringFlag('Check the signature against this file of allowed signers (see ssh-keygen)'),
  count: { ...stringFlag('Drill modes that count as a completed drill'), default: 'isolated,live' },
  database: stringFlag(
    "The team's PostgreSQL database: env:NAME or file:PATH of its URL. By default the database of this folder",
  ),
  digest: stringFlag('Sign without asking, but only the plan with this digest (at least 12 digits)'),
  'read-data': numberFlag(
    "With verify: the percentage of a restic repository's data to read, from 0 to 100; by default 10",
  ),
  listen: numberFlag('Serve the page on 127.0.0.1 at this port'),
  wait: booleanFlag('Wait until the change has finished, and exit with its exit code'),
  keep: stringFlag('Create the simulated cluster in this folder and keep it, as a sandbox'),
  'keep-copy': booleanFlag('Leave the restored copy on the spare hosts, until the next drill'),
  bare: booleanFlag('Leave the hosts empty, instead of building what the playbook declares'),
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

const LIST_FLAGS: readonly FlagName[] = [
  'without',
  'give-up',
  'restore',
  'only',
  'limit',
  'balancer',
  'managers',
  'workers',
  'replicas',
  'balancers',
  'hosts',
  'count',
  'except',
  'map',
  'prefer-old',
  'prefer-new',
  'allow-public',
  'vault-vars',
]

/** Finds a comma-separated flag such as `--only` that was given twice. The parser would silently drop the first value. */
export function findRepeatedListFlag(argv: readonly string[]): FlagName | undefined {
  const flagsWithoutValues = argv.map(arg => arg.split('=')[0])
  const countUses = (name: FlagName) => flagsWithoutValues.filter(flag => flag === `--${name}`).length
  return LIST_FLAGS.find(name => countUses(name) > 1)
}

/** Joins the values of repeated `--tags`, `--skip-tags` and `--volume`, as Ansible and Docker do. The parser would keep only the last. */
export function joinRepeatedListFlags(argv: readonly string[]): readonly string[] {
  if (!argv.some(word => ['plan', 'apply', 'restore'].includes(word))) return argv
  const words: string[] = []
  const positions = new Map<string, number>()
  for (let i = 0; i < argv.length; i++) {
    const [word = '', next = '-'] = argv.slice(i)
    if (word === '--') return [...words, ...argv.slice(i)]
    const [, flag, joined] = /^(--tags|--skip-tags|-t|--volume)(?:=(.*))?$/.exec(word) ?? []
    if (flag === undefined || (joined === undefined && next.startsWith('-'))) words.push(word)
    else {
      const [name, value] = [flag === '-t' ? '--tags' : flag, joined ?? argv[++i] ?? '']
      const position = positions.get(name)
      if (position === undefined) positions.set(name, words.push(`${name}=${value}`) - 1)
      else words[position] = [words[position], value].join()
    }
  }
  return words
}
