import { writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { CommandError } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { stripIpv6Brackets } from '../../plan/ip.ts'
import { makeUpCertificate } from '../../workflow/sandbox/certificate.ts'
import { addToGitignore } from './backupKey.ts'

const [CERTIFICATE_FILE, KEY_FILE] = ['registry-cert.pem', 'registry-key.pem']

export const CERTIFICATE_FILES = [CERTIFICATE_FILE, KEY_FILE]

/** The `certificates` value for a generated playbook. The certificate is self-signed, so the same file also serves as the CA. */
export const CERTIFICATES_SETTING = { ca: CERTIFICATE_FILE, cert: CERTIFICATE_FILE, key: `file:${KEY_FILE}` }

/** Writes a self-signed certificate for a registry's host name into the folder of its playbook, and keeps the key out of Git. */
export function writeRegistryCertificate(hostName: string, folder: string, io: Io): void {
  const name = stripIpv6Brackets(hostName)
  const { cert, key } = makeUpCertificate([name], 'runbook registry')
  const [certificateFile, keyFile] = [join(folder, CERTIFICATE_FILE), join(folder, KEY_FILE)]
  try {
    addToGitignore(resolve(io.cwd, keyFile))
    writeFileSync(resolve(io.cwd, keyFile), `${key}\n`, { mode: 0o600 })
    writeFileSync(resolve(io.cwd, certificateFile), cert)
  } catch (error) {
    throw new CommandError('usage', `${certificateFile} cannot be written: ${(error as Error).message}`)
  }
  io.out(
    `wrote ${certificateFile}, a self-signed certificate for ${name}, and ${keyFile}; .gitignore lists the key\n`,
  )
  io.out('  TODO give each Docker client the certificate, as /etc/docker/certs.d/REGISTRY/ca.crt\n')
}
