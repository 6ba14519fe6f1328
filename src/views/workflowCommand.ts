import { escapeForDisplay } from '../plan/visible.ts'

/** An annotation for GitHub Actions, which reads it from the job's output. */
export interface WorkflowCommand {
  readonly level: 'error' | 'warning' | 'notice'
  readonly properties: { readonly [name: string]: string | number }
  readonly message: string
}

/** Formats a GitHub Actions workflow command. The text is escaped so that it cannot inject another command. */
export function formatWorkflowCommand({ level, properties, message }: WorkflowCommand): string {
  const pairs = Object.entries(properties).map(
    ([name, value]) => `${name}=${escapeData(String(value)).replaceAll(':', '%3A').replaceAll(',', '%2C')}`,
  )
  return `::${level} ${pairs.join(',')}::${escapeData(message)}\n`
}

function escapeData(text: string): string {
  return escapeForDisplay(text).replaceAll('%', '%25').replaceAll('\n', '%0A')
}
