// The import writes nothing that `validate` refuses.
import { describe, expect, it } from 'vitest'
import { importFiles } from './importFiles.ts'

describe("a placeholder's condition", () => {
  const importTasks = (tasks: string) =>
    importFiles({ 'site.yml': `- { hosts: all, tasks: [{ rack_facts: {} }, ${tasks}] }` })

  it.each([
    '{ rack_order: {}, when: racks | length < 2 }',
    `{ rack_order: {}, when: "ansible_os_family == 'Debian' and racks | length < 2" }`,
    '{ block: [{ rack_order: {} }], when: racks.free }',
    `{ rack_order: {}, when: few, vars: { few: '{{ racks | length < 2 }}' } }`,
    '{ rack_order: {}, when: sizes.large, vars: { sizes: { small: 1 } } }',
  ])('is left out if it cannot be evaluated: %s', task => {
    const { steps, expand } = importTasks(task)
    expect(JSON.stringify(steps)).not.toContain('"when"')
    expect(expand().codes).not.toContain('RB0905')
  })

  it('keeps the condition of its block, which can be evaluated', () => {
    const { steps } = importTasks('{ block: [{ rack_order: {}, when: racks.free }], when: size is defined }')
    expect(JSON.stringify(steps)).toContain('"when":"has(vars.size)"')
  })
})

describe('a host of the inventory', () => {
  const importHosts = (lines: string) =>
    importFiles({
      'site.yml': `- { hosts: all, tasks: [{ copy: { dest: /etc/x, content: '{{ inventory_hostname }}' } }] }`,
      'hosts.ini': `[web]\nw1\n${lines}\n[all:vars]\nansible_user=root\n`,
    })

  it.each([
    'app_1',
    "app_1 ansible_ssh_private_key_file='' ansible_user='' ansible_host=''",
    'app_1 ansible_port=99999',
    '[a.b]\napp_1\n[a-b]\napp_1',
  ])('keeps its name: %s', lines => {
    expect(importHosts(lines).expand().effects).toContain('app_1: app_1')
  })

  it.each([
    ['_app', "'_app' is not a valid host name in runbook"],
    ['app ansible_host=ann@198.51.100.1', "'ann@198.51.100.1' is not a valid host address in runbook"],
  ])('is left out with a remark: %s', (lines, remark) => {
    const { todos, expand } = importHosts(lines)
    expect(todos).toContainEqual(expect.stringContaining(remark))
    expect(expand().effects).toContain('w1: w1')
  })
})
