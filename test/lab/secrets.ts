import { chmodSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { admPassword } from './access.ts'
import { must } from './command.ts'
import { openRegistryName } from './layout.ts'
import { adminPassword, passwordVariable, sudoVariable } from './playbook.ts'

/** Texts that YAML, systemd or a shell would read as something else. Each is long enough for `registry.secret`. */
export const hardSecrets = [
  `#4f1d 8b7b "0a9c" 2e6f's 5d3c1b0a9f8e7d6c5b4a`,
  '@%#{abc"$x` \\of 30 characters at least, I think',
  `%4f1d8b7b 0a9c2e6f: '5d3c' 1b0a9f8e7d6c`,
  `{4f1d8b7b0a9c2e6f, "5d3c" 1b0a9f8e7d6c `,
] as const

/** The variables that the examples read their secrets from. */
export const exampleSecrets = {
  REGISTRY_SECRET: hardSecrets[0],
  ALICE_PASSWORD: hardSecrets[1],
  CI_PASSWORD: hardSecrets[2],
  // VRRP takes 8 characters.
  VRRP: '%a{b@c1',
  [passwordVariable]: adminPassword,
  [sudoVariable]: admPassword,
}

/** Replaces the example's certificates of the open registry in `folder` by those of a new authority. */
export async function issueCertificates(folder: string): Promise<void> {
  const request = [
    'openssl',
    'req',
    '-x509',
    '-newkey',
    'ec',
    '-pkeyopt',
    'ec_paramgen_curve:P-256',
    '-nodes',
    '-days',
    '365',
  ]
  const authority = ['-subj', `/CN=Lab authority ${String(Date.now())}`]
  await must([...request, ...authority, '-keyout', 'ca.key', '-out', 'registry-ca.pem'], { cwd: folder })
  await must(
    [
      ...[...request, '-subj', `/CN=${openRegistryName}`, '-CA', 'registry-ca.pem', '-CAkey', 'ca.key'],
      ...['-addext', `subjectAltName=DNS:${openRegistryName}`, '-addext', 'basicConstraints=CA:FALSE'],
      ...['-keyout', 'registry-key.pem', '-out', 'registry-cert.pem'],
    ],
    { cwd: folder },
  )
  rmSync(join(folder, 'ca.key'))
  chmodSync(join(folder, 'registry-key.pem'), 0o600)
}
