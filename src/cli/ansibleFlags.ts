/** Flags of `ansible-playbook` that runbook does not support, each with a hint on what to use. */
const ANSIBLE_FLAGS: readonly (readonly [spellings: string, help: string])[] = [
  ['-C --check', '`runbook plan` shows what would change, and so does --dry-run of apply'],
  ['-D --diff', '`runbook plan` always shows how files would change'],
  ['--inventory-file', 'write -i; `runbook import` converts an inventory'],
  ['-e --extra-vars', "write --set NAME=VALUE, or 'varsFiles' in the playbook"],
  ['-b --become --become-method', 'write `ssh: { sudo: nopasswd }` in the playbook'],
  [
    '-K --ask-become-pass',
    "write `ssh: { sudo: password, sudoPassword: 'prompt:sudo password' }` in the playbook",
  ],
  ['--become-user', "write 'user' under 'command' in the step"],
  ['-u --user', 'write `ssh: { user: NAME }` in the playbook'],
  ['-k --ask-pass', "write `ssh: { password: 'prompt:SSH password' }` in the playbook"],
  ['--private-key --key-file', 'write `ssh: { identityFile: PATH }` in the playbook'],
  [
    '-J --ask-vault-pass --vault-id --vault-password-file',
    'list a SOPS file under varsFiles; see `runbook explain secrets`',
  ],
  ['--syntax-check', '`runbook validate` checks a playbook'],
  ['--list-tasks --list-hosts', '`plan --offline` lists the steps and their hosts'],
  ['--list-tags', "look for 'tags' on the playbook's steps; --tags selects steps by them"],
  ['--start-at-task', "`runbook resume` continues a run that stopped, and --only 'STEP' runs one step"],
  ['--forks', 'write --parallel'],
  ['-v', '`apply --verbose` logs every command and its output'],
]

export function helpForAnsibleFlag(flag: string): string | undefined {
  const [, help] = ANSIBLE_FLAGS.find(([spellings]) => spellings.split(' ').includes(flag)) ?? []
  return help === undefined ? undefined : `that is Ansible's flag; ${help}`
}
