import { execFileSync, spawnSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, it, expect } from 'vitest'
import type { FileSpec } from '../../../../src/playbook/steps.ts'
import { loadStepTools } from '../../../../src/steps/language/interpreters.ts'
import { ownMachine } from '../ownMachine.ts'
import { step } from '../toy.ts'

const LABEL = 'system_u:object_r:httpd_config_t:s0'
const machine = ownMachine()
const path = join(machine.root, 'etc/labelled')
beforeAll(loadStepTools)
afterAll(() => machine.end())

it.for<Partial<FileSpec>>([{}, { validate: { argv: ['test', '-s', '${{ file }}'] } }])(
  'a file that is replaced keeps its SELinux label: %j',
  async (keys, { skip }) => {
    writeFileSync(path, 'old')
    skip(spawnSync('chcon', [LABEL, path]).status !== 0, 'this user or file system cannot set a label')
    await machine.apply([step({ kind: 'file', state: 'file', path, content: 'new', ...keys })])
    expect(readFileSync(path, 'utf8')).toBe('new')
    expect(execFileSync('stat', ['-c', '%C', path], { encoding: 'utf8' }).trim()).toBe(LABEL)
  },
)
