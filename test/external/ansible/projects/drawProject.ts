import { createCipheriv, createHmac, pbkdf2Sync } from 'node:crypto'
import { stringify } from 'yaml'
import { stringifyValue } from '../../../../src/import/ansible/celValue.ts'
import type { Json } from '../../../../src/plan/step.ts'
import type { Draw } from '../draw.ts'

type Keys = { [key: string]: Json }

/** An Ansible project whose tasks only call `mark`, a script that notes host, user and arguments. */
export interface Project {
  readonly files: { readonly [path: string]: string }
  readonly playbook: string
  /** Absent if `ansible.cfg` names the inventory. */
  readonly inventory?: string
  readonly choice?: readonly [flag: 'tag' | 'skip-tag', tag: string]
}

export const VAULT_PASSWORD = 'made-up'
/** The value that the project's vault gives to the variable `phrase`. */
export const PHRASE = 'from-the-vault'

const HOSTS = ['a1', 'b2', 'c3']
const GROUPS = ['manager', 'web', 'db']
const PATTERNS =
  `all all all web manager site db:web web,manager all:!db manager[0] manager[1:] all[-1] all[0:1]
  site:&manager b2 c3:a1 ~(a|c).* w* !web`.split(/\s+/)

/** Encrypts a text in the format 1.1 of Ansible Vault. */
function encrypt(text: string): string {
  const salt = Buffer.alloc(32, 1)
  const keys = pbkdf2Sync(VAULT_PASSWORD, salt, 10_000, 80, 'sha256')
  const padding = 16 - (text.length % 16)
  const data = createCipheriv('aes-256-ctr', keys.subarray(0, 32), keys.subarray(64)).update(
    text + String.fromCharCode(padding).repeat(padding),
  )
  const parts = [salt, createHmac('sha256', keys.subarray(32, 64)).update(data).digest(), data]
  return `$ANSIBLE_VAULT;1.1;AES256\n${Buffer.from(parts.map(part => part.toString('hex')).join('\n')).toString('hex')}\n`
}

function listPairs(keys: Keys = {}): string[] {
  return Object.entries(keys).map(([key, value]) => `${key}=${stringifyValue(value)}`)
}

export function drawProject(draw: Draw): Project {
  return new ProjectDrawer(draw).drawProject()
}

class ProjectDrawer {
  readonly #draw: Draw
  readonly #files: { [path: string]: string } = {}
  #count = 0
  #hasLogin = true

  constructor(draw: Draw) {
    this.#draw = draw
  }

  drawProject(): Project {
    const draw = this.#draw
    const login = draw.pick('settings', 'settings', 'inventory', 'inventory', 'plays')
    this.#hasLogin = login !== 'plays'
    const folder = draw.pick('', '', 'playbooks/')
    const { path: inventory, home } = this.#drawInventory(login === 'inventory')
    const isNamed = draw.chance(50)
    this.#files['ansible.cfg'] = [
      '[defaults]',
      ...listPairs({
        roles_path: 'shared',
        ...(isNamed && { inventory }),
        ...(login === 'settings' && { remote_user: 'deploy' }),
        ...draw.someKeys(20, { remote_port: [2222], host_key_checking: ['False'] }),
      }),
      '[privilege_escalation]',
      ...listPairs(draw.someKeys(25, { become: ['True', 'yes', 'false'], become_user: ['app'] })),
    ].join('\n')
    for (const base of new Set([home, folder])) this.#drawVarsFolders(base)
    const plays = [0, ...draw.several(1, () => 0)].map(() =>
      draw.chance(30) ? this.#drawImport(folder) : this.#drawPlay(folder),
    )
    this.#save(`${folder}site.yml`, plays)
    if (draw.chance(30)) {
      const group = draw.pick('all', ...GROUPS)
      this.#files[`${home}group_vars/${group}/vault.yml`] = encrypt(`phrase: ${PHRASE}\n`)
    }
    const choice = Object.values(this.#files).join().includes('- one\n') &&
      draw.chance(40) && {
        choice: [draw.pick('tag', 'skip-tag'), draw.pick('one', 'two')] as const,
      }
    return { files: this.#files, playbook: `${folder}site.yml`, ...(!isNamed && { inventory }), ...choice }
  }

  #save(path: string, value: Json): void {
    this.#files[path] = stringify(value, { aliasDuplicateObjects: false, version: '1.1' })
  }

  #takeName(kind: string): string {
    return `${kind}${++this.#count}`
  }

  #shuffle(names: readonly string[]): string[] {
    const rest = [...names]
    return names.flatMap(() => rest.splice(this.#draw.below(rest.length), 1))
  }

  /** Draws variables whose values tell where they were set. */
  #drawVars(place: string): Keys {
    const value = this.#takeName(place)
    return {
      ...this.#draw.someKeys(30, { v1: [value], v2: [value, value, `${value}-{{v1|default(0)}}`] }),
      ...this.#draw.someKeys(3, {
        ansible_become: [true, false, 'yes'],
        ansible_become_user: ['db', 'root'],
        ansible_user: ['ops'],
      }),
    }
  }

  #drawVarsKey(place: string): Keys {
    const vars = this.#drawVars(place)
    return Object.keys(vars).length > 0 ? { vars } : {}
  }

  #drawInventory(namesLogin: boolean): { readonly path: string; readonly home: string } {
    const draw = this.#draw
    const groups: { [name: string]: { hosts?: { [host: string]: Keys }; children?: Keys; vars?: Keys } } = {}
    for (const name of this.#shuffle([...GROUPS, 'site', 'nodes'])) {
      const hosts = this.#shuffle(HOSTS).slice(name === 'nodes' ? 0 : draw.below(name === 'manager' ? 2 : 3))
      const drawHost = (host: string): Keys =>
        name === 'nodes' ? { ansible_host: `${host}.invalid`, ...this.#drawVars('host') } : {}
      groups[name] = {
        ...(name === 'site'
          ? { children: Object.fromEntries(this.#shuffle(['web', 'db']).map(child => [child, {}])) }
          : { hosts: Object.fromEntries(hosts.map(host => [host, drawHost(host)])) }),
        vars: { ...this.#drawVars(name), ...draw.someKeys(10, { ansible_group_priority: [5] }) },
      }
    }
    groups['all'] = { vars: { ...(namesLogin && { ansible_user: 'deploy' }), ...this.#drawVars('all') } }
    const ini = Object.entries(groups).flatMap(([name, { hosts = {}, children, vars }]) => [
      children === undefined ? `[${name}]` : `[${name}:children]`,
      ...Object.keys(children ?? {}),
      ...Object.entries(hosts).map(([host, values]) => [host, ...listPairs(values)].join(' ')),
      `[${name}:vars]`,
      ...listPairs(vars),
    ])
    const home = draw.pick('', 'inventory/')
    const form = draw.pick('hosts.ini', 'hosts.yml', home === '' ? 'hosts' : '1-hosts')
    this.#files[home + form] = form === 'hosts.yml' ? stringify(groups) : `${ini.join('\n')}\n`
    if (form !== '1-hosts') return { path: home + form, home }
    this.#save(`${home}2-more.yml`, { web: { hosts: { b2: this.#drawVars('more') } } })
    return { path: 'inventory', home }
  }

  #drawVarsFolders(base: string): void {
    for (const name of ['all', 'site', ...GROUPS])
      if (this.#draw.chance(35))
        this.#save(`${base}group_vars/${name}/vars.yml`, { phrase: 'readable', ...this.#drawVars(name) })
    for (const name of HOSTS)
      if (this.#draw.chance(15)) this.#save(`${base}host_vars/${name}.yml`, this.#drawVars(name))
  }

  #drawImport(folder: string): Keys {
    const inner = this.#draw.pick('', 'plays/')
    const file = `${inner}${this.#takeName('play')}.yml`
    if (inner !== '') this.#drawVarsFolders(folder + inner)
    this.#save(folder + file, [this.#drawPlay(folder + inner)])
    return { import_playbook: file, ...this.#drawVarsKey('import'), ...this.#drawChoice(10) }
  }

  #drawBecome(percent: number): Keys {
    return this.#draw.someKeys(percent, { become: [true, true, false], become_user: ['app', 'root'] })
  }

  #drawChoice(percent: number): Keys {
    return this.#draw.someKeys(percent, {
      when: [
        "inventory_hostname != 'b2'",
        "'manager' in group_names",
        'inventory_hostname == groups.web[0]',
        'v1 is defined',
      ],
      tags: ['one', 'two', ['one', 'two'], 'one,two', 'always', 'never', ['never', 'one']],
    })
  }

  #drawPlay(folder: string): Keys {
    const draw = this.#draw
    const drawVarsFile = (): string => {
      const name = this.#takeName('file')
      this.#save(`${folder}vars/${name}.yml`, this.#drawVars(name))
      return draw.chance(25) ? `vars/{{ stem | default('file') }}${name.slice(4)}.yml` : `vars/${name}.yml`
    }
    return {
      hosts: draw.pick(...PATTERNS),
      gather_facts: false,
      ...((!this.#hasLogin || draw.chance(10)) && { remote_user: draw.pick('deploy', 'deploy', 'root') }),
      ...this.#drawBecome(35),
      ...draw.someKeys(25, { serial: [1, 2, '50%', [1, 2], '{{ batch | default(1) }}'] }),
      ...draw.someKeys(10, { order: ['sorted', 'reverse_sorted', 'reverse_inventory'], tags: ['two'] }),
      ...this.#drawVarsKey('play'),
      vars_files: draw.several(2, drawVarsFile),
      pre_tasks: draw.chance(15) ? [this.#drawMark()] : [],
      roles: draw.several(2, () => this.#drawRoleEntry(folder, true)),
      tasks: this.#drawTasks(folder, 2),
      handlers: [{ name: 'handler', shell: this.#drawLine('handler') }],
    }
  }

  #drawRoleEntry(folder: string, mayDepend: boolean): Keys {
    return {
      role: this.#drawRole(folder, mayDepend),
      ...(this.#draw.chance(30) && this.#drawVars('parameter')),
      ...(this.#draw.chance(30) && this.#drawVarsKey('entry')),
      ...this.#drawBecome(10),
      ...this.#drawChoice(10),
    }
  }

  #drawRole(folder: string, mayDepend: boolean): string {
    const name = this.#takeName('role')
    const path = `${this.#draw.pick('shared', `${folder}roles`)}/${name}`
    this.#save(`${path}/defaults/main.yml`, { phrase: 'default', ...this.#drawVars('default') })
    this.#save(`${path}/vars/main.yml`, this.#drawVars(name))
    this.#save(`${path}/tasks/main.yml`, [
      this.#drawMark(),
      ...(mayDepend && this.#draw.chance(25) ? [this.#drawInnerRole(folder)] : []),
    ])
    if (mayDepend && this.#draw.chance(25))
      this.#save(`${path}/meta/main.yml`, { dependencies: [this.#drawRoleEntry(folder, false)] })
    return name
  }

  #drawInnerRole(folder: string): Keys {
    const module = this.#draw.pick('import_role', 'include_role')
    return { [module]: { name: this.#drawRole(folder, false) }, ...this.#drawVarsKey('inner') }
  }

  #drawTasks(folder: string, depth: number): readonly Keys[] {
    return [0, ...this.#draw.several(depth, () => 0)].flatMap(() => this.#drawTask(folder, depth))
  }

  #drawTask(folder: string, depth: number): readonly Keys[] {
    const draw = this.#draw
    const kind = draw.pick(
      'mark',
      'mark',
      'value',
      'result',
      ...(depth > 0 ? ['block', 'tasks', 'role'] : []),
    )
    if (kind === 'mark') return [this.#drawMark()]
    if (kind === 'result') return this.#drawResult()
    const name = this.#takeName(kind)
    if (kind === 'value') {
      const values = { other: 1, ...this.#drawVars(name) }
      this.#save(`${folder}vars/${name}.yml`, values)
      const task = draw.pick({ set_fact: values }, { include_vars: `${name}.yml` })
      return [{ ...task, ...draw.someKeys(20, { when: ["inventory_hostname != 'a1'"] }) }, this.#drawMark()]
    }
    const way = draw.pick('import', 'include')
    const keys = { ...this.#drawVarsKey(name), ...this.#drawChoice(15) }
    const inherited = { ...this.#drawBecome(20), ...draw.someKeys(8, { run_once: [true] }) }
    if (kind === 'block' && depth === 2 && draw.chance(40))
      return [
        {
          block: [this.#drawMark()],
          rescue: [this.#drawMark()],
          always: [this.#drawMark()],
          ...keys,
          ...inherited,
        },
      ]
    if (kind === 'block') return [{ block: this.#drawTasks(folder, depth - 1), ...keys, ...inherited }]
    if (kind === 'tasks') this.#save(`${folder}${name}.yml`, this.#drawTasks(folder, depth - 1))
    const target = kind === 'role' ? { name: this.#drawRole(folder, true) } : { file: `${name}.yml` }
    return [
      way === 'import'
        ? { [`import_${kind}`]: target, ...keys, ...inherited }
        : { [`include_${kind}`]: { ...target, ...(draw.chance(30) && { apply: inherited }) }, ...keys },
    ]
  }

  /** Draws a task that registers its output, and one that uses it. */
  #drawResult(): readonly Keys[] {
    const name = this.#takeName('result')
    const owner = this.#draw.pick(name, name, `hostvars[ansible_play_hosts_all[0]].${name}`)
    return [
      {
        shell: `mark ${name}`,
        register: name,
        ...this.#draw.someKeys(25, { run_once: [true] }),
        ...this.#drawBecome(20),
      },
      this.#draw.pick(
        { shell: `mark ${this.#takeName('use')} {{ ${owner}.stdout }}` },
        { shell: `mark ${this.#takeName('use')}`, when: `'b2' not in ${owner}.stdout` },
      ),
    ]
  }

  #drawLine(name: string): string {
    const more = this.#draw.pick(
      ...['', '', '', '', '\\ next', "'{{ '{{' }}.ID{{ '}}' }}'"],
      ...[
        "{{ groups['site'] | join('+') }}",
        "{{ groups.all | join('+') }}",
        "{{ group_names | join('+') }}",
      ],
    )
    return `mark ${name} {{ v1 | default('none') }} {{ v2 | default('none') }} ${more}`
  }

  #drawMark(): Keys {
    const draw = this.#draw
    return {
      [draw.pick('shell', 'command')]: this.#drawLine(this.#takeName('task')),
      ...this.#drawVarsKey('task'),
      ...this.#drawBecome(15),
      ...this.#drawChoice(10),
      ...draw.someKeys(15, {
        run_once: [true],
        notify: ['handler'],
        environment: [{ PHRASE: "{{ phrase | default('') }}" }],
      }),
    }
  }
}
