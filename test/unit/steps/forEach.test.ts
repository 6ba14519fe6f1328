import { describe, expect, it } from 'vitest'
import { factKey } from '../../../src/plan/fact.ts'
import type { Json } from '../../../src/plan/step.ts'
import { machine } from './toy.ts'
import { waits, writtenPlaybooks } from './written.ts'

const head = `runbook: 1
name: toy
hosts:
  a: { address: 198.51.100.1, vars: { sites: [one, two] } }
  b: { address: 198.51.100.2, vars: { sites: [two, three] } }
`
const people = `users:
  - { name: ann, uid: 2001, groups: [ops], shell: /bin/zsh }
  - { name: bob }
  - { name: cat }
`

describe('forEach', () => {
  const { planned, told } = writtenPlaybooks(head)
  const accounts =
    'varsFiles: [people.yml]\nsteps: [{ name: Account, hosts: [a], forEach: "${{ vars.users }}", user: "${{ item }}" }]\n'

  it('makes a step of each item, named by what it is: one less touches no other', async () => {
    const all = await planned(accounts, { 'people.yml': people })
    expect(all.map(({ id, title }) => `${id} ${title}`)).toEqual([
      'step.user@a:account-ann Account ann on a',
      'step.user@a:account-bob Account bob on a',
      'step.user@a:account-cat Account cat on a',
    ])
    const fewer = await planned(accounts, { 'people.yml': people.replace(/.*bob.*\n/, '') })
    const bare = ({ needs: _, ...step }: (typeof all)[number]): object => step
    expect(fewer.map(bare)).toEqual([all[0], all[2]].flatMap(step => step ?? []).map(bare))
  })

  it('fills a whole action from a map, with the defaults of one that is written out', async () => {
    const [whole] = await planned(accounts, { 'people.yml': people })
    const keys = 'name: ann, uid: 2001, groups: [ops], shell: /bin/zsh'
    const [written] = await planned(`steps: [{ name: Account ann, hosts: [a], user: { ${keys} } }]\n`)
    expect(whole).toEqual(written)
  })

  it('works out the list for each host, and lets no host wait for the list of another', async () => {
    const site =
      'steps: [{ name: Site, forEach: "${{ vars.sites }}", file: { path: "/srv/${{ item }}", state: directory } }]\n'
    expect(waits(await planned(site))).toEqual({
      'a:site-one': [],
      'a:site-two': ['a:site-one'],
      'b:site-two': [],
      'b:site-three': ['b:site-two'],
    })
  })

  it('takes lists and maps as they are written, and a condition for each item', async () => {
    const steps = `vars: { n: 2 }
steps:
  - name: Keep \${{ item.key }} for \${{ item.value }}
    hosts: [a]
    forEach: { app: 30, nginx: "\${{ vars.n }}" }
    when: item.value < 30
    file: { path: "/etc/\${{ item.key }}", content: "\${{ item.value }}" }
`
    expect((await planned(steps)).map(({ title, run }) => [title, run[0]])).toMatchObject([
      ['Keep nginx for 2 on a', { write: '/etc/nginx', content: '2' }],
    ])
  })

  it('takes in templates and their variables what an item is', async () => {
    const step =
      'steps: [{ name: Logs, hosts: [a], forEach: [{ name: x, keep: [1, 2] }], template: { source: l.liquid, path: /l, variables: { log: "${{ item }}" } } }]\n'
    const [one] = await planned(step, { 'l.liquid': '{{ item.name }} {{ log.keep | join: "," }}' })
    expect(one?.run[0]).toMatchObject({ content: 'x 1,2' })
  })

  it('needs no list on hosts for which its condition does not hold', async () => {
    const step =
      'roles: {}\nsteps: [{ name: x, when: host.name == "a", forEach: "${{ vars.only }}", pause: { message: "${{ item }}" } }]\n'
    expect(await told(step.replace('roles: {}', 'vars: { only: [1] }'))).toEqual([])
  })

  it('that asks what the machine is has one step for all items until that is known', async () => {
    const step =
      'steps: [{ name: Cpu, hosts: [a], forEach: \'${{ machine.cpus > 2 ? ["x", "y"] : ["z"] }}\', file: { path: "/${{ item }}", content: x } }]\n'
    const [open, ...more] = await planned(step)
    expect(more).toEqual([])
    expect(open).toMatchObject({ id: 'step.file@a:cpu', given: { ask: { fact: 'os.machine' } } })
    const facts = new Map<string, Json>([[factKey({ fact: 'os.machine', host: 'a' }), machine]])
    expect(Object.keys(waits(await planned(step, {}, facts)))).toEqual(['a:cpu-x', 'a:cpu-y'])
  })

  const one = (keys: string): string => `steps: [{ name: Account, hosts: [a], ${keys} }]\n`
  it.each([
    [
      one('forEach: [ops, Ops], user: { name: "${{ item }}" }'),
      [
        "toy.yml:6:17 RB0902 the earlier step 'Account ops' gets the same id, because only letters and digits count; give the step a unique name",
      ],
    ],
    [
      one('forEach: [ops, ops], user: { name: "${{ item }}" }'),
      [
        "toy.yml:6:53 RB0931 two loop items produce the same step name 'Account ops'; include a value that differs between the items in the step name",
      ],
    ],
    [
      one('forEach: [{ id: 1 }], user: { name: "${{ item.id }}" }'),
      [
        "toy.yml:6:50 RB0931 this item has no 'name', 'key' or 'path' to name its step by; use the item in the step's name, as in 'Account ${{ item.id }}'",
      ],
    ],
    [
      one('forEach: "${{ host.name }}", user: { name: "${{ item }}" }'),
      ["toy.yml:6:47 RB0905 'forEach' needs a list or a map, but this is a text; as in ${{ vars.users }}"],
    ],
    [
      one('user: { name: "${{ item }}" }'),
      ["toy.yml:6:52 RB0904 'item' has a type error: Unknown variable: item; "],
    ],
    [
      one('forEach: [[x]], command: "${{ item[0] }}"').replace('Account', '"A ${{ item[0] }}"'),
      [
        "RB0905 '${{ item[0] }}' is a text, but must be a map; to run a string as a script, write command: { shell:",
      ],
    ],
  ])('%s is refused', async (steps, words) => {
    const observed = await told(steps)
    expect(observed).toHaveLength(words.length)
    for (const [i, word] of words.entries()) expect(observed[i]).toContain(word)
  })

  it('shows a mistake in an item where that stands', async () => {
    const wrong = people
      .replace('uid: 2001', 'uid: two, shel: x')
      .replace('name: bob', 'name: bob, stat: absent')
    expect(await told(accounts, { 'people.yml': wrong })).toEqual([
      "people.yml:2:34 RB0122 unknown key 'shel' in 'user'; did you mean 'shell'?",
      "people.yml:3:24 RB0122 unknown key 'stat' in 'user'; did you mean 'state'?",
    ])
  })

  it.each(['loop', 'with_items', 'foreach'])('called %s, is one mistake and not two', async key => {
    const observed = await told(
      `steps: [{ name: x, ${key}: [a], file: { path: "/\${{ item }}", content: x } }]\n`,
    )
    expect(observed).toEqual([expect.stringMatching(/ RB0122 unknown key .*'forEach'/)])
  })
})
