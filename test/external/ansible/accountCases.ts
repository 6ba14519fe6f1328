import type { Draw } from './draw.ts'
import { callModule, type Case, FOLDER, type Subjects, writeFile } from './subject.ts'

const KEYS = [
  'ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIA1 ann',
  'ssh-rsa AAAAB3NzaC1yc2EAAAADAQAB2+/= ben',
  'no-pty ssh-rsa AAAAB3NzaC1yc2EAAAADAQAB3',
  `command="echo 'a, b'",no-pty ssh-rsa AAAAB3NzaC1yc2EAAAADAQAB4 é "c"`,
]
const SAME_KEYS = ['ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIA1 other', 'ssh-rsa AAAAB3NzaC1yc2EAAAADAQAB3']

/** Appending the entries is much faster than groupadd and useradd. */
function addGroup(name: string, gid: number): string {
  return `echo '${name}:x:${gid}:' >>/etc/group; echo '${name}:!::' >>/etc/gshadow`
}

function addUser(name: string, comment: string): string {
  return `${addGroup(name, 20_000)}; echo "${name}:x:20000:20000:${comment}:$PWD/home:/bin/sh" >>/etc/passwd; echo '${name}:$6$old$x:20000:0:99999:7:::' >>/etc/shadow`
}

function drawUser(draw: Draw): Case {
  const name = draw.pick('ann', 'ann', 'a.b-c_1')
  const hasPassword = draw.chance(10)
  const args = {
    [draw.pick('name', 'name', 'user')]: name,
    home: `${FOLDER}/${draw.pick('home', 'home', 'home', 'other', 'other é')}`,
    ...draw.someKeys(20, {
      uid: [20_000, '20001'],
      shell: ['/bin/bash', '/usr/sbin/nologin'],
      comment: ['Ann A', "-é 'a', `b`", ''],
      group: ['users'],
      groups: ['adm', 'news,adm', ['news'], '', 'mail, adm'],
    }),
    ...draw.someKeys(15, {
      system: [true],
      create_home: [false],
      state: ['absent', 'present'],
      remove: [true],
      force: [true],
      append: [true],
    }),
    ...(hasPassword && {
      password: draw.pick('{{ user_password }}', '{{ user_password }}', '!', '*'),
      ...draw.someKeys(30, { update_password: ['on_create', 'always'] }),
    }),
  }
  const member = `mkdir home; chown ${name}: home; sed -i -E '/^(adm|mail):/{s/[^:]$/&,/;s/$/${name}/}' /etc/group /etc/gshadow`
  const before = draw.pick(
    [],
    [],
    [addGroup(name, 20_005)],
    [addUser(name, 'Old'), member],
    [addUser(name, '')],
  )
  return {
    ...callModule('user', args, ...before),
    ...(hasPassword && { vars: { user_password: '$6$new$y/.' } }),
  }
}

function drawAuthorizedKey(draw: Draw): Case {
  const lines = new Set(draw.several(3, () => draw.pick(...KEYS, '# note')))
  const text = [...lines].join('\n') + (lines.size > 0 ? draw.pick('\n', '\n', '') : '')
  const file = [
    `mkdir -m ${draw.pick(700, 700, 755)} home/.ssh`,
    `(umask 77; ${writeFile('home/.ssh/authorized_keys', text)})`,
  ]
  const [first = '', second = ''] = KEYS
  const args = {
    user: 'ann',
    key: draw.pick(...KEYS, ...SAME_KEYS, `${first}\n${second}\n`, `# note\n\n${second}\r\n`),
    ...draw.someKeys(25, { state: ['absent'], exclusive: [true] }),
  }
  const home = ['mkdir home', ...(draw.chance(80) ? file : []), 'chown -R ann: home']
  return callModule('ansible.posix.authorized_key', args, addUser('ann', ''), ...home)
}

const folders = ['/etc']

export const ACCOUNT_CASES: Subjects = {
  group: {
    folders,
    draw(draw) {
      const name = draw.pick('ann', 'Ann', 'a.b-c_1', '_apt2', 'pc$', 'adm')
      const options = draw.someKeys(50, {
        gid: [20_000, '20001', 999, 4, 100_000 + draw.below(50)],
        system: [true, false, 'yes'],
        state: ['present', 'absent'],
      })
      const before =
        name === 'adm' ? [] : draw.pick([], [addGroup(name, draw.pick(20_000, 900))], [addUser(name, '')])
      return callModule('group', { name, ...options }, ...before)
    },
  },
  user: { folders, draw: drawUser },
  authorized_key: { folders, draw: drawAuthorizedKey },
}
