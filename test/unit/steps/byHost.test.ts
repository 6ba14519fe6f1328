import { describe, expect, it } from 'vitest'
import { factKey, type Facts } from '../../../src/plan/fact.ts'
import { showValue } from '../../../src/plan/show.ts'
import { checkStepsAgainstFacts } from '../../../src/procedures/customSteps/rules.ts'
import { machine } from './toy.ts'
import { writtenPlaybooks } from './written.ts'

describe('files that a value names', () => {
  const { planned, told, check } = writtenPlaybooks(
    'runbook: 1\nname: toy\nhosts: { d: { address: 198.51.100.11 }, r: { address: 198.51.100.12 } }\n',
  )
  const machines: Facts = new Map(
    Object.entries({ d: 'ubuntu', r: 'rocky' }).map(([host, distribution]) => [
      factKey({ fact: 'os.machine', host }),
      { ...machine, distribution },
    ]),
  )
  const files = {
    'base.yml': 'package: base\nport: 1\n',
    'os/debian.yml': 'package: apache2\nport: 2\n',
    'os/redhat.yml': 'package: httpd-${{ machine.release }}\n',
    'sites/proxy.liquid': 'proxy {{ host.name }}',
    'sites/old/static.liquid': 'static {{ host.name }}',
  }
  const step =
    'steps: [{ name: A, file: { path: /a, content: "${{ vars.package }} ${{ vars.port + 1 }}" } }]\n'
  const written = async (text: string, more = {}): Promise<readonly string[]> =>
    (await planned(text, { ...files, ...more }, machines)).flatMap(({ run }) =>
      run.flatMap(op => ('write' in op ? showValue(op.content) : [])),
    )

  it('give each system its values, over those of earlier files', async () => {
    expect(await written(`varsFiles: [base.yml, "os/\${{ machine.family }}.yml"]\n${step}`)).toEqual([
      'apache2 3',
      'httpd-18.04 2',
    ])
  })

  it('are the first of a list that exists, also in a file of steps', async () => {
    const used = {
      'os/a.steps.yml': `varsFiles: [["\${{ machine.distribution }}.yml", debian.yml]]\n${step}`,
      'os/rocky.yml': 'package: rocky\nport: 7\n',
    }
    expect(await written('steps: [{ uses: os/a.steps.yml }]\n', used)).toEqual(['apache2 3', 'rocky 8'])
  })

  it('are missed by name on the host that needs one', async () => {
    const text = `varsFiles: ["by-\${{ machine.family }}.yml"]\n${step}`
    const { topology } = await check(text, { 'by-debian.yml': files['base.yml'] })
    expect(topology && checkStepsAgainstFacts(topology, machines)).toMatchObject([
      { code: 'RB0925', message: "r needs the variable file 'by-redhat.yml', which does not exist" },
    ])
  })

  it.each([
    ['[proxy, old/static]', 'sites/${{ item }}.liquid'],
    ['[sites/proxy.liquid, sites/old/static.liquid]', '${{ item }}'],
  ])('are templates by item: %s', async (items, source) => {
    const text = `steps: [{ name: A, hosts: [d], forEach: ${items}, template: { source: "${source}", path: "/a/\${{ item }}" } }]\n`
    expect(await written(text)).toEqual(['proxy d', 'static d'])
  })

  it('are suggested when a template is misspelt', async () => {
    const text =
      'steps: [{ name: A, forEach: [proxi], template: { source: "sites/${{ item }}.liquid", path: /a } }]\n'
    expect(await told(text, files)).toEqual([expect.stringContaining("did you mean 'sites/proxy.liquid'")])
  })
})
