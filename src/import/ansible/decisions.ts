/**
 * Tables that define how the import treats each Ansible keyword, `ansible.cfg` setting and connection variable.
 * A test checks the tables against the installed Ansible.
 * In the tables, `*` is a wildcard, and `NAME=VALUE` marks a value that matches runbook's own behaviour.
 */
import type { Json } from '../../plan/step.ts'
import { type Outcome, reportCopied, reportWithWeight } from '../outcome.ts'
import { stringifyValue } from './celValue.ts'

/**
 * How the import treats an Ansible keyword or setting:
 * - 'converted': it is supported.
 * - 'none': it is dropped and reported, but makes no difference on the hosts.
 * - 'differs': it is dropped, and the report warns that the behaviour may differ.
 * - 'refused': a task that uses it is not converted.
 */
type Effect = 'converted' | 'none' | 'differs' | 'refused'
type SupportRow = readonly [effect: Effect, reason: string, names: string]

export interface Decision {
  readonly effect: Effect
  readonly reason: string
}

/** Looks up how the import treats an Ansible keyword, setting or variable. Returns undefined for an unknown name. */
type SupportLookup = (name: string, value?: Json) => Decision | undefined

const OWN_SSH = 'runbook has its own connections, and needs no Python on hosts'
const OWN_OUTPUT = 'runbook has its own output and logs'
const OWN_FACTS = 'runbook gathers the facts that the steps use automatically'
const ONLY_ANSIBLE = "it affects only Ansible's internals"
const NO_PLUGINS = 'runbook runs no plugins, and reports tasks that need one as not converted'
const WINDOWS = 'runbook reaches only Linux hosts, over SSH'
const FATAL = 'a failure stops the run on all hosts anyway'
const SUDO = 'runbook always runs sudo, with its own options, to become root, and switches user from there'
const NO_LOG = 'plans and logs show the values of the step, except those given as secret(…)'
const FORCED = 'after a failure, pending restarts run at the next `runbook resume` or `runbook apply`'
const SSH_OPTIONS =
  "put SSH options into ~/.ssh/config, which runbook reads; for a bastion, set the host's `jump`"
const HOST_KEYS = "host keys are checked; to accept unknown keys, set 'hostKeys: accept-new' under 'ssh'"
const PASSWORD = 'refer to the password as a secret, as in password: env:SSH_PASSWORD'
const SUDO_PASSWORD =
  'refer to the password as a secret, as in sudo: password, sudoPassword: env:SUDO_PASSWORD'
const SHELL = 'commands are run by /bin/sh'

export const decideTaskKeyword = createAnsibleSupportLookup([
  [
    'converted',
    '',
    `action always args async become become_user block changed_when connection delay delegate_facts delegate_to environment
    failed_when ignore_errors listen local_action loop loop_control name notify poll register remote_user rescue retries run_once
    sudo sudo_user tags until vars when`,
  ],
  ['none', ONLY_ANSIBLE, 'collections debugger static'],
  ['none', 'runbook plan always shows differences', 'diff'],
  ['none', FATAL, 'any_errors_fatal'],
  ['differs', NO_LOG, 'no_log=false'],
  ['differs', SUDO, 'become_method=sudo become_exe=sudo'],
  ['refused', SUDO, 'become_flags'],
  ['refused', 'a task in check mode changes nothing', 'check_mode=false'],
  ['refused', "set 'mayFail' on a group of steps instead", 'ignore_unreachable=false'],
  ['refused', 'write the arguments in each task', 'module_defaults'],
  ['refused', 'runbook uses one SSH port per host', 'port=22'],
  ['refused', "set 'atOnce' on a group of steps instead", 'throttle=0'],
  ['refused', "set 'timeoutSeconds' on the command instead", 'timeout=0'],
])

/** Looks up how the import treats a keyword that is specific to plays, such as `serial`. */
export const decidePlayKeyword = createAnsibleSupportLookup([
  [
    'converted',
    '',
    'handlers hosts max_fail_percentage order post_tasks pre_tasks roles serial strategy tasks user vars_files',
  ],
  ['none', OWN_FACTS, 'fact_path gather_facts gather_subset gather_timeout'],
  ['none', OWN_SSH, 'accelerate*'],
  ['differs', FORCED, 'force_handlers=false'],
  [
    'differs',
    'runbook does not prompt for values or hash them: override the defaults with --set',
    'vars_prompt',
  ],
])

/** Looks up an `ansible.cfg` setting by `SECTION.KEY`, or just by `KEY` for the `[defaults]` section. */
export const decideSetting = createAnsibleSupportLookup([
  [
    'converted',
    '',
    `collections_path collections_paths inventory private_key_file remote_port remote_user roles_path
    privilege_escalation.become privilege_escalation.become_user paramiko_connection.remote_user sudo_become_plugin.user`,
  ],
  [
    'differs',
    "the import assumed Ansible's default",
    `ansible_managed hash_behaviour=replace jinja2_native=false jinja2_extensions jinja2.* null_representation private_role_vars=false
    playbook_vars_root=top precedence error_on_undefined_vars=true error_on_missing_handler=true inject_facts_as_vars=true
    force_valid_group_names=never yaml_valid_extensions inventory_plugin_yaml.* inventory_ignore_* inventory.ignore_*
    vars_plugins vars_plugins_enabled url_lookup.*`,
  ],
  ['differs', 'all steps run, unless you select some on the command line', 'tags.*'],
  ['differs', NO_LOG, 'no_log=false'],
  ['differs', FORCED, 'force_handlers=false'],
  ['differs', SHELL, 'executable=/bin/sh'],
  ['differs', "set 'timeoutSeconds' on each command instead (default 600)", 'task_timeout=0'],
  ['differs', HOST_KEYS, 'host_key_checking=true *.host_key_checking=true *.host_key_auto_add=false'],
  ['differs', PASSWORD, 'ask_pass=false connection_password_file'],
  ['differs', SUDO_PASSWORD, '*.become_ask_pass=false become_password_file *_become_plugin.password'],
  ['differs', WINDOWS, 'transport=ssh|smart|paramiko'],
  [
    'differs',
    SSH_OPTIONS,
    '*.ssh_args *.ssh_common_args *.ssh_extra_args *.ssh_executable *.pkcs11_provider *.proxy_command',
  ],
  [
    'differs',
    SUDO,
    'su=false *.become_method=sudo *.become_exe=sudo *.become_flags su_become_plugin.* sudo_become_plugin.*',
  ],
  ['none', 'the import does not decrypt vault files', 'ask_vault_pass vault_*'],
  ['none', FATAL, 'any_errors_fatal'],
  ['none', 'runbook itself decides which steps run in parallel', 'forks strategy'],
  ['none', OWN_FACTS, 'fact_* facts_modules gather*'],
  [
    'none',
    WINDOWS,
    'netconf_connection.* network_group_modules powershell.* runas_become_plugin.* win_* winrm.*',
  ],
  [
    'none',
    NO_PLUGINS,
    '*_plugins library module_utils module_ignore_exts old_plugin_cache_clear plugin_filters_cfg',
  ],
  [
    'none',
    OWN_SSH,
    `admin_users allow_world_readable_tmpfiles async_dir common_remote_group interpreter_python keep_remote_files
    module_compression pipelining poll_interval python_module_rlimit_nofile remote_tmp system_tmpdirs timeout
    use_persistent_connections connection.* paramiko_connection.* persistent_connection.* selinux.* ssh_connection.*
    *.agnostic_become_prompt *.become_allow_same_user`,
  ],
  [
    'none',
    OWN_OUTPUT,
    `*_warning *_warnings bin_ansible_callbacks callback* check_mode_markers colors.* cow* debug diff.* display_* docsite_root_url
    force_color log_* max_diff_size no_target_syslog nocolor nocows retry_files_* show_* stdout_callback syslog_facility verbos*`,
  ],
  [
    'none',
    ONLY_ANSIBLE,
    `allow_unsafe_lookups collections_* duplicate_dict_key enable_task_debugger galaxy* home internal_poll_interval
    invalid_task_attribute_failed inventory.* inventory_plugin* local_tmp module_args module_name playbook_dir
    string_conversion_action task_debugger_ignore_errors validate_action_group_metadata vars_host_group_vars.*`,
  ],
])

/**
 * The Ansible variables that determine which user runs a task. They are supported in plays, roles and the inventory.
 * Each list holds the aliases of one setting, highest precedence first.
 */
export const TASK_USER_VARIABLES = {
  login: ['ansible_ssh_user', 'ansible_user'],
  becomes: ['ansible_become'],
  user: ['ansible_sudo_user', 'ansible_become_user'],
} as const

const decideUnprefixed = createAnsibleSupportLookup([
  [
    'converted',
    '',
    `become become_user become_pass become_password connection group_priority host password port private_key_file ssh_host
    ssh_pass ssh_password ssh_port ssh_private_key_file ssh_user sudo_pass sudo_user user`,
  ],
  ['differs', SUDO, 'become_exe=sudo become_flags become_method=sudo su su_* sudo sudo_*'],
  ['differs', HOST_KEYS, '*host_key_checking=true'],
  ['differs', SHELL, 'shell_executable=/bin/sh shell_type=sh'],
  [
    'differs',
    SSH_OPTIONS,
    'paramiko_* ssh_args ssh_common_args ssh_executable ssh_extra_args ssh_pkcs11_provider',
  ],
  ['differs', "the import assumed Ansible's default", 'lookup_url_* managed'],
  ['none', WINDOWS, 'psrp_* runas_* win_* winrm_*'],
  ['none', OWN_FACTS, 'facts_modules'],
  ['none', OWN_OUTPUT, 'no_target_syslog'],
  [
    'none',
    OWN_SSH,
    `admin_users async_dir common_remote_group control_path* interpreter_python_fallback pipelining python_* remote_tmp scp_* sftp_*
    shell_allow_world_readable_temp ssh_pipelining ssh_retries ssh_timeout ssh_transfer_method ssh_use_tty sshpass_prompt
    system_tmpdirs timeout`,
  ],
])

/**
 * Looks up how the import treats an inventory variable that configures Ansible itself, such as `ansible_port`.
 * Outside the inventory, only the variables in `TASK_USER_VARIABLES` are supported.
 */
export const decideVariable: SupportLookup = (name, value) =>
  name.startsWith('ansible_') ? decideUnprefixed(name.slice('ansible_'.length), value) : undefined

export function reportDecision(subject: string, { effect, reason }: Decision): Outcome {
  if (effect === 'converted') return reportCopied(subject)
  return effect === 'none'
    ? reportWithWeight('none', `${subject} is not needed: ${reason}`)
    : reportWithWeight('differs', `${subject} is left out: ${reason}`)
}

export function reportAnsibleVariable(name: string, value: Json | undefined, inInventory: boolean): Outcome {
  if (!inInventory && isHonouredOnlyInInventory(name))
    return reportDecision(
      `'${name}'`,
      differsFromAnsible('connection settings are imported only from the inventory'),
    )
  const decision = decideVariable(name, value) ?? differsFromAnsible('runbook does not know this variable')
  return reportDecision(`'${name}'`, decision)
}

export const differsFromAnsible = (reason: string): Decision => ({ effect: 'differs', reason })

function isHonouredOnlyInInventory(name: string): boolean {
  const isHonouredInPlaysToo = isLoginOrBecomeVariable(name)
  return decideVariable(name)?.effect === 'converted' && !isHonouredInPlaysToo
}

export function isLoginOrBecomeVariable(name: string): boolean {
  return Object.values<readonly string[]>(TASK_USER_VARIABLES).some(names => names.includes(name))
}

export function parseBoolean(value: Json | undefined): boolean | undefined {
  const text = stringifyValue(value)
  if (/^(true|yes|on|y|t|1)$/i.test(text)) return true
  return /^(false|no|off|n|f|0)$/i.test(text) ? false : undefined
}

/** Builds a lookup function from a table. If several rows match a name, the first row is used. */
function createAnsibleSupportLookup(rows: readonly SupportRow[]): SupportLookup {
  const rules = rows.flatMap(([effect, reason, settings]) =>
    settings.split(/\s+/).map(setting => ({ ...parseGlobAndValues(setting), decision: { effect, reason } })),
  )
  return (name, value) => {
    const rule = rules.find(({ namePattern }) => namePattern.test(name))
    const spellings = [value, parseBoolean(value)].map(stringifyValue)
    const isSupportedValue = spellings.some(spelling => rule?.supportedValues.includes(spelling))
    return isSupportedValue ? { effect: 'converted', reason: '' } : rule?.decision
  }
}

function parseGlobAndValues(setting: string): { namePattern: RegExp; supportedValues: readonly string[] } {
  const [glob = '', values] = setting.split('=')
  const namePattern = new RegExp(`^${glob.replaceAll('.', '[.]').replaceAll('*', '.*')}$`)
  return { namePattern, supportedValues: values?.split('|') ?? [] }
}
