import { planFormats } from '../views/planFormats.ts'
import { outputs, RUNS_DIR } from '../workflow/terminal/options.ts'

/** Definitions of all command-line flags. `verbTable.ts` lists which command accepts which flags. */
export const flags = {
  file: { describe: 'The playbook', type: 'string', demandOption: true },
  json: { describe: 'Print the result as one JSON document', type: 'boolean', default: false },
  format: { describe: 'The output format of the plan', choices: planFormats, default: 'text' },
  commands: {
    describe: "Show every command of the plan, also runbook's own",
    type: 'boolean',
    default: false,
  },
  step: {
    describe: 'Show only the step with this number, with all its commands',
    type: 'number',
    requiresArg: true,
  },
  verbose: {
    describe: 'Without a terminal, log the whole plan, every command and all output',
    type: 'boolean',
    default: false,
  },
  offline: {
    describe: 'Contact no host: plan for empty hosts, or for the snapshot given with --from',
    type: 'boolean',
    default: false,
  },
  from: {
    describe: 'Plan from a snapshot that inspect wrote; with --offline',
    type: 'string',
    requiresArg: true,
  },
  after: {
    describe: 'Assume the hosts are as this playbook leaves them; with --offline or --rehearse',
    type: 'string',
    requiresArg: true,
  },
  rehearse: {
    describe: 'Also run the plan on simulated hosts, injecting each kind of failure at each call',
    type: 'boolean',
    default: false,
  },
  faults: {
    describe: 'How many failures to rehearse at most, by default 400 (drill: 40); 0: all',
    type: 'number',
  },
  pairs: {
    describe:
      'Also rehearse this many pairs of failures, the second one during the resume; by default 40 (drill: 10)',
    type: 'number',
  },
  seed: {
    describe: 'Random seed that selects the failures when not all are rehearsed',
    type: 'number',
    default: 1,
  },
  'approvals-from': {
    describe: 'Check approvals by the rules of this branch',
    type: 'string',
    requiresArg: true,
  },
  key: { describe: 'The SSH key to sign with', type: 'string', requiresArg: true },
  as: { describe: 'Your name as listed in the approval rules', type: 'string', requiresArg: true },
  previous: { describe: 'The saved plan of the previous push', type: 'string', requiresArg: true },
  base: {
    describe: "The base branch's saved plan, to tell drift from the change",
    type: 'string',
    requiresArg: true,
  },
  'fail-on': {
    describe: 'What makes a check fail, besides errors',
    choices: ['error', 'irreversible', 'interrupts', 'changes'],
    default: 'error',
  },
  link: { describe: 'URL of the whole plan', type: 'string', requiresArg: true },
  replan: {
    describe: 'If the saved plan is stale, show the difference and ask again',
    type: 'boolean',
    default: false,
  },
  out: { describe: 'Also save the plan as a file', type: 'string', alias: 'o', requiresArg: true },
  'detailed-exitcode': { describe: 'Exit 2 when something would change', type: 'boolean', default: false },
  prune: { describe: 'Also remove what is no longer in the playbook', type: 'boolean', default: false },
  without: {
    describe: 'Skip these hosts or sites (d3,w1), and the steps that need them',
    type: 'string',
    requiresArg: true,
  },
  only: {
    describe: 'Limit the run to these hosts, roles or playbook steps (web,db1)',
    type: 'string',
    requiresArg: true,
  },
  'may-fail': {
    describe: "Number of hosts on which the playbook's own steps may fail before the run stops",
    type: 'number',
    requiresArg: true,
  },
  'dry-run': { describe: 'Show the plan and stop', type: 'boolean', default: false },
  locked: { describe: 'Only fetch the commits that runbook.lock pins', type: 'boolean', default: false },
  inventory: {
    describe: 'The Ansible inventory that belongs to the imported playbook',
    type: 'string',
    alias: 'i',
    requiresArg: true,
  },
  yes: { describe: 'Do not ask for confirmation', type: 'boolean', alias: 'y', default: false },
  plan: { describe: 'Apply only if the plan is still this saved one', type: 'string', requiresArg: true },
  output: {
    describe: 'How progress is shown, on stderr (json: on stdout)',
    choices: outputs,
    default: 'auto',
  },
  parallel: {
    describe: 'How many steps may run at once; quorums may allow fewer',
    type: 'number',
    default: 10,
  },
  'one-by-one': {
    describe: 'Wait for each step before the next is sent to its host, even for short ones',
    type: 'boolean',
    default: false,
  },
  'runs-dir': {
    describe: 'The folder where runs are stored',
    type: 'string',
    default: RUNS_DIR,
    requiresArg: true,
  },
  'lock-timeout': {
    describe: 'How long to wait for hosts that another run has locked (90s, 10m)',
    type: 'string',
    default: '0s',
    requiresArg: true,
  },
  'despite-freeze': {
    describe: 'Run although the hosts are frozen, giving the reason; they are frozen again afterwards',
    type: 'string',
    requiresArg: true,
  },
  'from-host': {
    describe: "Fetch the run from this host's copy; FILE is the playbook here",
    type: 'string',
    requiresArg: true,
  },
  assume: {
    describe:
      'Declare the outcome of a step that is in doubt, after checking the host: STEP=done or STEP=not-done',
    type: 'string',
    requiresArg: true,
  },
  'on-failure': {
    describe: 'When a step fails: stop and hold, or undo what the run changed (exit 16)',
    choices: ['stop', 'rollback'],
    default: 'stop',
  },
  reason: { describe: 'The reason, which is shown to others', type: 'string', requiresArg: true },
  ttl: { describe: 'How long to freeze (4h)', type: 'string', requiresArg: true },
  allow: { describe: 'Commands that may still run while the hosts are frozen', choices: ['backup'] },
  name: { describe: 'The name of the cluster', type: 'string', requiresArg: true },
  force: { describe: 'Overwrite an existing file', type: 'boolean', default: false },
  balancer: {
    describe: 'Load balancer hosts that are not swarm nodes: NAME=ADDRESS,NAME=ADDRESS',
    type: 'string',
    requiresArg: true,
  },
  'identity-file': { describe: 'The SSH key to log in with', type: 'string', requiresArg: true },
  'known-hosts': {
    describe: 'An OpenSSH known_hosts file; by default the files that OpenSSH uses',
    type: 'string',
    requiresArg: true,
  },
  sudo: { describe: 'How commands get to run as root', choices: ['none', 'nopasswd'] },
  'admin-username': {
    describe: 'The administrator of UCP',
    type: 'string',
    default: 'admin',
    requiresArg: true,
  },
  'admin-password': {
    describe: 'Where to find the password (env:NAME, file:PATH), never the password itself',
    type: 'string',
    default: 'env:UCP_ADMIN_PASSWORD',
    requiresArg: true,
  },
  playbook: {
    describe: 'The playbook with the hosts',
    type: 'string',
    alias: 'f',
    default: 'runbook.yml',
    requiresArg: true,
  },
  write: {
    describe: 'The command changes something: lock the hosts, as apply does',
    type: 'boolean',
    default: false,
  },
  timeout: {
    describe: 'Stop the command after this time; by default 30s, with --write 10m',
    type: 'string',
    requiresArg: true,
  },
  set: {
    describe: 'Override a variable of the playbook (NAME=VALUE); may be repeated',
    type: 'string',
    requiresArg: true,
  },
  to: {
    describe:
      'The new registry: a URL, whose path is put before every repository, or the playbook of the open registry',
    type: 'string',
    requiresArg: true,
  },
  cutover: {
    describe: 'Copy the last images, then switch the clients to the new registry',
    type: 'boolean',
    default: false,
  },
  back: {
    describe: 'Switch the clients back to the old registry, with what was pushed since',
    type: 'boolean',
    default: false,
  },
  except: {
    describe: "Skip these repositories and tags (team/old,team/app:1.0,'tmp/*')",
    type: 'string',
    requiresArg: true,
  },
  map: {
    describe: "Rename repositories by the first rule that matches ('a/*=team/a-*,b/x=team/x')",
    type: 'string',
    requiresArg: true,
  },
  username: { describe: 'The account at the registry of the URL', type: 'string', requiresArg: true },
  password: {
    describe: 'Where to find its password (env:NAME, file:PATH), never the password itself',
    type: 'string',
    requiresArg: true,
  },
  token: {
    describe: 'Where to find a bearer token for the registry of the URL (env:NAME, file:PATH)',
    type: 'string',
    requiresArg: true,
  },
  'credential-helper': {
    describe: 'Log in with the program docker-credential-NAME (ecr-login, gcr, acr-env)',
    type: 'string',
    requiresArg: true,
  },
  ca: {
    describe: 'The authority of the certificate at the URL, as a PEM file',
    type: 'string',
    requiresArg: true,
  },
  'keep-name': {
    describe: "Clients keep DTR's name, which will lead to the new registry",
    type: 'boolean',
    default: false,
  },
  'quiet-time': {
    describe:
      'Stop copying from a registry that stays writable when nothing was pushed for this long; by default 60s',
    type: 'string',
    requiresArg: true,
  },
  'export-settings': {
    describe: "Write DTR's rights and policies to this file, in Harbor's terms",
    type: 'string',
    requiresArg: true,
  },
  'import-settings': {
    describe: 'Create the projects, members and policies of this file in Harbor',
    type: 'string',
    requiresArg: true,
  },
  clients: { describe: "Report who still uses DTR's name", type: 'boolean', default: false },
  since: {
    describe: 'With --clients: how far back to read logs; by default 7d',
    type: 'string',
    requiresArg: true,
  },
  'kubectl-on': {
    describe: 'With --clients: the host where kubectl works; by default the first manager',
    type: 'string',
    requiresArg: true,
  },
  'yes-name': {
    describe: 'The name of the cluster to remove, instead of typing it',
    type: 'string',
    requiresArg: true,
  },
  watch: { describe: 'Repeat until Ctrl-C', type: 'boolean', default: false },
  every: {
    describe: 'With --watch: how often',
    type: 'string',
    default: '10s',
    requiresArg: true,
  },
  mode: {
    describe: 'The drill mode, overriding the mode in the drill file',
    choices: ['tabletop', 'readiness', 'rehearse', 'isolated', 'live'],
  },
  answers: {
    describe: 'A YAML file with prepared answers to the questions of the drill',
    type: 'string',
    requiresArg: true,
  },
  'drills-dir': {
    describe: 'The folder where drill records are stored',
    type: 'string',
    default: '.runbook/drills',
    requiresArg: true,
  },
  sign: { describe: 'Sign the report with your SSH key (--key)', type: 'boolean', default: false },
  verify: {
    describe: 'Check the signature against this file of allowed signers (see ssh-keygen)',
    type: 'string',
    requiresArg: true,
  },
  count: {
    describe: 'Drill modes that count as a completed drill',
    type: 'string',
    default: 'isolated,live',
    requiresArg: true,
  },
  database: {
    describe:
      "The team's PostgreSQL database: env:NAME or file:PATH of its URL. By default the database of this folder",
    type: 'string',
    requiresArg: true,
  },
  digest: {
    describe: 'Sign without asking, but only the plan with this digest (at least 12 digits)',
    type: 'string',
    requiresArg: true,
  },
  listen: { describe: 'Serve the page on this port of 127.0.0.1', type: 'number', requiresArg: true },
  wait: { describe: 'Wait until it is over, and exit as it did', type: 'boolean', default: false },
  keep: {
    describe: 'Create the simulated cluster in this folder and keep it',
    type: 'string',
    requiresArg: true,
  },
} as const

export type FlagName = keyof typeof flags

const LIST_FLAGS: readonly FlagName[] = ['without', 'only', 'balancer', 'count', 'except', 'map']

/** Finds a list flag that was given twice. The parser would silently drop the first occurrence. */
export function findRepeatedListFlag(argv: readonly string[]): FlagName | undefined {
  return LIST_FLAGS.find(
    name => argv.filter(word => word === `--${name}` || word.startsWith(`--${name}=`)).length > 1,
  )
}
