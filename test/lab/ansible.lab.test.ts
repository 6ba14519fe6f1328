import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { loadStepTools } from '../../src/steps/language/interpreters.ts'
import { Comparison } from '../external/ansible/compareCases.ts'
import { whyNoAnsible } from '../external/ansible/compareJinja.ts'
import {
  type Arguments,
  callModule,
  printTask,
  type Subject,
  writeFile,
} from '../external/ansible/subject.ts'
import { must } from './command.ts'
import { labDown, labUp } from './harness.ts'
import { initOf } from './host.ts'
import { hostNamed } from './layout.ts'
import { whyNoLab } from './machine.ts'

const reason = whyNoAnsible() ?? (await whyNoLab())
if (reason !== undefined) console.warn(`skipped: the comparison with Ansible: ${reason}`)

const { CASES = '2000', SEED = '1' } = process.env
const LIBRARIES = '/usr/lib/python3/dist-packages'

const UNIT = `[Unit]\nStartLimitIntervalSec=0\n[Service]\nExecStartPre=sh -c "echo start >>/run/ours.log"\nExecStart=sleep 1h\nExecReload=sh -c "echo reload >>/run/ours.log"\n[Install]\nWantedBy=multi-user.target\n`

const drawStart: (...args: Parameters<Subject['draw']>) => string = draw =>
  `systemctl -q unmask ours; systemctl -q ${draw.pick('enable', 'disable')} ours; systemctl ${draw.pick('start', 'stop')} ours; : >/run/ours.log`

const compareUnits = (module: string, keys: object, rareArguments: readonly Arguments[]): Subject => ({
  inspect: { unit: 'systemctl show -p ActiveState,UnitFileState ours; cat /run/ours.log' },
  draw(draw) {
    if (draw.chance(20)) {
      const start = `${drawStart(draw)}; ${draw.pick(':', 'systemctl -q mask ours')}`
      return callModule(module, { name: 'ours.service', ...keys, ...draw.pick(...rareArguments) }, start)
    }
    const args = draw.someKeys(70, {
      state: ['started', 'stopped', 'restarted', 'reloaded'],
      enabled: [true, false],
    })
    return callModule(module, { name: 'ours', ...keys, ...args }, drawStart(draw))
  },
})

const SUBJECTS: { readonly [name: string]: Subject } = {
  systemd: compareUnits('systemd', {}, [
    { masked: true },
    { masked: 'no', state: 'started' },
    { daemon_reload: true, enabled: 'no' },
  ]),
  service: compareUnits('service', { use: 'systemd' }, [{ state: 'stopped', enabled: 'no' }]),
  hostname: {
    inspect: { name: 'uname -n; cat /etc/hostname' },
    draw: draw =>
      callModule(
        'hostname',
        { name: draw.pick('old', 'web-1', 'Web-1', '1', 'a.example.org'), use: 'systemd' },
        `hostnamectl set-hostname old; hostname ${draw.pick('old', 'web-1')}`,
      ),
  },
  status: {
    onlyReads: true,
    draw: draw => ({
      setup: [drawStart(draw)],
      tasks: [
        { systemd: { name: 'ours' }, register: 'r' },
        printTask('{{ r.status.ActiveState }} {{ r.status.UnitFileState }}'),
      ],
    }),
  },
  service_facts: {
    onlyReads: true,
    draw: draw => ({
      setup: [drawStart(draw)],
      tasks: [
        { service_facts: {} },
        printTask("{{ services['ours.service'].state }} {{ ansible_facts.services['ours.service'].status }}"),
      ],
    }),
  },
}

/** The modules that need a running systemd. `npm run suite external/ansible` has the others. */
describe.skipIf(reason !== undefined)('an imported task leaves a host as Ansible does', () => {
  let comparison: Comparison
  beforeAll(async () => {
    await loadStepTools()
    await labDown()
    const lab = await labUp({ hosts: ['a1'], release: 'bookworm', images: false })
    const host = lab.host('a1')
    await host.must(`mkdir -p ${LIBRARIES}; ${writeFile('/usr/lib/systemd/system/ours.service', UNIT)}`)
    const libraries = ['ansible', 'jinja2', 'markupsafe', 'packaging', 'resolvelib', 'yaml']
    await must(['cp', '-a', ...libraries.map(name => `${LIBRARIES}/${name}`), host.path(LIBRARIES)])
    comparison = await Comparison.open({}, initOf(lab.layout, hostNamed(lab.layout, 'a1'))?.pid)
  })
  afterAll(async () => {
    comparison.close()
    await labDown()
  })

  test.each(Object.entries(SUBJECTS))('%s', async (name, subject) => {
    const tally = await comparison.compare(subject, `${SEED}/${name}`, draws => draws < Number(CASES))
    console.info(name, { ...tally, ansibleFails: tally.ansibleFails.length })
    expect(tally).toMatchObject({ silent: [], refused: [] })
    expect(tally.same).toBeGreaterThan(0)
  })
})
