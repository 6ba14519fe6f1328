import type { Exit } from '../../plan/fact.ts'
import type { Estate, CommandModel } from '../../twin/estate.ts'
import { listContainersOnHost, isEngineUp, ensureEngineState, peekEngine } from '../docker/estate.ts'
import { commandNotFound } from '../docker/model.ts'
import { exit } from '../os/model.ts'
import { CERTIFICATE_VOLUME } from './commands.ts'
import { findControllerOnHost, getSimulatedUcp, deleteKeysWhere } from './estate.ts'
import { sha256 } from './modelBootstrapper.ts'

/** Simulates replacing UCP's certificate. A controller serves the files that it loaded at its last start. */
export const ownCertificateModel: CommandModel = (line, host, estate) => {
  const [program, ...args] = line.argv
  const scriptName = program === 'sh' && args[0] === '-c' ? (args[2] ?? '') : ''
  if (scriptName === 'runbook-ucp-owncertificate') return simulateCertificateRead(estate, host, args[3] ?? '')
  if (scriptName === 'runbook-ucp-certificate-keep')
    return simulateCertificateBackup(estate, host, args[3] ?? '')
  if (scriptName === 'runbook-ucp-certificate-back')
    return simulateCertificateRestore(estate, host, args[3] ?? '')
  if (program === 'docker' && args[0] === 'restart' && args.at(-1) === 'ucp-controller')
    return simulateControllerRestart(estate, host)
  return undefined
}

const CERTIFICATE_FILES = ['ca.pem', 'cert.pem', 'key.pem']

/** Returns a simulated manager's certificate files. Managers that joined later have those of the installation. */
function getCertificateFiles(estate: Estate, host: string): { readonly [name: string]: string } | undefined {
  const files = peekEngine(estate, host).volumes[CERTIFICATE_VOLUME]?.files
  if (files !== undefined) return files
  return findControllerOnHost(estate, host) === undefined ? undefined : getInitialCertificateFiles(estate)
}

function getInitialCertificateFiles(estate: Estate): { readonly [name: string]: string } {
  const ucp = getSimulatedUcp(estate)
  return (
    ucp?.external ?? {
      'ca.pem': ucp?.ca ?? '',
      'cert.pem': `made by UCP ${ucp?.swarm ?? ''}`,
      'key.pem': 'made',
    }
  )
}

function simulateCertificateRead(estate: Estate, host: string, port: string): Exit {
  if (!isEngineUp(estate, host)) return commandNotFound('docker')
  const files = getCertificateFiles(estate, host)
  if (!files) return exit(1, '\n', `Error: No such volume: ${CERTIFICATE_VOLUME}\n`)
  const controller = findControllerOnHost(estate, host)
  const servedDigest =
    controller?.ucp.served?.[host] ?? sha256(getInitialCertificateFiles(estate)['cert.pem'] ?? '')
  const isListening = controller !== undefined && String(controller.ucp.controllerPort) === port
  const servesStoredFile = sha256(files['cert.pem'] ?? '') === servedDigest ? 'yes' : 'no'
  const servedLine = `served=${isListening ? servesStoredFile : 'none'}`
  return exit(0, [...formatCertificateDigests(files), servedLine, 'end=1\n'].join('\n'))
}

export function formatCertificateDigests(files: { readonly [name: string]: string }): readonly string[] {
  const digestLines = ['ca.pem', 'cert.pem'].flatMap(name =>
    files[name] === undefined ? [] : [`${name}=${sha256(files[name])}`],
  )
  return files['key.pem'] ? [...digestLines, 'key.pem=yes'] : digestLines
}

function simulateCertificateBackup(estate: Estate, host: string, backupTag: string): Exit {
  const files = getCertificateFiles(estate, host)
  if (!files) return exit(1, '\n', `Error: No such volume: ${CERTIFICATE_VOLUME}\n`)
  const { volumes } = ensureEngineState(estate, host)
  const volume = (volumes[CERTIFICATE_VOLUME] ??= { driver: 'local', options: {}, files: { ...files } })
  const backupPrefix = `.before-${backupTag}.`
  const isOlderBackup = (name: string) => name.startsWith('.before-') && !name.startsWith(backupPrefix)
  deleteKeysWhere(volume.files, isOlderBackup)
  for (const name of CERTIFICATE_FILES)
    if (volume.files[name] !== undefined) volume.files[backupPrefix + name] ??= volume.files[name]
  return exit(0)
}

function simulateCertificateRestore(estate: Estate, host: string, backupTag: string): Exit {
  const volumeFiles = ensureEngineState(estate, host).volumes[CERTIFICATE_VOLUME]?.files
  for (const name of CERTIFICATE_FILES) {
    const backup = volumeFiles?.[`.before-${backupTag}.${name}`]
    if (volumeFiles === undefined || backup === undefined)
      return exit(1, '', `what was there before ${backupTag} is not kept\n`)
    volumeFiles[name] = backup
  }
  return exit(0)
}

function simulateControllerRestart(estate: Estate, host: string): Exit {
  if (!isEngineUp(estate, host)) return commandNotFound('docker')
  const ucp = getSimulatedUcp(estate)
  if (!ucp || !listContainersOnHost(estate, host)['ucp-controller'])
    return exit(1, '', 'Error response from daemon: No such container: ucp-controller\n')
  const files = getCertificateFiles(estate, host)
  ucp.served = { ...ucp.served, [host]: sha256(files?.['cert.pem'] ?? '') }
  ucp.servedCa = { ...ucp.servedCa, [host]: files?.['ca.pem'] ?? '' }
  return exit(0, 'ucp-controller\n')
}
