import type { Exit } from '../../plan/fact.ts'
import type { Estate, Model } from '../../twin/estate.ts'
import { containersOn, engineIsUp, engineState, peekEngine } from '../docker/estate.ts'
import { notFound } from '../docker/model.ts'
import { exit } from '../os/model.ts'
import { CERTIFICATE_VOLUME } from './commands.ts'
import { controllerOn, twinUcp } from './estate.ts'
import { sha256 } from './modelBootstrapper.ts'

/** Simulates certificate replacement. A controller serves the files that it loaded at its last start. */
export const ownCertificateModel: Model = (line, host, estate) => {
  const [program, ...args] = line.argv
  const scriptName = program === 'sh' && args[0] === '-c' ? (args[2] ?? '') : ''
  if (scriptName === 'runbook-ucp-owncertificate') return own(estate, host, args[3] ?? '')
  if (scriptName === 'runbook-ucp-certificate-keep') return keep(estate, host, args[3] ?? '')
  if (scriptName === 'runbook-ucp-certificate-back') return back(estate, host, args[3] ?? '')
  if (program === 'docker' && args[0] === 'restart' && args.at(-1) === 'ucp-controller')
    return restart(estate, host)
  return undefined
}

const names = ['ca.pem', 'cert.pem', 'key.pem']

/** Returns a manager's certificate files. Managers that joined later have the files from the installation. */
function filesOn(estate: Estate, host: string): { readonly [name: string]: string } | undefined {
  const files = peekEngine(estate, host).volumes[CERTIFICATE_VOLUME]?.files
  if (files !== undefined) return files
  return controllerOn(estate, host) === undefined ? undefined : ownOf(estate)
}

/** Returns the certificate files supplied at installation, or else UCP's self-generated files. */
function ownOf(estate: Estate): { readonly [name: string]: string } {
  const ucp = twinUcp(estate)
  return (
    ucp?.external ?? {
      'ca.pem': ucp?.ca ?? '',
      'cert.pem': `made by UCP ${ucp?.swarm ?? ''}`,
      'key.pem': 'made',
    }
  )
}

function own(estate: Estate, host: string, port: string): Exit {
  if (!engineIsUp(estate, host)) return notFound('docker')
  const files = filesOn(estate, host)
  if (!files) return exit(1, '\n', `Error: No such volume: ${CERTIFICATE_VOLUME}\n`)
  const controller = controllerOn(estate, host)
  const servedDigest = controller?.ucp.served?.[host] ?? sha256(ownOf(estate)['cert.pem'] ?? '')
  const isListening = controller !== undefined && String(controller.ucp.controllerPort) === port
  const lines = names
    .slice(0, 2)
    .flatMap(name => (files[name] === undefined ? [] : [`${name}=${sha256(files[name])}`]))
  const served = !isListening ? 'none' : sha256(files['cert.pem'] ?? '') === servedDigest ? 'yes' : 'no'
  return exit(
    0,
    [...lines, ...(files['key.pem'] ? ['key.pem=yes'] : []), `served=${served}`, 'end=1\n'].join('\n'),
  )
}

function keep(estate: Estate, host: string, tag: string): Exit {
  const files = filesOn(estate, host)
  if (!files) return exit(1, '\n', `Error: No such volume: ${CERTIFICATE_VOLUME}\n`)
  const volumes = engineState(estate, host).volumes
  const volumeFiles = (volumes[CERTIFICATE_VOLUME] ??= { driver: 'local', options: {}, files: { ...files } })
    .files
  for (const name of Object.keys(volumeFiles))
    if (name.startsWith('.before-') && !name.startsWith(`.before-${tag}.`))
      Reflect.deleteProperty(volumeFiles, name)
  for (const name of names)
    if (volumeFiles[name] !== undefined) volumeFiles[`.before-${tag}.${name}`] ??= volumeFiles[name]
  return exit(0)
}

function back(estate: Estate, host: string, tag: string): Exit {
  const volumeFiles = engineState(estate, host).volumes[CERTIFICATE_VOLUME]?.files
  for (const name of names) {
    const kept = volumeFiles?.[`.before-${tag}.${name}`]
    if (volumeFiles === undefined || kept === undefined)
      return exit(1, '', `what was there before ${tag} is not kept\n`)
    volumeFiles[name] = kept
  }
  return exit(0)
}

function restart(estate: Estate, host: string): Exit {
  if (!engineIsUp(estate, host)) return notFound('docker')
  const ucp = twinUcp(estate)
  if (!ucp || !containersOn(estate, host)['ucp-controller'])
    return exit(1, '', 'Error response from daemon: No such container: ucp-controller\n')
  const files = filesOn(estate, host)
  ucp.served = { ...ucp.served, [host]: sha256(files?.['cert.pem'] ?? '') }
  ucp.servedCa = { ...ucp.servedCa, [host]: files?.['ca.pem'] ?? '' }
  return exit(0, 'ucp-controller\n')
}
