import { exit } from '../../os/exit.ts'
import { parseScriptCall } from '../../os/scriptCall.ts'
import { sha256Hex } from '../../plan/canonical.ts'
import type { Exit } from '../../plan/exit.ts'
import { CERTIFICATE_VOLUME } from '../../products/ucp/commands.ts'
import type { Simulation, Simulator } from '../../simulator/simulation.ts'
import { commandNotFound } from '../docker/errors.ts'
import { listContainersOnHost, isEngineUp, ensureEngineState, readEngineState } from '../state/docker.ts'
import { findControllerOnHost, getSimulatedUcp, deleteKeysWhere } from '../state/ucp.ts'

/** Simulates replacing UCP's TLS certificate. Each UCP controller keeps serving the old certificate until it is restarted. */
export const customCertificateSimulator: Simulator = (line, host, simulation) => {
  const [program, ...args] = line.argv
  const { name: scriptName, args: [scriptArg = ''] = [] } = parseScriptCall(line) ?? {}
  if (scriptName === 'runbook-ucp-owncertificate') return simulateCertificateRead(simulation, host, scriptArg)
  if (scriptName === 'runbook-ucp-certificate-keep')
    return simulateCertificateBackup(simulation, host, scriptArg)
  if (scriptName === 'runbook-ucp-certificate-back')
    return simulateCertificateRestore(simulation, host, scriptArg)
  if (program === 'docker' && args[0] === 'restart' && args.at(-1) === 'ucp-controller')
    return simulateControllerRestart(simulation, host)
  return undefined
}

type PemFiles = { readonly [name: string]: string }

const CERTIFICATE_FILES = ['ca.pem', 'cert.pem', 'key.pem']

/** Returns a simulated UCP manager's certificate files. A manager without its own files uses those from UCP's installation. */
function getCertificateFiles(simulation: Simulation, host: string): PemFiles | undefined {
  const files = readEngineState(simulation, host).volumes[CERTIFICATE_VOLUME]?.files
  if (files !== undefined) return files
  return findControllerOnHost(simulation, host) === undefined
    ? undefined
    : getInitialCertificateFiles(simulation)
}

function getInitialCertificateFiles(simulation: Simulation): PemFiles {
  const { external: suppliedAtInstall, ca = '', swarm = '' } = getSimulatedUcp(simulation) ?? {}
  const selfSignedDummies = { 'ca.pem': ca, 'cert.pem': `made by UCP ${swarm}`, 'key.pem': 'made' }
  return suppliedAtInstall ?? selfSignedDummies
}

function simulateCertificateRead(simulation: Simulation, host: string, port: string): Exit {
  if (!isEngineUp(simulation, host)) return commandNotFound('docker')
  const files = getCertificateFiles(simulation, host)
  if (!files) return exit(1, '\n', `Error: No such volume: ${CERTIFICATE_VOLUME}\n`)
  const controller = findControllerOnHost(simulation, host)
  const servedDigest =
    controller?.ucp.served?.[host] ?? sha256Hex(getInitialCertificateFiles(simulation)['cert.pem'] ?? '')
  const isListening = controller !== undefined && String(controller.ucp.controllerPort) === port
  const servesStoredFile = sha256Hex(files['cert.pem'] ?? '') === servedDigest ? 'yes' : 'no'
  const servedLine = `served=${isListening ? servesStoredFile : 'none'}`
  return exit(0, [...formatCertificateDigests(files), servedLine, 'end=1\n'].join('\n'))
}

export function formatCertificateDigests(files: PemFiles): readonly string[] {
  const digestLines = ['ca.pem', 'cert.pem'].flatMap(name =>
    files[name] === undefined ? [] : [`${name}=${sha256Hex(files[name])}`],
  )
  return files['key.pem'] ? [...digestLines, 'key.pem=yes'] : digestLines
}

function simulateCertificateBackup(simulation: Simulation, host: string, backupTag: string): Exit {
  const files = getCertificateFiles(simulation, host)
  if (!files) return exit(1, '\n', `Error: No such volume: ${CERTIFICATE_VOLUME}\n`)
  const { volumes } = ensureEngineState(simulation, host)
  const volume = (volumes[CERTIFICATE_VOLUME] ??= { driver: 'local', options: {}, files: { ...files } })
  const backupPrefix = `.before-${backupTag}.`
  const isOlderBackup = (name: string) => name.startsWith('.before-') && !name.startsWith(backupPrefix)
  deleteKeysWhere(volume.files, isOlderBackup)
  for (const name of CERTIFICATE_FILES)
    if (volume.files[name] !== undefined) volume.files[backupPrefix + name] ??= volume.files[name]
  return exit(0)
}

function simulateCertificateRestore(simulation: Simulation, host: string, backupTag: string): Exit {
  const volumeFiles = ensureEngineState(simulation, host).volumes[CERTIFICATE_VOLUME]?.files
  for (const name of CERTIFICATE_FILES) {
    const backup = volumeFiles?.[`.before-${backupTag}.${name}`]
    if (volumeFiles === undefined || backup === undefined)
      return exit(
        1,
        '',
        `cannot roll back: the certificate files from before ${backupTag} are no longer on this host\n`,
      )
    volumeFiles[name] = backup
  }
  return exit(0)
}

function simulateControllerRestart(simulation: Simulation, host: string): Exit {
  if (!isEngineUp(simulation, host)) return commandNotFound('docker')
  const ucp = getSimulatedUcp(simulation)
  if (!ucp || !listContainersOnHost(simulation, host)['ucp-controller'])
    return exit(1, '', 'Error response from daemon: No such container: ucp-controller\n')
  const files = getCertificateFiles(simulation, host)
  ucp.served = { ...ucp.served, [host]: sha256Hex(files?.['cert.pem'] ?? '') }
  ucp.servedCa = { ...ucp.servedCa, [host]: files?.['ca.pem'] ?? '' }
  return exit(0, 'ucp-controller\n')
}
