import { chmodSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { findSecretFilePermissionProblem } from '../../../../src/adapters/secrets/fileMode.ts'
import { createTempFolder } from '../../../support/tempFolder.ts'

const folder = createTempFolder()
const path = join(folder, 'secret')
writeFileSync(path, 'x')

it('refuses what others may read, unless nobody could change that: a secret that Kubernetes mounts', () => {
  chmodSync(path, 0o644)
  const fails = (code: string) => () => {
    throw Object.assign(new Error(code), { code })
  }
  expect(findSecretFilePermissionProblem(path)).toMatch(/mode 0644\); restrict it with chmod 0600/)
  expect(findSecretFilePermissionProblem(path, fails('EPERM'))).toMatch(/mode 0644/)
  expect(findSecretFilePermissionProblem(path, fails('EROFS'))).toBeUndefined()
  expect(statSync(path).mode & 0o777).toBe(0o644)
  chmodSync(path, 0o600)
  expect(findSecretFilePermissionProblem(path)).toBeUndefined()
})
