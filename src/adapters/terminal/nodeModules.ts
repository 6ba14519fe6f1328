// Load these Node modules on demand. A static import would add a few milliseconds to every command, even `runbook validate`.

export const loadChildProcess = () => process.getBuiltinModule('node:child_process')

export const loadReadline = () => process.getBuiltinModule('node:readline')
