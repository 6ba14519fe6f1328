import { expect, it } from 'vitest'
import { exit } from '../../../src/os/exit.ts'
import { installForTest } from './operated.ts'
import { wrapSessions } from './wrapSessions.ts'

const UNTRUSTED = 'curl: (60) SSL certificate problem: self-signed certificate'

it.each([
  [
    'registry-ha',
    /runbook-registry-client https:..198/,
    exit(0, `pull=000 ${UNTRUSTED}\n`),
    'no login was sent',
  ],
  ['dtr-ha', /runbook-acceptance-front/, exit(60, '', UNTRUSTED), 'the certificate is not trusted'],
])(
  '%s: a certificate that is not trusted is reported, and starts no repair',
  async (name, test, answer, cause) => {
    let isSpoiled = false
    const spoil = wrapSessions(session => ({
      probe: async (lines, options) =>
        (await session.probe(lines, options)).map((real, i) =>
          isSpoiled && test.test(lines[i]?.argv.join(' ') ?? '') ? answer : real,
        ),
    }))
    const site = await installForTest(name, '', spoil)
    isSpoiled = true
    const status = await site.type(`runbook status ${name}.yml`)
    expect([status.code, status.text]).toEqual([18, expect.stringContaining(cause)])
    expect(status.text).not.toMatch(/DOWN|runbook (repair|recover|restore)/)
    const repair = await site.type(`runbook repair ${name}.yml --yes`)
    expect([repair.code, repair.text]).toEqual([18, expect.not.stringContaining('Stage 1')])
  },
)
