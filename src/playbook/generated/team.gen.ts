// Made from schemas/team.schema.json by `npm run generate`. Do not edit.

/**
 * `team.yml`, in the workers' folder: the jobs that `runbook team start` runs on a schedule, and who is notified.
 */
export interface TeamFile {
  /**
   * Version of this format.
   */
  team: 1
  /**
   * Where to send notices about changes and schedules. Short form: a command as a list of arguments, which gets only the notices about schedules.
   *
   * @minItems 1
   */
  tell?:
    | string[]
    | {
        /**
         * Sends each notice by email.
         */
        mail?: {
          /**
           * The sender's address.
           */
          from: string
          /**
           * The recipients' addresses.
           *
           * @minItems 1
           */
          to: string[]
          /**
           * A secret reference to the mail server's URL, such as smtps://user:password@host. Without it, `sendmail` is run.
           */
          server?: string
        }
        /**
         * A secret reference to a URL that each notice is posted to as JSON.
         */
        webhook?: string
        /**
         * A command that gets each notice on standard input, as a list of arguments.
         *
         * @minItems 1
         */
        command?: string[]
      }
  /**
   * The URL at which people open `runbook team page`. Notices link to it.
   */
  link?: string
  /**
   * Metrics file to write for the textfile collector of Prometheus' node exporter, relative to this file.
   */
  metrics?: string
  /**
   * Scheduled jobs, by name. Each has exactly one action.
   */
  schedules?: {
    [k: string]: Schedule
  }
}
export interface Schedule {
  /**
   * The inventory for the playbook or the drill, as given with `-i`.
   */
  inventory?: string
  /**
   * When the job runs, in crontab syntax and UTC. An optional sixth field at the start gives the seconds.
   */
  at: string
  /**
   * A playbook whose cluster is checked with `status`. The team is notified when the verdict changes.
   */
  status?: string
  /**
   * A drill to run on spare hosts. Other drills are refused, because drills do not check approvals.
   */
  drill?: string
  /**
   * A playbook whose cluster is checked for drift. Nothing on the hosts is changed.
   */
  drift?: string
  /**
   * A drill to check for readiness. Its guards, test clients and quorums are checked, but no fault is injected.
   */
  readiness?: string
  /**
   * A drill, or a folder of drills, to check for being overdue according to `cadence`.
   */
  drills?: string
  /**
   * A playbook whose cluster is backed up.
   */
  backup?: string
}
