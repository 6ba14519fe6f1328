import { execFileSync } from 'node:child_process'
import { describe, expect, it } from 'vitest'
import {
  decidePlayKeyword,
  decideSetting,
  decideTaskKeyword,
  decideVariable,
} from '../../../src/import/ansible/decisions.ts'
import { visitNestedObjects } from '../../../src/plan/collections.ts'
import { whyNoAnsible } from '../../external/ansible/compareJinja.ts'
import { importFiles } from './importFiles.ts'

function ask(program: string, ...words: readonly string[]): object {
  return JSON.parse(execFileSync(program, words, { encoding: 'utf8', stdio: 'pipe' })) as object
}

describe.skipIf(whyNoAnsible() !== undefined)('the installed Ansible has', () => {
  it('no keyword without a decision', () => {
    const keywords = Object.keys(ask('ansible-doc', '-t', 'keyword', '--list', '--json'))
    expect(keywords).toContain('become_user')
    expect(keywords.filter(name => !decideTaskKeyword(name) && !decidePlayKeyword(name))).toEqual([])
  })

  it('no setting and no variable without a decision', () => {
    const [settings, variables] = [new Set<string>(), new Set<string>()]
    visitNestedObjects(ask('ansible-config', 'list', '-t', 'all', '--format', 'json'), option => {
      const { section, key, name = '' } = option as { readonly [member: string]: unknown }
      if (typeof section === 'string') settings.add(`${section}.${String(key)}`.replace(/^defaults\./, ''))
      if (typeof name === 'string' && /^ansible_\w+$/.test(name)) variables.add(name)
    })
    expect([...settings, ...variables]).toEqual(expect.arrayContaining(['roles_path', 'ansible_become_user']))
    expect([...settings].filter(name => !decideSetting(name))).toEqual([])
    expect([...variables].filter(name => !decideVariable(name))).toEqual([])
  })
})

describe('the report names', () => {
  const play = (keys: string, taskKeys = '') => ({
    'site.yml': `- { hosts: w1, ${keys} tasks: [{ ${taskKeys} command: id }] }`,
  })

  it.each([
    ['hash_behaviour', { 'ansible.cfg': '[defaults]\nhash_behaviour = merge' }],
    ['tags.skip', { 'ansible.cfg': '[tags]\nskip: slow ; a comment' }],
    ['no_such_setting', { 'ansible.cfg': '[defaults]\nno_such_setting = 1' }],
    ['ansible_become_method', { 'group_vars/web.yml': 'ansible_become_method: su' }],
    ['ansible_python_interpreter', { 'host_vars/w1.yml': 'ansible_python_interpreter: python3' }],
    ['ansible_port', play('vars: { ansible_port: 2222 },')],
    ['ansible_connection', play('pre_tasks: [{ set_fact: { ansible_connection: local } }],')],
    ['force_handlers', play('force_handlers: yes,')],
    ['gather_subset', play('gather_subset: min,')],
    ['no_log', play('no_log: yes,')],
    ['no_log', play('', 'no_log: yes,')],
    ['become_method', play('', 'become_method: su,')],
    ['retries', play('', 'retries: 5,')],
    ['throttle', play('throttle: 1,')],
  ])('%s', (name, files) => {
    expect(importFiles({ ...play(''), ...files }).reportEntries.join('\n')).toMatch(
      new RegExp(`^'${name}'(:| is not needed|.* is (left out|ignored))`, 'm'),
    )
  })

  it("no value that is runbook's own behaviour", () => {
    const files = {
      ...play('', 'no_log: no, become_method: sudo,'),
      'ansible.cfg': '[defaults]\nhash_behaviour=replace',
    }
    expect(importFiles(files).reportEntries.join('\n')).not.toContain('left out')
  })

  it('the variables that it cannot place without an inventory', () => {
    const { todos } = importFiles({ ...play(''), 'group_vars/live.yml': 'port: 1' }, { inventory: undefined })
    expect(todos.join('\n')).toContain('the values in group_vars/live.yml are not read')
  })
})
