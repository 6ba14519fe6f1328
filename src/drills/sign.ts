import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { exits, CommandError } from '../adapters/terminal/exit.ts'
import type { Io } from '../adapters/terminal/io.ts'
import { sha256Hex } from '../plan/canonical.ts'
import { signText } from '../workflow/approvals/approvals.ts'
import { runSshKeygen } from '../workflow/approvals/sshKeygen.ts'
import type { DrillFolder } from './folder.ts'

/** SSH signature namespace. It prevents a drill signature from being reused for any other purpose. */
const NAMESPACE = 'runbook-drill'
const MANIFEST = 'manifest.sha256'

/** Signs a manifest of the drill's files. The manifest uses the sha256sum format, so it can be checked without runbook. */
export function signDrillFiles(drill: DrillFolder, key: string, io: Io): number {
  const text = buildChecksumManifest(drill)
  const signature = signText(text, key, NAMESPACE, io)
  const [manifest, signaturePath] = [join(drill.folder, MANIFEST), join(drill.folder, `${MANIFEST}.sig`)]
  writeFileSync(manifest, text)
  writeFileSync(signaturePath, signature)
  io.out(`signed: ${signaturePath}\n`)
  io.err(
    `check it without runbook: cd ${drill.folder} && sha256sum -c ${MANIFEST} && ssh-keygen -Y verify -f ALLOWED_SIGNERS -I WHO -n ${NAMESPACE} -s ${MANIFEST}.sig < ${MANIFEST}\n`,
  )
  return exits.ok
}

export function verifyDrillSignature(drill: DrillFolder, allowedSignersFile: string, io: Io): number {
  const [manifest, signaturePath] = [join(drill.folder, MANIFEST), join(drill.folder, `${MANIFEST}.sig`)]
  if (!existsSync(manifest) || !existsSync(signaturePath))
    throw new CommandError(
      'refused',
      `${drill.id} is not signed`,
      `runbook drill report ${drill.id} --sign --key KEY`,
    )
  const text = readFileSync(manifest, 'utf8')
  const signersPath = resolve(io.cwd, allowedSignersFile)
  const principals = runSshKeygen(['-Y', 'find-principals', '-f', signersPath, '-s', signaturePath], '')
  const [name] = principals.stdout.trim().split('\n')
  if (!principals.ok || name === undefined || name === '')
    throw new CommandError('refused', `nobody in ${allowedSignersFile} has signed ${drill.id}`)
  const verifyArgs = ['-Y', 'verify', '-f', signersPath, '-I', name, '-n', NAMESPACE, '-s', signaturePath]
  if (!runSshKeygen(verifyArgs, text).ok)
    throw new CommandError(
      'refused',
      `the signature of ${drill.id} is not valid`,
      'the manifest was changed after it was signed',
    )
  const currentManifest = buildChecksumManifest(drill)
  if (currentManifest !== text) {
    const changed = text.split('\n').filter(line => !currentManifest.includes(line))
    throw new CommandError(
      'refused',
      `the record of drill ${drill.id} was changed after ${name} signed it:\n${changed.join('\n')}`,
    )
  }
  io.out(`${drill.id}: signed by ${name}, and unchanged since then\n`)
  return exits.ok
}

function buildChecksumManifest({ folder }: DrillFolder): string {
  const fileNames = readdirSync(folder).filter(name => !name.startsWith(MANIFEST))
  const lines = fileNames.sort().map(name => `${sha256Hex(readFileSync(join(folder, name)))}  ${name}\n`)
  return lines.join('')
}
