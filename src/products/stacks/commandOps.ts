// Runs a command before a release. Docker's client deploys a copy of the service, so the command gets all that the service will get.
import { isObject } from '../../plan/check.ts'
import type { Op } from '../../plan/step.ts'
import type { StackSpec } from '../../playbook/stacks.ts'
import { withStopAtFirstError } from '../../steps/language/stopAtFirstError.ts'
import type { StackService } from './compose/readStack.ts'
import type { WrittenService } from './compose/service.ts'
import { type DeclaredStack, getComposeFolder } from './declared.ts'
import { type Deployment, prepareDeployment, stackScriptOp } from './deployOps.ts'
import { beforeReleaseScript, COMMAND_SERVICE, CURRENT_RUN_ID } from './scripts.ts'

export interface ReleaseCommand {
  readonly service: Pick<StackService, 'name' | 'imageAt'>
  /** A shell line, or the arguments of the image's entrypoint. */
  readonly command: string | readonly string[]
  /** The command as people read it. */
  readonly text: string
  /** The command's position among those of its release. */
  readonly index: number
}

/** @param declared the stack with the command's service alone */
export function buildPreReleaseOps(
  playbook: string,
  spec: StackSpec,
  declared: DeclaredStack,
  deployment: Deployment,
  command: ReleaseCommand,
): readonly Op[] {
  const editFile = (json: string, path: string) => turnIntoOneOffJob(json, path, command)
  const { ops, args, env } = prepareDeployment(playbook, spec, declared, { ...deployment, editFile })
  const { index, service, text } = command
  const timeLimit = String(spec.timeoutSeconds)
  const ownArgs = [spec.name, CURRENT_RUN_ID, String(index), service.name, text, timeLimit] as const
  // The stack's own folder has the time of its last deployment, which a command must leave as it is.
  const allArgs = [...ownArgs, getComposeFolder(spec.name), ...args]
  // The script may first wait for the command of an earlier run.
  const timeoutSeconds = 2 * spec.timeoutSeconds + 600
  return [...ops, { ...stackScriptOp(beforeReleaseScript, 'command', allArgs, { env }), timeoutSeconds }]
}

export const isCommandOp = (op: Op | undefined): boolean =>
  op !== undefined && 'exec' in op && op.exec.argv[3] === 'runbook-stack-command'

/** Puts the copy in place of the service. Only one file gets the command, since Docker's older clients join those of two. */
function turnIntoOneOffJob(json: string, path: string, { service, command }: ReleaseCommand): string {
  const file = JSON.parse(json) as { readonly services: { readonly [name: string]: WrittenService | null } }
  const written = file.services[service.name]
  if (!written) return json
  const { ports, labels, healthcheck, logging, command: _, entrypoint, networks, deploy, ...others } = written
  const isShellLine = typeof command === 'string'
  const argv = isShellLine ? ['sh', '-c', withStopAtFirstError(command)] : command
  const words = argv.map(word => word.replaceAll('$', '$$$$'))
  const isMainFile = path === service.imageAt.file
  // No client may reach the copy: it has no port, no alias in a network, and no label that a proxy could read.
  const copy = {
    ...others,
    networks: isObject(networks) ? Object.keys(networks) : networks,
    entrypoint: isShellLine ? undefined : entrypoint,
    deploy: {
      placement: deploy?.placement,
      resources: { limits: deploy?.resources?.limits },
      restart_policy: { condition: 'none' },
    },
    ...(isMainFile && {
      [isShellLine ? 'entrypoint' : 'command']: words,
      healthcheck: { disable: true },
      logging: { driver: 'json-file' },
    }),
  }
  return `${JSON.stringify({ ...file, services: { [COMMAND_SERVICE]: copy } }, null, 2)}\n`
}
