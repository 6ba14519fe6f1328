import { escapeForDisplay } from '../plan/visible.ts'

/** An annotation for GitHub Actions, which reads it from the job's output. */
export interface WorkflowCommand {
  readonly level: 'error' | 'warning' | 'notice'
  /** Properties such as `file`, `line` and `title`. */
  readonly properties: { readonly [name: string]: string | number }
  readonly message: string
}

/** Formats one line. No text in the message or the properties can end the line or begin another command. */
export function formatWorkflowCommand({ level, properties, message }: WorkflowCommand): string {
  const pairs = Object.entries(properties).map(
    ([name, value]) => `${name}=${escapeData(String(value)).replaceAll(':', '%3A').replaceAll(',', '%2C')}`,
  )
  return `::${level} ${pairs.join(',')}::${escapeData(message)}\n`
}

function escapeData(text: string): string {
  return escapeForDisplay(text).replaceAll('%', '%25').replaceAll('\n', '%0A')
}
