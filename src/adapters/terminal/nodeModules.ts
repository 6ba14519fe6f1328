// Modules of Node that are loaded when they are needed. An import would cost every command, also `validate`, some milliseconds.

export const loadChildProcess = () => process.getBuiltinModule('node:child_process')

export const loadReadline = () => process.getBuiltinModule('node:readline')
