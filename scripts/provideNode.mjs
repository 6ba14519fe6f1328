// Usage: node scripts/provideNode.mjs FOLDER
// If this Node.js is too old for runbook, puts the pinned one into FOLDER. Runs before `npm ci`, so it cannot use any package.
import { cpSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fetchNode, targets } from './nodeRuntime.mjs'

const { engines } = JSON.parse(readFileSync(join(import.meta.dirname, '../package.json'), 'utf8'))
const oldest = engines.node.replace('>=', '')
const target = `${process.platform}-${process.arch}`

if (process.versions.node.localeCompare(oldest, 'en', { numeric: true }) < 0) {
  if (!(target in targets))
    throw new Error(
      `runbook needs Node.js ${oldest} or newer. Install it in an earlier step, for example with actions/setup-node.`,
    )
  cpSync(join(fetchNode(target), 'bin/node'), join(process.argv[2], 'node'))
}
