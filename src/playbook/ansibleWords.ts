import { getOwn } from '../plan/collections.ts'

/** Help text for each Ansible play or task keyword, naming the runbook equivalent. */
const ANSIBLE_KEY_HELP: { readonly [key: string]: string } = {
  apt: "write 'package'",
  args: "write the arguments under 'command'",
  authorized_key: "write 'authorizedKeys' under 'user'",
  become: 'delete it: `ssh.sudo` sets how commands become root',
  become_user: "write 'user' under 'command'",
  blockinfile: "write 'block'",
  changed_when: "write a 'goal' under 'command': a check that is true once the command has run",
  chdir: "commands start in /, so begin the 'shell' text with 'cd FOLDER &&'",
  debug: "write 'show'",
  delay: "write 'retryDelaySeconds'",
  delegate_to:
    "write 'hosts', or 'drain' to take a host out of a load balancer. A step runs on this machine only if it is listed as an SSH host",
  dest: "write 'path'; a 'fetch' has no destination, since it always saves to the download folder",
  dnf: "write 'package'",
  firewalld: "write 'firewall'",
  get_url: "write 'download'",
  handlers: "write 'onChange' on the handler step",
  hostname: "write 'system'",
  ignore_errors: "list the exit codes that count as success under a command's 'exits', as in exits: [0, 1]",
  import_tasks: "write 'uses'",
  include_role: "write 'uses'",
  include_tasks: "write 'uses'",
  lineinfile: "write 'line'",
  loop: "write 'forEach'",
  max_fail_percentage: "write 'mayFail' on a group",
  notify: "write 'onChange' on the handler step, with the name of this step",
  register: "write it beside 'command'",
  run_once: "write 'once: true'",
  script: "put the script on the host with 'file', and run it with 'command'",
  seconds: "write 'pause: { seconds: N }'",
  serial: "write 'atOnce' on a group",
  shell: "write 'command: { shell: … }'",
  src: "write 'source'. Use 'file' for a file next to the playbook, and 'copy' for a file on another host",
  systemd: "write 'service'",
  tasks: "write 'steps'",
  timezone: "write 'system'",
  ufw: "write 'firewall'",
  unarchive: "write 'download' with 'extract'",
  until: "write 'retries', or 'waitFor'",
  uri: "write 'http' to send a request, or 'waitFor' to wait for an answer",
  vars_files: "write 'varsFiles'",
  wait_for: "write 'waitFor'",
  with_dict: "write 'forEach'",
  with_items: "write 'forEach'",
  yum: "write 'package'",
}

/** For each of Ansible's `state` values, the runbook states to suggest instead. */
const ANSIBLE_STATES: { readonly [ansibleState: string]: readonly string[] } = {
  installed: ['present'],
  latest: ['present'],
  present: ['file', 'mounted'],
  removed: ['absent'],
  started: ['running'],
  touch: ['file'],
  unmounted: ['absent'],
}

export function suggestStateForAnsibleWord(
  ansibleState: string,
  choices: readonly string[],
): string | undefined {
  const equivalent = getOwn(ANSIBLE_STATES, ansibleState)?.find(state => choices.includes(state))
  return equivalent === undefined ? undefined : `that is Ansible syntax; write '${equivalent}'`
}

export function helpForAnsibleKey(key: string): string | undefined {
  const help = getOwn(ANSIBLE_KEY_HELP, key)
  return help === undefined ? undefined : `that is Ansible syntax; ${help}`
}

/** In Ansible, a whole file and a `block` are lists. In runbook both are maps, so Ansible users need a hint. */
export function helpForAnsibleList(path: readonly (string | number)[], value: unknown): string | undefined {
  if (!Array.isArray(value)) return undefined
  if (path.length === 0)
    return 'write a map; if this is an Ansible playbook, `runbook import FILE` converts it'
  return path.at(-1) === 'block' ? "'block' is Ansible syntax; write 'steps' to group steps" : undefined
}
