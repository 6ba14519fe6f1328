// Made from schemas/drill.schema.json by `npm run generate`. Do not edit.

/**
 * A drill for `runbook drill`: what is broken on purpose, who notices, what is done about it, and how much may be lost.
 */
export interface DrillFile {
  /**
   * Version of this format.
   */
  drill: 1
  /**
   * Name of the drill, for its reports and history.
   */
  name: string
  /**
   * Title for people.
   */
  title?: string
  /**
   * Who makes sure that the drill is done.
   */
  owner?: string
  /**
   * How often to do it. `runbook drill check` fails when it is overdue.
   */
  cadence?: string
  /**
   * Controls (of standards) for which the report supports evidence.
   */
  controls?: string[]
  /**
   * The analysis that the scenario comes from (of business impact, risk or threats).
   */
  analysis?: string
  /**
   * Suppliers whose services the scenario concerns.
   */
  suppliers?: string[]
  /**
   * Gaps found in earlier drills, who closes them, and by when.
   */
  shortcomings?: {
    /**
     * The gap.
     */
    what: string
    /**
     * The person or team that closes the gap.
     */
    owner: string
    /**
     * The date by which it is closed.
     */
    due: string
  }[]
  /**
   * The playbook of the cluster, relative to this file.
   */
  cluster: string
  /**
   * Mode, unless `--mode` says otherwise.
   *
   * @default "rehearse"
   */
  mode?: 'tabletop' | 'readiness' | 'rehearse' | 'isolated' | 'live'
  /**
   * Objectives: how long services may be away, and how much may be lost.
   */
  objectives?: {
    /**
     * Longest time from the fault until a service is back, as clients see it.
     */
    rto?: {
      /**
       * Until images can be pulled again.
       */
      pull?: string
      /**
       * Until images can be pushed again.
       */
      push?: string
      /**
       * Until repositories can be created again.
       */
      metadata?: string
      /**
       * Until `canaries.url` answers again.
       */
      url?: string
      /**
       * Until `client.read` of `canaries.service` passes again.
       */
      read?: string
      /**
       * Until its `client.write` passes again.
       */
      write?: string
      /**
       * Until every group has all its members again.
       */
      redundancy?: string
      /**
       * With `spare`: to verify the backup and restore it.
       */
      restore?: string
    }
    /**
     * How much recent work may be lost, as a time before the fault.
     */
    rpo?: {
      /**
       * For pushed images.
       */
      images?: string
      /**
       * For repositories.
       */
      metadata?: string
      /**
       * For what `canaries.service` is written, or else for data that is restored from the drill's own backup.
       */
      data?: string
      /**
       * With `spare`: the age of the backup.
       */
      backup?: string
    }
    /**
     * Longest time until somebody notices.
     */
    detect?: string
  }
  /**
   * Who does what.
   */
  roles?: {
    /**
     * Who decides.
     */
    lead?: string
    /**
     * Who types the commands.
     */
    operator?: string
    /**
     * Who watches and takes notes.
     */
    observer?: string
    /**
     * Who must not help: the drill practises doing without them.
     */
    excluded?: string[]
  }
  /**
   * What keeps the drill from doing harm.
   */
  guards?: {
    /**
     * What must be true before the first fault.
     *
     * @default ["quorums-full","canaries-good"]
     */
    require?: ('quorums-full' | 'canaries-good' | 'on-call-acked' | 'business-hours')[]
    /**
     * Checked continuously. If one of these conditions lasts as long as its 'for', the faults are undone and the drill ends.
     */
    abortWhen?: {
      /**
       * The name of a quorum, such as `swarm raft`, `UCP etcd`, `UCP auth store`, `DTR database` or `registry members`. Needs `below`.
       */
      quorum?: string
      /**
       * Fewer members of the group than this are up.
       */
      below?: number
      /**
       * This service fails.
       */
      canary?: 'pull' | 'push' | 'metadata' | 'url' | 'read' | 'write'
      /**
       * How long this must last.
       *
       * @default "60s"
       */
      for?: string
    }[]
    /**
     * Time limit. After it, the faults are undone and the drill ends.
     *
     * @default "8h"
     */
    maxDuration?: string
  }
  /**
   * Clients that use the registry under its public name, and an application, throughout the drill.
   */
  canaries?: {
    /**
     * The host they run on, preferably one that the drill does not break. Default: a worker.
     */
    from?: string
    /**
     * How many successful attempts in a row mean that a service is back.
     *
     * @default 3
     */
    goodRun?: number
    /**
     * How often to pull an image by digest.
     *
     * @default "2s"
     */
    pull?: string
    /**
     * How often to push an image, each with its own number.
     *
     * @default "10s"
     */
    push?: string
    /**
     * How often to create a repository.
     */
    metadata?: string
    /**
     * An application's URL, without a login. It works if it answers within 5 s, after redirects, with a status below 400.
     */
    url?: string
    /**
     * How often to request `url`.
     *
     * @default "2s"
     */
    urlEvery?: string
    /**
     * One of the playbook's `services`. Its `client` runs on a member, with 5 s for each command.
     */
    service?: string
    /**
     * How often that client reads and writes.
     *
     * @default "1s"
     */
    serviceEvery?: string
  }
  /**
   * The phases, in order. A drill needs these, or `spare`.
   *
   * @minItems 1
   */
  phases?: Phase[]
  /**
   * Restores the cluster's newest backup on spare hosts, in place of `phases`. The cluster's own hosts are not contacted.
   */
  spare?: {
    /**
     * The playbook of the spare hosts, or their inventory for the playbook of `cluster`, relative to this file. It needs `copy.disposable`.
     */
    playbook: string
    /**
     * Your own checks of the restored copy.
     */
    checks?: {
      /**
       * What it shows, for the report.
       */
      name: string
      /**
       * A shell command, which must exit with 0.
       */
      run: string
      /**
       * The spare host that runs it. Default: the first manager, or member of the registry.
       */
      host?: string
      /**
       * Its time limit.
       *
       * @default "5m"
       */
      timeout?: string
    }[]
  }
}
/**
 * One phase: one of backup, fault, detect, declare, recover, verify, manual, failback.
 */
export interface Phase {
  /**
   * Makes a backup, as `runbook backup create` does. A recovery that restores uses this one.
   */
  backup?: {
    /**
     * Name of the phase, for answers and steps. Default: its kind.
     */
    id?: string
    /**
     * Title for people.
     */
    title?: string
    /**
     * Checkpoint that is reached when the phase ends.
     */
    checkpoint?: string
    /**
     * Time that the written plan allows for it.
     */
    planned?: string
  }
  /**
   * Breaks something. The undo of each fault is first prepared on its host.
   */
  fault?: {
    /**
     * Name of the phase, for answers and steps. Default: its kind.
     */
    id?: string
    /**
     * Title for people.
     */
    title?: string
    /**
     * Checkpoint that is reached when the phase ends.
     */
    checkpoint?: string
    /**
     * Time that the written plan allows for it.
     */
    planned?: string
    /**
     * The faults, one after another.
     *
     * @minItems 1
     */
    faults: Fault[]
  }
  /**
   * Waits until somebody notices.
   */
  detect?: {
    /**
     * Name of the phase, for answers and steps. Default: its kind.
     */
    id?: string
    /**
     * Title for people.
     */
    title?: string
    /**
     * Checkpoint that is reached when the phase ends.
     */
    checkpoint?: string
    /**
     * Time that the written plan allows for it.
     */
    planned?: string
    /**
     * monitor: the drill's own clients and quorum checks notice; human: a person says so.
     *
     * @default "monitor"
     */
    by?: 'human' | 'monitor'
    /**
     * The question to the person.
     */
    prompt?: string
    /**
     * How long to wait for it.
     *
     * @default "30m"
     */
    timeout?: string
  }
  /**
   * Asks for a decision.
   */
  declare?: {
    /**
     * Name of the phase, for answers and steps. Default: its kind.
     */
    id?: string
    /**
     * Title for people.
     */
    title?: string
    /**
     * Checkpoint that is reached when the phase ends.
     */
    checkpoint?: string
    /**
     * Time that the written plan allows for it.
     */
    planned?: string
    /**
     * What has to be decided.
     */
    prompt?: string
    /**
     * Roles that decide.
     */
    approve?: string[]
    /**
     * Whether what follows cannot be undone.
     *
     * @default false
     */
    pointOfNoReturn?: boolean
  }
  /**
   * Repairs what was broken, with the same steps as in a real incident.
   */
  recover?: {
    /**
     * Name of the phase, for answers and steps. Default: its kind.
     */
    id?: string
    /**
     * Title for people.
     */
    title?: string
    /**
     * Checkpoint that is reached when the phase ends.
     */
    checkpoint?: string
    /**
     * Time that the written plan allows for it.
     */
    planned?: string
    /**
     * What to do: 'repair' (all stages of `runbook repair`), a recipe of `runbook recover`, 'apply' (bring the cluster back to the playbook), or 'undo' (only undo the faults, on these hosts or on all).
     */
    recipe?: string
    on?: Hosts
    /**
     * Undo the faults first, so that what was broken comes back.
     *
     * @default false
     */
    undoFaults?: boolean
    /**
     * In place of `recipe`: your own procedure, relative to this file. It may use only the hosts of `cluster`.
     */
    procedure?: string
    /**
     * Values for the procedure's variables, as `--set` gives them.
     */
    with?: {
      [k: string]:
        | string
        | number
        | boolean
        | unknown[]
        | {
            [k: string]: unknown
          }
    }
  }
  /**
   * Puts everything back where it was.
   */
  failback?: {
    /**
     * Name of the phase, for answers and steps. Default: its kind.
     */
    id?: string
    /**
     * Title for people.
     */
    title?: string
    /**
     * Checkpoint that is reached when the phase ends.
     */
    checkpoint?: string
    /**
     * Time that the written plan allows for it.
     */
    planned?: string
    /**
     * What to do: 'repair' (all stages of `runbook repair`), a recipe of `runbook recover`, 'apply' (bring the cluster back to the playbook), or 'undo' (only undo the faults, on these hosts or on all).
     */
    recipe?: string
    on?: Hosts
    /**
     * Undo the faults first, so that what was broken comes back.
     *
     * @default false
     */
    undoFaults?: boolean
    /**
     * In place of `recipe`: your own procedure, relative to this file. It may use only the hosts of `cluster`.
     */
    procedure?: string
    /**
     * Values for the procedure's variables, as `--set` gives them.
     */
    with?: {
      [k: string]:
        | string
        | number
        | boolean
        | unknown[]
        | {
            [k: string]: unknown
          }
    }
  }
  /**
   * Checks that clients can use the services again.
   */
  verify?: {
    /**
     * Name of the phase, for answers and steps. Default: its kind.
     */
    id?: string
    /**
     * Title for people.
     */
    title?: string
    /**
     * Checkpoint that is reached when the phase ends.
     */
    checkpoint?: string
    /**
     * Time that the written plan allows for it.
     */
    planned?: string
    /**
     * Time limit for services and groups to be healthy.
     *
     * @default "10m"
     */
    within?: string
    /**
     * How long they must then stay healthy.
     *
     * @default "0s"
     */
    soak?: string
    /**
     * full: every group has as many members up as before the drill; majority: more than half of its members are up.
     *
     * @default "full"
     */
    groups?: 'full' | 'majority'
  }
  /**
   * A person does something and records the result.
   */
  manual?: {
    /**
     * Name of the phase, for answers and steps. Default: its kind.
     */
    id?: string
    /**
     * Title for people.
     */
    title?: string
    /**
     * Checkpoint that is reached when the phase ends.
     */
    checkpoint?: string
    /**
     * Time that the written plan allows for it.
     */
    planned?: string
    /**
     * What the person should do.
     */
    prompt: string
    /**
     * Who does it.
     */
    assignee?: string
    /**
     * Fields of the answer, by name. Each has its type, or the number or boolean without which the phase fails.
     */
    expect?: {
      [k: string]: 'integer' | 'number' | 'string' | 'boolean' | number | boolean
    }
  }
}
/**
 * One thing that is broken on purpose, and later undone.
 */
export interface Fault {
  /**
   * What to break. `runbook explain drill.stopContainers` and so on say how, and how it is undone.
   */
  do:
    | 'stop-containers'
    | 'stop-engine'
    | 'stop-balancer'
    | 'stop-service'
    | 'partition'
    | 'fill-disk'
    | 'cut-storage'
    | 'slow-storage'
    | 'break-health-check'
    | 'expire-certificate'
    | 'skew-clock'
    | 'lose-data'
    | 'lose-images'
    | 'lose-service'
    | 'command'
  on: Hosts
  from?: Hosts
  /**
   * After this time, a timer on the host undoes the fault, even if runbook is gone.
   *
   * @default "2h"
   */
  undoAfter?: string
  /**
   * stop-containers: the beginning of the containers' names.
   *
   * @default "dtr-"
   */
  match?: string
  /**
   * stop-service: the unit of systemd to stop.
   *
   * @default "docker-registry"
   */
  unit?: string
  /**
   * fill-disk: a folder on the file system to fill.
   *
   * @default "/var"
   */
  path?: string
  /**
   * fill-disk: megabytes to leave free.
   *
   * @default 50
   */
  leaveMb?: number
  /**
   * slow-storage: delay of each packet in milliseconds.
   *
   * @default 500
   */
  byMs?: number
  /**
   * skew-clock: how far to set the clock forward.
   *
   * @default "10m"
   */
  by?: string
  /**
   * lose-service: one of the playbook's `services`.
   */
  service?: string
  /**
   * command: a shell command that breaks something. It runs in `/`, and stops at its first error.
   */
  run?: string
  /**
   * command: a shell command that ends the fault. The host stores it first, and its timer runs it if runbook is gone. It also runs if `run` fails, so it must be safe when there is nothing to undo.
   */
  undo?: string
}
/**
 * Hosts of the playbook, by name, role or site, or a combination of these.
 */
export interface Hosts {
  /**
   * One host of the playbook.
   */
  host?: string
  /**
   * Hosts of the playbook.
   *
   * @minItems 1
   */
  hosts?: string[]
  /**
   * Hosts with a role: manager, worker, dtr, registry, loadBalancer, or one of the playbook's own.
   */
  role?: string
  /**
   * Hosts at a site.
   */
  site?: string
  /**
   * Only this many of them, the last in the playbook's order.
   */
  last?: number
}
