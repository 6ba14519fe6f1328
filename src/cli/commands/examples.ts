import { X509Certificate } from 'node:crypto'
import { existsSync, writeFileSync } from 'node:fs'
import { basename, dirname, join, relative, resolve } from 'node:path'
import { exits, CommandError } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { copyShippedFiles, listShippedFiles, readShippedFile } from '../../adapters/terminal/package.ts'
import { firstSentence } from '../../playbook/shape.ts'
import { makeUpCertificate } from '../../workflow/sandbox/certificate.ts'

const INDEX = 'playbooks/README.md'
/** The files in playbooks/ that belong together. No private key is shipped, so each group gets a new self-signed certificate. */
const CERTIFICATE_GROUPS = [
  {
    certificates: ['files/ca.pem', 'files/ucp-cert.pem', 'files/dtr-cert.pem'],
    keys: ['files/ucp-key.pem', 'files/dtr-key.pem'],
  },
  { certificates: ['files/registry-ca.pem', 'files/registry-cert.pem'], keys: ['files/registry-key.pem'] },
  { certificates: ['everyday/keys/w1.crt'], keys: ['everyday/keys/w1.key'] },
]

/** Writes the example playbooks, the JSON schemas that they refer to, and the templates for CI. Never overwrites a file. */
export function examples({ folder = '.' }: { readonly folder?: string }, io: Io): number {
  const target = resolve(io.cwd, folder)
  const playbooks = listShippedFiles('playbooks')
  const keys = CERTIFICATE_GROUPS.flatMap(group => group.keys.map(name => `playbooks/${name}`))
  const shipped = [...playbooks, ...listShippedFiles('schemas'), ...listShippedFiles('templates')].filter(
    path => !keys.includes(path),
  )
  const paths = [...shipped, ...keys]
  const existing = [...paths, INDEX].find(path => existsSync(join(target, path)))
  if (existing !== undefined)
    throw new CommandError(
      'usage',
      `${join(folder, existing)} exists already, so nothing was written`,
      'name a new folder: runbook examples FOLDER',
    )
  copyShippedFiles(shipped, target)
  writeNewCertificates(join(target, 'playbooks'))
  io.out(
    `wrote ${paths.length} files to ${join(folder, 'playbooks')}, ${join(folder, 'templates')} and ${join(folder, 'schemas')}\n`,
  )
  const index = join(folder, INDEX)
  writeFileSync(resolve(io.cwd, index), renderIndex(playbooks))
  io.out(`${index} describes each example\n`)
  io.err(`next: ${formatCommand({ verb: 'plan', file: join(folder, 'playbooks/dtr-ha.yml') })} --offline\n`)
  return exits.ok
}

/** Replaces the copied certificates with new ones for the same names, and writes their keys. */
function writeNewCertificates(folder: string): void {
  for (const { certificates, keys } of CERTIFICATE_GROUPS) {
    const names = certificates.flatMap(name => {
      const { subject, subjectAltName } = new X509Certificate(readShippedFile(`playbooks/${name}`))
      return (subjectAltName ?? subject).match(/(?<=DNS:|IP Address:|CN=)[\w.-]+(?=,|$)/g) ?? []
    })
    const { cert, key } = makeUpCertificate([...new Set(names)], 'EXAMPLE ONLY')
    for (const name of certificates) writeFileSync(join(folder, name), cert)
    for (const name of keys) writeFileSync(join(folder, name), `${key}\n`, { mode: 0o600 })
  }
}

/** Lists the examples by folder, each with the first sentence of the comment at its head. */
function renderIndex(paths: readonly string[]): string {
  const byFolder = new Map<string, string[]>()
  for (const path of paths.filter(name => name.endsWith('.yml')).sort()) {
    const [head = ''] = /^(?:#.*\n)*/.exec(readShippedFile(path).toString()) ?? []
    const about = firstSentence(
      head
        .replace(/^# yaml-language-server.*\n/, '')
        .replaceAll(/^#\s*(.*)\n/gm, '$1 ')
        .trim(),
    )
    const link = `[${basename(path)}](${relative('playbooks', path)})`
    byFolder.getOrInsert(dirname(path), []).push(`- ${link}${about === '' ? '' : `: ${about}`}\n`)
  }
  const sections = [...byFolder.keys()]
    .sort()
    .map(folder => `## ${folder}\n\n${byFolder.get(folder)?.join('')}`)
  return ['# Examples\n', ...sections].join('\n')
}
