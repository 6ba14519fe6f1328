// Made from schemas/drill.schema.json by `npm run generate`. Do not edit.

/**
 * A drill for `runbook drill`: the faults to inject, how they are detected, the recovery, and the acceptable downtime and data loss.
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
   * Human-readable title of the drill.
   */
  title?: string
  /**
   * The person or team responsible for running the drill.
   */
  owner?: string
  /**
   * How often the drill is due. `runbook drill check` fails when it is overdue.
   */
  cadence?: string
  /**
   * Compliance controls for which the report serves as supporting evidence.
   */
  controls?: string[]
  /**
   * The business impact, risk or threat analysis that the scenario comes from.
   */
  analysis?: string
  /**
   * Suppliers whose services the scenario concerns.
   */
  suppliers?: string[]
  /**
   * Gaps found in earlier drills, each with an owner and a due date.
   */
  shortcomings?: {
    /**
     * Description of the gap.
     */
    what: string
    /**
     * The person or team that closes the gap.
     */
    owner: string
    /**
     * The date by which the gap must be closed.
     */
    due: string
  }[]
  /**
   * The playbook of the cluster, relative to this file.
   */
  cluster: string
  /**
   * The mode in which the drill runs, unless `--mode` overrides it.
   *
   * @default "rehearse"
   */
  mode?: 'tabletop' | 'readiness' | 'rehearse' | 'isolated' | 'live'
  /**
   * Recovery objectives: the acceptable downtime and data loss.
   */
  objectives?: {
    /**
     * Recovery time objectives: the longest time from the fault until a service works again for clients.
     */
    rto?: {
      /**
       * Time until images can be pulled again.
       */
      pull?: string
      /**
       * Time until images can be pushed again.
       */
      push?: string
      /**
       * Time until repositories can be created again.
       */
      metadata?: string
      /**
       * Time until `canaries.url` responds again.
       */
      url?: string
      /**
       * Time until `client.read` of `canaries.service` passes again.
       */
      read?: string
      /**
       * Time until `client.write` of `canaries.service` passes again.
       */
      write?: string
      /**
       * Time until every group, such as the managers or the DTR replicas, has all its members again.
       */
      redundancy?: string
      /**
       * With `spare`: the time to verify and restore the backup.
       */
      restore?: string
    }
    /**
     * Recovery point objectives: how much recent data may be lost, as a time before the fault.
     */
    rpo?: {
      /**
       * Acceptable loss of pushed images.
       */
      images?: string
      /**
       * Acceptable loss of repositories.
       */
      metadata?: string
      /**
       * Acceptable loss of the test writes to `canaries.service`. Without test writes, it applies to data that is restored from the drill's own backup.
       */
      data?: string
      /**
       * With `spare`: the maximum age of the backup.
       */
      backup?: string
    }
    /**
     * Longest time until the fault is detected.
     */
    detect?: string
  }
  /**
   * The people in the drill, by role.
   */
  roles?: {
    /**
     * The person who makes the decisions.
     */
    lead?: string
    /**
     * The person who types the commands.
     */
    operator?: string
    /**
     * The person who watches and takes notes.
     */
    observer?: string
    /**
     * People who must not help, so that the team practises working without them.
     */
    excluded?: string[]
  }
  /**
   * Safety checks and limits that keep the drill from doing harm.
   */
  guards?: {
    /**
     * Conditions that must be true before the first fault.
     *
     * @default ["quorums-full","canaries-good"]
     */
    require?: ('quorums-full' | 'canaries-good' | 'on-call-acked' | 'business-hours')[]
    /**
     * Conditions that abort the drill, checked continuously. If one holds for the time in its `for`, the faults are undone and the drill ends.
     */
    abortWhen?: {
      /**
       * The name of a quorum, such as `swarm raft`, `UCP etcd`, `UCP auth store`, `DTR database` or `registry members`. Needs `below`.
       */
      quorum?: string
      /**
       * Abort if fewer than this many members of `quorum` are up.
       */
      below?: number
      /**
       * Abort if this test client fails.
       */
      canary?: 'pull' | 'push' | 'metadata' | 'url' | 'read' | 'write'
      /**
       * How long the condition must hold before the drill is aborted.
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
   * Test clients that run throughout the drill. They use the registry under its public name, and can also use an application.
   */
  canaries?: {
    /**
     * The host that runs the test clients, preferably one that the drill does not break. Default: a worker.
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
     * An application's URL that needs no login. A request succeeds if it gets a status below 400 within 5 s, after any redirects.
     */
    url?: string
    /**
     * How often to request `url`.
     *
     * @default "2s"
     */
    urlEvery?: string
    /**
     * One of the playbook's `services` to test. Its `client` commands run on a member, and each times out after 5 s.
     */
    service?: string
    /**
     * How often the client of `service` reads and writes.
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
     * The playbook of the spare hosts, relative to this file. It can also be an inventory for the playbook under `cluster`. It must set `copy.disposable`.
     */
    playbook: string
    /**
     * Your own checks of the restored copy.
     */
    checks?: {
      /**
       * Name of the check, for the report.
       */
      name: string
      /**
       * A shell command, which must exit with 0.
       */
      run: string
      /**
       * The spare host that runs the check. Default: the first manager or registry member.
       */
      host?: string
      /**
       * Time limit for the check.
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
   * Makes a backup, as `runbook backup create` does. A recovery that needs a backup uses this one.
   */
  backup?: {
    /**
     * Name of the phase, by which answers and steps refer to it. Default: the kind of phase.
     */
    id?: string
    /**
     * Human-readable title of the drill.
     */
    title?: string
    /**
     * Checkpoint that is reached when the phase ends.
     */
    checkpoint?: string
    /**
     * Time that your written recovery plan allows for the phase.
     */
    planned?: string
  }
  /**
   * Injects faults. The undo of each fault is first prepared on its host.
   */
  fault?: {
    /**
     * Name of the phase, by which answers and steps refer to it. Default: the kind of phase.
     */
    id?: string
    /**
     * Human-readable title of the drill.
     */
    title?: string
    /**
     * Checkpoint that is reached when the phase ends.
     */
    checkpoint?: string
    /**
     * Time that your written recovery plan allows for the phase.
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
   * Waits until the fault is detected.
   */
  detect?: {
    /**
     * Name of the phase, by which answers and steps refer to it. Default: the kind of phase.
     */
    id?: string
    /**
     * Human-readable title of the drill.
     */
    title?: string
    /**
     * Checkpoint that is reached when the phase ends.
     */
    checkpoint?: string
    /**
     * Time that your written recovery plan allows for the phase.
     */
    planned?: string
    /**
     * Who detects the fault. `monitor`: the drill's test clients and quorum checks. `human`: a person, who answers a prompt.
     *
     * @default "monitor"
     */
    by?: 'human' | 'monitor'
    /**
     * The question to the person.
     */
    prompt?: string
    /**
     * How long to wait for the fault to be detected.
     *
     * @default "30m"
     */
    timeout?: string
  }
  /**
   * Prompts a person for a decision.
   */
  declare?: {
    /**
     * Name of the phase, by which answers and steps refer to it. Default: the kind of phase.
     */
    id?: string
    /**
     * Human-readable title of the drill.
     */
    title?: string
    /**
     * Checkpoint that is reached when the phase ends.
     */
    checkpoint?: string
    /**
     * Time that your written recovery plan allows for the phase.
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
     * Whether the phases after this decision are irreversible.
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
     * Name of the phase, by which answers and steps refer to it. Default: the kind of phase.
     */
    id?: string
    /**
     * Human-readable title of the drill.
     */
    title?: string
    /**
     * Checkpoint that is reached when the phase ends.
     */
    checkpoint?: string
    /**
     * Time that your written recovery plan allows for the phase.
     */
    planned?: string
    /**
     * The recovery to run: 'repair' (all stages of `runbook repair`), a recipe of `runbook recover`, 'apply' (bring the cluster back to the playbook), or 'undo' (only undo the faults, on these hosts or on all).
     */
    recipe?: string
    on?: Hosts
    /**
     * Whether to undo the faults first, so that the broken components come back.
     *
     * @default false
     */
    undoFaults?: boolean
    /**
     * Your own procedure to run instead of `recipe`, relative to this file. It may use only the hosts of `cluster`.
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
   * Returns the cluster to its state before the drill.
   */
  failback?: {
    /**
     * Name of the phase, by which answers and steps refer to it. Default: the kind of phase.
     */
    id?: string
    /**
     * Human-readable title of the drill.
     */
    title?: string
    /**
     * Checkpoint that is reached when the phase ends.
     */
    checkpoint?: string
    /**
     * Time that your written recovery plan allows for the phase.
     */
    planned?: string
    /**
     * The recovery to run: 'repair' (all stages of `runbook repair`), a recipe of `runbook recover`, 'apply' (bring the cluster back to the playbook), or 'undo' (only undo the faults, on these hosts or on all).
     */
    recipe?: string
    on?: Hosts
    /**
     * Whether to undo the faults first, so that the broken components come back.
     *
     * @default false
     */
    undoFaults?: boolean
    /**
     * Your own procedure to run instead of `recipe`, relative to this file. It may use only the hosts of `cluster`.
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
     * Name of the phase, by which answers and steps refer to it. Default: the kind of phase.
     */
    id?: string
    /**
     * Human-readable title of the drill.
     */
    title?: string
    /**
     * Checkpoint that is reached when the phase ends.
     */
    checkpoint?: string
    /**
     * Time that your written recovery plan allows for the phase.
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
     * How many members of each group, such as the managers, must be up. `full`: as many as before the drill. `majority`: more than half.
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
     * Name of the phase, by which answers and steps refer to it. Default: the kind of phase.
     */
    id?: string
    /**
     * Human-readable title of the drill.
     */
    title?: string
    /**
     * Checkpoint that is reached when the phase ends.
     */
    checkpoint?: string
    /**
     * Time that your written recovery plan allows for the phase.
     */
    planned?: string
    /**
     * What the person should do.
     */
    prompt: string
    /**
     * The person who does the task.
     */
    assignee?: string
    /**
     * Fields of the answer, by name. Each value is a type, or a required number or boolean. If the answer differs from a required value, the phase fails.
     */
    expect?: {
      [k: string]: 'integer' | 'number' | 'string' | 'boolean' | number | boolean
    }
  }
}
/**
 * One fault that is injected and later undone.
 */
export interface Fault {
  /**
   * The type of fault. `runbook explain drill.stopContainers` and similar topics describe how each is injected and undone.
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
   * Time after which a timer on the host undoes the fault, even if runbook is no longer running.
   *
   * @default "2h"
   */
  undoAfter?: string
  /**
   * stop-containers: the prefix of the container names.
   *
   * @default "dtr-"
   */
  match?: string
  /**
   * stop-service: the systemd unit to stop.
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
   * command: a shell command that ends the fault. It is stored on the host first, so that a timer can run it if runbook is no longer running. It also runs if `run` fails, so it must be safe when there is nothing to undo.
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
   * Selects only the last N of the matching hosts, in playbook order.
   */
  last?: number
}
