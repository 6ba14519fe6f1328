import { readPlaybook } from '../../../src/playbook/read.ts'
import { buildDataCommand } from '../../../src/products/customServices/data.ts'
import { listCustomServices } from '../../../src/products/customServices/declared.ts'
import { OWNER, tryWithEachFailure } from './failingPrograms.ts'

const PLAYBOOK = `runbook: 1
name: site
hosts: { h1: 198.51.100.11 }
services: { db: { unit: db, healthy: 'true', data: { copy: /host/data } } }`

function buildCommand(name: Parameters<typeof buildDataCommand>[0], ...args: readonly string[]) {
  const { topology, diagnostics } = readPlaybook(PLAYBOOK, 'site.yml', () => 'missing')
  const [service] = topology ? listCustomServices(topology) : []
  if (!service?.members[0]) throw new Error(JSON.stringify(diagnostics))
  return buildDataCommand(name, service, service.members[0], ...args)
}

const standIns = { systemctl: '' }
const fill = (folder: string): string => `put ${folder}/table rows; chown ${OWNER} ${folder}/table`
const isFilled = (folder: string): string =>
  `has ${folder}/table rows; [ $(stat -c %u ${folder}/table) = ${OWNER} ]`

tryWithEachFailure("a service's folder is copied", {
  command: buildCommand('copy', 'stop'),
  standIns,
  given: fill('data'),
  done: `mkdir back; tar -C back -xf out; ${isFilled('back')}`,
  keeps: ['rows'],
})

tryWithEachFailure('a service is dumped through a file', {
  command: buildCommand('dump', '/host/spool', 'cp data/table "$DUMP"', ''),
  given: fill('data'),
  done: 'has out rows',
  keeps: ['rows'],
})

tryWithEachFailure("a service's folder is set aside", {
  command: buildCommand('clear', 'id'),
  standIns,
  given: fill('data'),
  done: `${isFilled('data.before-*')}; [ -z "$(ls data)" ]`,
  keeps: ['rows'],
})

tryWithEachFailure("a service's folder is replaced by its archive", {
  command: buildCommand('load', 'id', '/host/db.tar', '', ''),
  standIns,
  given: `${fill('old')}; tar -C old -cf db.tar .; rm -r old; put data/table newer`,
  done: `${isFilled('data')}; has data.before-*/table newer`,
  keeps: ['rows', 'newer'],
})
