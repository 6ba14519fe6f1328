import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { loadStepTools } from '../../src/steps/language/interpreters.ts'
import { compareOnHosts, HOSTS, prepareHosts, SUBJECTS } from '../import/differential/compareHosts.ts'
import { hasAnsible } from '../import/differential/compareJinja.ts'
import { MODULE_CASES } from '../import/differential/moduleCases.ts'
import { type Lab, labDown, labUp } from './harness.ts'
import { whyNoLab } from './machine.ts'

const reason = hasAnsible() ? await whyNoLab() : "Debian's ansible-core is not installed"
if (reason !== undefined) console.warn(`skipped: the comparison with Ansible: ${reason}`)

const { CASES, SEED = '1' } = process.env
const CASES_PER_PLAYBOOK = 100

/** The sample leaves out modules of collections. Cases of `ansible-playbook` cost ten times as much as those of a module alone. */
const subjects = CASES === undefined ? SUBJECTS.filter(subject => !subject.includes('.')) : SUBJECTS
const countCases = (subject: string): number => Number(CASES ?? (subject in MODULE_CASES ? 12 : 3))

describe.skipIf(reason !== undefined)(
  'an imported task leaves a host as Ansible does, or a remark names the difference',
  () => {
    let lab: Lab
    let next = 0
    beforeAll(async () => {
      await loadStepTools()
      await labDown()
      lab = await labUp({ hosts: HOSTS, images: false })
      await prepareHosts(lab)
    })
    afterAll(() => labDown())

    test.each(subjects)('%s', { timeout: 6 * 3_600_000 }, async subject => {
      let compared = 0
      for (let left = countCases(subject); left > 0; left -= CASES_PER_PLAYBOOK) {
        const count = Math.min(left, CASES_PER_PLAYBOOK)
        next += count
        const { silent, refused, ...tally } = await compareOnHosts(lab, subject, next - count, count, SEED)
        console.info(subject, { ...tally, refused: refused.length })
        expect(silent).toEqual([])
        compared += tally.same + tally.remarked
      }
      expect(compared).toBeGreaterThan(countCases(subject) / 4)
    })
  },
)
