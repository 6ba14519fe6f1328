/**
 * Source of the askpass program, which `ssh` runs to get a password.
 * It sends the prompt to the runbook process and prints the reply, or exits with code 1 if there is no reply.
 */
export const ASKPASS_SCRIPT = `const socket = require('node:net').connect(process.env.RUNBOOK_ASKPASS)
let answer = ''
socket.on('error', () => process.exit(1))
socket.on('data', chunk => (answer += chunk))
socket.on('end', () => (answer === '' ? process.exit(1) : process.stdout.write(answer.slice(1) + '\\n')))
socket.end(JSON.stringify([process.env.SSH_ASKPASS_PROMPT || '', process.argv[2] || '']))
`

/**
 * Command-line flag that makes runbook act as the password helper (askpass) of `ssh`.
 * The standalone runbook binary needs this flag, because it cannot run the helper as a separate script.
 */
export const ASKPASS_FLAG = '--askpass'
