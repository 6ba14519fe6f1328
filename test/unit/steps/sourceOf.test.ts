import { describe, expect, it } from 'vitest'
import { findFilesMatchingPathTemplate } from '../../../src/playbook/matchingFiles.ts'
import { writtenPlaybooks } from './written.ts'

const head = `runbook: 1
name: toy
hosts:
  a: { address: 198.51.100.1 }
  b: { address: 198.51.100.2 }
`

describe('a file whose source has an expression in its name', () => {
  const { planned, told } = writtenPlaybooks(head)
  const step = (source: string): string =>
    `steps: [{ name: Key, file: { path: /etc/key, source: "${source}" } }]\n`

  it('is the one of each host', async () => {
    const all = await planned(step('${{ host.name }}.crt'), { 'a.crt': 'one\n', 'b.crt': 'two\n' })
    expect(all.map(({ run }) => run)).toMatchObject([
      [{ write: '/etc/key', content: { file: 'a.crt' } }],
      [{ write: '/etc/key', content: { file: 'b.crt' } }],
    ])
  })

  it('is reported by its resolved name for the host whose file is missing', async () => {
    expect(await told(step('${{ host.name }}.pem'), { 'a.pem': 'one\n' })).toEqual([
      expect.stringMatching(/toy\.yml:6:\d+ RB0903 file 'b\.pem' does not exist; paths are relative/),
    ])
  })

  it('may depend on the machine', async () => {
    expect(await told(step('${{ machine.distribution }}.txt'), { 'debian.txt': 'x\n' })).toEqual([])
  })
})

it('finds what a name with expressions may come to, folder by folder', () => {
  const folders: { readonly [name: string]: readonly string[] } = {
    '.': ['a', 'b', 'keys'],
    'keys/': ['a.crt', 'a.key', 'b.crt', 'x+y.crt'],
    'a/': ['tls.crt'],
    'b/': ['tls.crt', 'other'],
  }
  const list = (folder: string): readonly string[] => folders[folder] ?? []
  expect(findFilesMatchingPathTemplate('keys/${{ host.name }}.crt', { list })).toEqual([
    'keys/a.crt',
    'keys/b.crt',
    'keys/x+y.crt',
  ])
  expect(findFilesMatchingPathTemplate('${{ host.name }}/tls.crt', { list })).toEqual([
    'a/tls.crt',
    'b/tls.crt',
  ])
  expect(findFilesMatchingPathTemplate('keys/${{ "a/b" }}.none', { list })).toEqual([])
})
