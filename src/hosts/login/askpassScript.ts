/** Forwards the prompt of `ssh`, its argument, to the waiting runbook and prints the answer. Exits with 1 if there is no answer. */
export const ASKPASS_SCRIPT = `const socket = require('node:net').connect(process.env.RUNBOOK_ASKPASS)
let answer = ''
socket.on('error', () => process.exit(1))
socket.on('data', chunk => (answer += chunk))
socket.on('end', () => (answer === '' ? process.exit(1) : process.stdout.write(answer.slice(1) + '\\n')))
socket.end(JSON.stringify([process.env.SSH_ASKPASS_PROMPT || '', process.argv[2] || '']))
`

/** The single executable runs no script files. With this first argument it runs `ASKPASS_SCRIPT`. */
export const ASKPASS_FLAG = '--askpass'
