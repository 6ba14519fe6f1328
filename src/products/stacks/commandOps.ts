// Runs a `beforeRelease` command, such as a database migration. `docker stack deploy` creates a copy of the service to run the
// command, so the command gets the same image, environment and secrets as the new release.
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
  /** A string is run by a shell. An array is passed as arguments to the image's entrypoint. */
  readonly command: string | readonly string[]
  /** The command as it is shown to the user. */
  readonly text: string
  /** The position of this command in the list of the release's `beforeRelease` commands. */
  readonly index: number
}

/** @param declared the stack, reduced to the one service in which the command runs */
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
  // The deploy script writes a timestamp into the folder that it gets.
  // Give it the Compose folder, so that this command does not overwrite the deployment time in the stack's folder.
  const allArgs = [...ownArgs, getComposeFolder(spec.name), ...args]
  // Allow twice the timeout, because the script may first have to wait for a command that an earlier run has started.
  const timeoutSeconds = 2 * spec.timeoutSeconds + 600
  return [...ops, { ...stackScriptOp(beforeReleaseScript, 'command', allArgs, { env }), timeoutSeconds }]
}

export const isCommandOp = (op: Op | undefined): boolean =>
  op !== undefined && 'exec' in op && op.exec.argv[3] === 'runbook-stack-command'

/**
 * Rewrites a Compose file so that it runs the command once, in a copy of `service`.
 * Only one of the stack's files gets the command, because older Docker CLIs concatenate commands when they merge files.
 */
function turnIntoOneOffJob(json: string, path: string, { service, command }: ReleaseCommand): string {
  const file = JSON.parse(json) as { readonly services: { readonly [name: string]: WrittenService | null } }
  const written = file.services[service.name]
  if (!written) return json
  const { ports, labels, healthcheck, logging, command: _, entrypoint, networks, deploy, ...others } = written
  const isShellLine = typeof command === 'string'
  const argv = isShellLine ? ['sh', '-c', withStopAtFirstError(command)] : command
  const words = argv.map(word => word.replaceAll('$', '$$$$'))
  const isMainFile = path === service.imageAt.file
  // Clients must not reach this copy of the service, so it gets no ports, no network aliases and no labels for a proxy.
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
