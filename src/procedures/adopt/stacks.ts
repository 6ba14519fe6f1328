// Finds the Compose file of each running stack.
// A swarm does not store these files, so they are searched for beside the new playbook.
import type { Playbook } from '../../playbook/generated/schema.gen.ts'
import type { SwarmService } from '../../products/stacks/allServices.ts'
import type { Texts } from '../../products/stacks/compose/spec.ts'
import type { AddPlaybookComment } from './remarks.ts'

export interface ComposeFile {
  /** Relative to the playbook. */
  readonly path: string
  /** Each service's image as the Compose file writes it, with variables unexpanded, such as `web:${TAG}`. */
  readonly images: Texts
}

const VARIABLE = /\$(?:(\w+)|\{(\w+)[^}]*\})/g

/** Drafts each stack that matches exactly one Compose file. A stack comes after the stacks whose networks it uses. */
export function draftStacks(
  allServices: readonly SwarmService[],
  files: readonly ComposeFile[],
  todo: AddPlaybookComment,
): NonNullable<Playbook['stacks']> {
  const servicesByStack = Map.groupBy(
    allServices.filter(({ stack }) => stack !== ''),
    ({ stack }) => stack,
  )
  const visited = new Set<string>()
  const stacks: NonNullable<Playbook['stacks']> = {}
  const addStack = (stack: string): void => {
    const services = servicesByStack.get(stack)
    if (!services || visited.has(stack)) return
    visited.add(stack)
    for (const network of services.flatMap(({ networks }) => networks)) addStack(network.stack)
    const images = Object.fromEntries(
      services.map(({ name, image }) => [name.replace(`${stack}_`, ''), image]),
    )
    const candidates = listFittingFiles(stack, images, files)
    const [file] = candidates
    if (file && candidates.length === 1) {
      const variables = inferVariablesFromRunningImages(file, images) ?? {}
      stacks[stack] = { files: [file.path], ...(Object.keys(variables).length > 0 && { variables }) }
      return
    }
    const reason = file
      ? `${candidates.map(({ path }) => path).join(' and ')} match equally well`
      : 'no Compose file here has exactly these services'
    todo(
      ['stacks'],
      `stack ${stack} runs (${Object.keys(images).join(', ')}), and is left alone: ${reason}. To take it over, add its Compose file: stacks: { ${stack}: { files: [compose.yml] } }. The plan then shows which tasks would restart.`,
    )
  }
  for (const stack of servicesByStack.keys()) addStack(stack)
  return stacks
}

/** Lists the Compose files that match the stack's services and images. Prefers files whose path contains the stack's name. */
function listFittingFiles(
  stack: string,
  images: Texts,
  files: readonly ComposeFile[],
): readonly ComposeFile[] {
  const joinNames = (services: Texts): string => Object.keys(services).sort().join()
  const fitting = files.filter(
    file => joinNames(file.images) === joinNames(images) && inferVariablesFromRunningImages(file, images),
  )
  const named = fitting.filter(({ path }) => path.includes(stack))
  return named.length > 0 ? named : fitting
}

/** Infers the values of the file's variables from the running images. Returns undefined if no values produce those images. */
function inferVariablesFromRunningImages(file: ComposeFile, runningImages: Texts): Texts | undefined {
  const variables = new Map<string, string>()
  for (const [service, imageTemplate] of Object.entries(file.images)) {
    const runningImage = toFamiliarName(runningImages[service] ?? '')
    const values = buildRegExpThatCapturesVariables(imageTemplate).exec(runningImage)?.slice(1)
    if (!values) return undefined
    const names = [...imageTemplate.matchAll(VARIABLE)].map(([, bare, braced]) => bare ?? braced ?? '')
    for (const [i, name] of names.entries()) variables.set(name, values[i] ?? '')
  }
  return Object.fromEntries(variables)
}

function buildRegExpThatCapturesVariables(imageTemplate: string): RegExp {
  const textsAroundVariables = toFamiliarName(imageTemplate).replace(VARIABLE, '\0').split('\0')
  const escapedTexts = textsAroundVariables.map(text => RegExp.escape(text))
  const captureValue = '([^@]*)'
  const optionalLatestAndDigest = '(?::latest)?(?:@.*)?'
  return new RegExp(`^${escapedTexts.join(captureValue)}${optionalLatestAndDigest}$`)
}

const toFamiliarName = (image: string): string => image.replace(/^(docker\.io\/)?(library\/)?/, '')
