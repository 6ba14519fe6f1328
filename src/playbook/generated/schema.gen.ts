// Made from schemas/playbook.schema.json by `npm run generate`. Do not edit.

import type { Json } from '../../plan/step.ts'

/**
 * The desired state of a cluster: its hosts, engine, UCP, registry, storage and load balancer.
 */
export type Playbook = (
  | {
      ucp?: never
    }
  | {
      docker: DockerSection
    }
) &
  (
    | {
        swarm?: never
      }
    | {
        docker: DockerSection
      }
  ) &
  (
    | {
        dtr?: never
      }
    | {
        docker: DockerSection
      }
  ) &
  (
    | {
        bundleStore?: never
      }
    | {
        /**
         * Offline bundle: a folder, relative to the playbook, with the UCP and DTR images and the engine packages. Create it with `runbook bundle` on a machine with internet access. Hosts then get everything from this machine and pull nothing. With `bundleStore`, the folder needs only `bundle.json`: `runbook bundle` uploads the files to that bucket, and `apply` downloads the missing ones.
         */
        bundle: string
      }
  ) & {
    /**
     * Version of this format.
     */
    runbook: 1
    /**
     * Base playbook, relative to this file. Maps are merged key by key, any other value replaces the base's, and `null` removes a key. `name`, the hosts, `absent` and addresses are never inherited. `runbook config FILE` prints the result.
     */
    extends?: string
    /**
     * Name of the cluster. Plans, runs and replica ids are derived from it, so do not change it once the cluster exists.
     */
    name: string
    ssh?: SshDefaults
    hosts: Hosts
    hostsFrom?: HostsFrom
    roles?: Roles
    docker?: DockerSection
    ucp?: UcpSection
    swarm?: SwarmSection
    dtr?: DtrSection
    registry?: RegistrySection
    storage?: StorageSection
    loadBalancer?: LoadBalancerSection
    stacks?: Stacks
    services?: CustomServices
    /**
     * Offline bundle: a folder, relative to the playbook, with the UCP and DTR images and the engine packages. Create it with `runbook bundle` on a machine with internet access. Hosts then get everything from this machine and pull nothing. With `bundleStore`, the folder needs only `bundle.json`: `runbook bundle` uploads the files to that bucket, and `apply` downloads the missing ones.
     */
    bundle?: string
    bundleStore?: Bucket
    backup?: BackupSection
    /**
     * Minimum free disk space in MB, below which `status` reports "at risk". It applies to the disks of engines, volumes, the registry's storage and the backups. Default: 2048, or a tenth of the disk if that is less.
     */
    minFreeDiskMb?: number
    /**
     * Where to send a notice when an `apply`, `repair`, backup, restore or drill ends. Dry runs, rehearsals and sandboxes send nothing.
     */
    notify?: {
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
         *
         * Items: One address.
         */
        to: string[]
        /**
         * A secret reference to the mail server's URL, such as smtps://user:password@host. Without it, `sendmail` is run.
         */
        server?: string
      }
      /**
       * A secret reference to a URL that each notice is posted to as JSON, in a form that Slack and Mattermost accept.
       */
      webhook?: string
      /**
       * A program and its arguments, run on the machine that runs runbook. It gets each notice on standard input. `RUNBOOK_NOTICE_COMMANDS` must list the program.
       *
       * @minItems 1
       *
       * Items: The program, or one argument.
       */
      command?: string[]
      /**
       * The outcomes for which a notice is sent. `waits` means that a run has stopped at a prompt.
       *
       * @minItems 1
       *
       * Items: One outcome.
       *
       * @default ["done","failed","waits"]
       */
      on?: ('done' | 'failed' | 'waits')[]
    }
    /**
     * Values that the operator supplies, by name. Steps read them as `vars.NAME`. In a terminal, runbook prompts for missing values. In a script, pass them with `--set`.
     */
    inputs?: {
      [k: string]: InputSpec
    }
    /**
     * Whether the steps are a task that runs on request, rather than a desired state. In a procedure, prompts appear in every run, commands need no `goal`, and no step is reported as drift. A service can be restarted or reloaded without `onChange`, and keeps its boot setting.
     *
     * @default false
     */
    procedure?: boolean
    /**
     * Files with variables (YAML or JSON), relative to the playbook. A later file overrides an earlier one, and `vars` overrides them all. The encrypted values of a SOPS file become secrets.
     */
    varsFiles?: (
      | string
      | string[]
      | {
          /**
           * A text file. Its content, without the final line break, is the variable's value.
           */
          [k: string]: string
        }
    )[]
    vars?: Values
    /**
     * Read-only commands whose results are available as `facts.NAME` in conditions, `${{ … }}` and templates. They run on each host during planning. If a result has changed before the plan is applied, the plan is refused.
     */
    facts?: {
      [k: string]: FactSpec
    }
    /**
     * Custom steps, for tasks that runbook has no built-in steps for. Each host runs steps with the same `before` and `after` in this order. docs/step-order.md explains when hosts wait for each other.
     */
    steps?: CustomStep[]
    absent?: Absent
    /**
     * Findings (errors and warnings) that you accept for this cluster, each with a reason.
     */
    accept?: Acceptance[]
    support?: SupportDates
    /**
     * Declares this environment a copy, which receives another environment's backup through `restore --from` or a drill on spare hosts. This key is never inherited. A playbook that has it inherits no `steps`.
     */
    copy?: {
      /**
       * Whether a drill may overwrite and wipe these hosts and their storage.
       *
       * @default false
       */
      disposable?: boolean
      /**
       * Names, addresses and ranges that the copy's containers may reach, besides its own hosts and storage. None may belong to the original environment.
       *
       * Items: A name, an address or a range.
       */
      mayReach?: string[]
      /**
       * Names and addresses of the original environment that the copy's hosts may reach, for images or a restic repository. Containers on Docker's networks still cannot.
       *
       * Items: A name or an address.
       */
      downloadsFrom?: string[]
    }
  }
/**
 * Makes the registry a pull-through cache (mirror) of another registry. Images are cached for a week, and nobody can push. Each member has its own cache, so `storage` is `local`.
 */
export type MirroredRegistry = (
  | {
      username?: never
    }
  | {
      /**
       * Password or access token at the upstream registry. A reference, never the secret itself: `env:NAME` (environment variable), `file:PATH` (relative to the playbook; a final line break is dropped), `age:PATH` (file encrypted with age to one of your identities), `cmd:COMMAND` (output of a password manager, run without a shell), `prompt:QUESTION` (asked at the terminal) or `${{ vars.NAME }}` (a secret variable).
       */
      password: string
    }
) &
  (
    | {
        password?: never
      }
    | {
        /**
         * User name at the upstream registry. Everything that this user may pull can be pulled from the mirror.
         */
        username: string
      }
  ) & {
    /**
     * URL of the upstream registry. Engines use mirrors only for Docker Hub.
     */
    url: string
    /**
     * User name at the upstream registry. Everything that this user may pull can be pulled from the mirror.
     */
    username?: string
    /**
     * Password or access token at the upstream registry. A reference, never the secret itself: `env:NAME` (environment variable), `file:PATH` (relative to the playbook; a final line break is dropped), `age:PATH` (file encrypted with age to one of your identities), `cmd:COMMAND` (output of a password manager, run without a shell), `prompt:QUESTION` (asked at the terminal) or `${{ vars.NAME }}` (a secret variable).
     */
    password?: string
    /**
     * An upstream image, `repository[:tag]`, for testing the mirror. Its manifest is fetched through each member after a restart. Default: `library/hello-world` for Docker Hub, else none.
     */
    testImage?: string
  }
/**
 * Where DTR or the open-source registry stores images. Several replicas need shared storage.
 */
export type StorageSection =
  | LocalStorage
  | (PathStorage & {
      /**
       * A directory on the hosts.
       */
      kind: 'path'
    })
  | (NfsStorage & {
      /**
       * An NFS server.
       */
      kind: 'nfs'
    })
  | (S3Storage & {
      /**
       * Amazon S3 or a compatible store.
       */
      kind: 's3'
    })
  | (AzureStorage & {
      /**
       * Azure Blob Storage.
       */
      kind: 'azure'
    })
  | (GcsStorage & {
      /**
       * Google Cloud Storage.
       */
      kind: 'gcs'
    })
  | (SwiftStorage & {
      /**
       * OpenStack Swift.
       */
      kind: 'swift'
    })
/**
 * The load balancer through which clients reach UCP and DTR.
 */
export type LoadBalancerSection =
  | (ManagedBalancer & {
      /**
       * The load balancer software. HAProxy checks each member's health; open-source NGINX only notices refused connections.
       */
      kind: 'haproxy' | 'nginx'
    })
  | (ExternalBalancer & {
      /**
       * Not managed by runbook: your commands add and remove members.
       */
      kind: 'external'
    })
/**
 * A virtual IP address shared by the load balancers (keepalived, VRRP). One load balancer holds it, and another takes over if that one or its host fails. The names that clients use must resolve to it.
 */
export type VirtualAddress =
  | {
      /**
       * An unused IPv4 or IPv6 address in the load balancers' network. With a prefix length, such as `/24`, the host that holds the address also gets a route to that network.
       */
      ip: string
      /**
       * Network interface on the load balancers that gets the address. Default: the interface whose network contains the address.
       */
      interface?: string
      /**
       * VRRP virtual router id, which must be unique in the network. Default: derived from the address.
       */
      routerId?: number
    }
  | string
/**
 * Backup retention: a number of complete backups, or numbers of daily, weekly and monthly backups. Days, weeks and months are in UTC, and count only if they have a good backup. `backup create` removes the other backups after making a new one. Default: keep all. Only backups of the same swarm are removed, so clusters can share a store. Delete the backups of a reset or lost cluster yourself.
 */
export type BackupKeep =
  | number
  | {
      /**
       * Number of daily backups to keep. The newest backup of each day is kept.
       */
      daily?: number
      /**
       * Number of weekly backups to keep. The newest backup of each week (Monday to Sunday) is kept.
       */
      weekly?: number
      /**
       * Number of monthly backups to keep. The newest backup of each month is kept.
       */
      monthly?: number
    }
/**
 * On a step with `steps`: takes each host out of a load balancer before changing it, and puts it back after the last step. A host that needs no change stays in, and a host that fails stays out. `true` uses the playbook's `loadBalancer`. For another load balancer, give either `haproxy`, or `out` and `back`. Default: false.
 */
export type Drain =
  | {
      /**
       * Hosts or roles that the load balancer runs on.
       *
       * @minItems 1
       *
       * Items: Name of a host or role.
       */
      on: string[]
      /**
       * The HAProxy backend that lists the hosts as servers, by name or address. Needs `socat` and a `stats socket` with `level admin`, which the Debian and Ubuntu packages configure.
       */
      haproxy?: string
      out?: CommandLineSpec
      back?: CommandLineSpec
    }
  | boolean
/**
 * Your own command. Give it `goal`, `creates` or `unless`. Without one of these, the command is not idempotent, and runs every time. Short form: just the value of `shell`.
 */
export type CommandAction =
  | {
      /**
       * The command as a list of arguments, run without a shell. May contain `${{ … }}`. An item that is a single expression giving a list is replaced by the items of that list.
       *
       * @minItems 1
       *
       * Items: One argument. May contain `${{ … }}`.
       */
      argv?: string[]
      /**
       * The command as text for `sh`. May contain `${{ … }}`.
       */
      shell?: string
      /**
       * Environment variables, also for `goal` and `unless`: a map, or one `${{ … }}` that gives a map. May contain secrets.
       */
      env?:
        | {
            /**
             * A value. May contain `${{ … }}`.
             */
            [k: string]: string
          }
        | string
      /**
       * Text for its standard input. May contain secrets and `${{ … }}`.
       */
      stdin?: string
      /**
       * User who runs the command, `goal`, `unless` and `undo`. This needs root or sudo. Default: root, or the login user. May contain `${{ … }}`.
       */
      user?: string
      /**
       * Exit codes that count as success. 0 always does.
       *
       * @minItems 1
       *
       * Items: An exit code.
       */
      exits?: number[]
      /**
       * A read-only command, optionally with its expected output, that succeeds once the step is done. It is checked before and after the step.
       */
      goal?: Look
      /**
       * Absolute path that exists once the command has done its work. May contain `${{ … }}`.
       */
      creates?: string
      /**
       * A read-only command. If it succeeds, the step is skipped. It must also succeed after the step has run.
       */
      unless?: CommandLineSpec
      /**
       * The command that `runbook rollback` runs to undo this step.
       */
      undo?: CommandLineSpec
      /**
       * Time limit. After it, the command is stopped and the step fails.
       *
       * @default 600
       */
      timeoutSeconds?: number
    }
  | string
/**
 * Creates or removes a file, folder or symbolic link.
 */
export type FileAction =
  | {
      /**
       * Absolute path on the host. May contain `${{ … }}`.
       */
      path: string
      /**
       * The desired state of the path. `link`: a symbolic link to `target`. `absent`: nothing; a folder is removed with everything in it.
       *
       * @default "file"
       */
      state?: 'file' | 'directory' | 'link' | 'absent'
      /**
       * Target of the link, absolute or relative to the link's folder. It need not exist. May contain `${{ … }}`.
       */
      target?: string
      /**
       * The file's text. May contain `${{ … }}` and secrets; with a secret, only root can read the file unless `mode` is set.
       */
      content?: string
      /**
       * File or folder to copy, relative to the playbook. Each file of a folder is a separate step. Executable files stay executable, and links stay links. The name of a file may contain `${{ … }}`, as in `keys/${{ host.name }}.crt`. Large or binary files are streamed to a temporary name beside the target, checked by sha256 and renamed.
       */
      source?: string
      /**
       * With a folder as `source`: also remove files under `path` that are not in `source`. The plan lists them.
       *
       * @default false
       */
      prune?: boolean
      /**
       * With an archive (tar or zip) as `source`: the file or folder to extract to `path`. `.` is the whole archive. May contain `${{ … }}`.
       */
      extract?: string
      /**
       * Permissions in octal, quoted. Default: an existing path keeps its mode, a new file gets 0644, and a new folder 0755. A new file with a secret gets 0600. An existing file with a secret is restricted to its owner if it was open to all users.
       */
      mode?: string
      /**
       * Owner. Default: not checked. May contain `${{ … }}`.
       */
      owner?: string
      /**
       * Group. Default: not checked. May contain `${{ … }}`.
       */
      group?: string
      validate?: ValidateCommand
    }
  | string
/**
 * Ensures that a file contains a line exactly once, and leaves the rest of the file alone. Several lines are kept together between two comments.
 */
export type LineAction =
  | {
      /**
       * Absolute path on the host. If it is a link, its target is edited. May contain `${{ … }}`.
       */
      path: string
      /**
       * The desired line or lines. Several lines are kept between the comments `# BEGIN` and `# END` with the id of the step. Not needed for `state: absent` with `match`. A single line may contain secrets. May contain `${{ … }}`.
       */
      line?: string
      /**
       * Pattern (RE2) of the lines to replace. The first match is replaced, and the others are removed. May contain `${{ … }}`.
       */
      match?: string
      /**
       * The `[section]` of the file to edit. It is added at the end if it is missing. May contain `${{ … }}`.
       */
      section?: string
      /**
       * Pattern (RE2): a new line comes after the last line that it matches. Default: at the end of the section or file. May contain `${{ … }}`.
       */
      insertAfter?: string
      /**
       * Whether the line should be there. `absent` also removes the lines that `match` finds.
       *
       * @default "present"
       */
      state?: 'present' | 'absent'
      /**
       * Whether to create the file if it is missing. Otherwise the step fails.
       *
       * @default false
       */
      create?: boolean
      /**
       * Which match the line replaces. `all`: the line appears once, and other matches are removed. `first`, `last`: other matches stay. `first` also selects the first match of `insertAfter` or `insertBefore`.
       *
       * @default "all"
       */
      occurrence?: 'last' | 'first' | 'all'
      /**
       * Pattern (RE2): new text comes before the last line that it matches. May contain `${{ … }}`.
       */
      insertBefore?: string
      /**
       * Position of new text in the section or file if no line matches `insertAfter` or `insertBefore`.
       *
       * @default "end"
       */
      insertAt?: 'start' | 'end'
      /**
       * Permissions in octal, quoted. Default: unchanged.
       */
      mode?: string
      /**
       * Owner. Default: unchanged. May contain `${{ … }}`.
       */
      owner?: string
      /**
       * Group. Default: unchanged. May contain `${{ … }}`.
       */
      group?: string
      validate?: ValidateCommand
    }
  | string
/**
 * Lines of a file that are kept between two marker lines. The rest of the file stays as it is.
 */
export type BlockAction =
  | {
      /**
       * Absolute path on the host. If it is a link, its target is edited. May contain `${{ … }}`.
       */
      path: string
      /**
       * The lines between the markers. Empty content removes the block. May contain `${{ … }}`.
       */
      content?: string
      /**
       * The line above and below the block; `{mark}` stands for `markerBegin` and `markerEnd`. Default: `# {mark}` and the id of the step. May contain `${{ … }}`.
       */
      marker?: string
      /**
       * Text of `{mark}` above the block. May contain `${{ … }}`.
       *
       * @default "BEGIN"
       */
      markerBegin?: string
      /**
       * Text of `{mark}` below the block. May contain `${{ … }}`.
       *
       * @default "END"
       */
      markerEnd?: string
      /**
       * The `[section]` of the file to edit. It is added at the end if it is missing. May contain `${{ … }}`.
       */
      section?: string
      /**
       * Pattern (RE2): a new block comes after the last line that it matches. May contain `${{ … }}`.
       */
      insertAfter?: string
      /**
       * Pattern (RE2): new text comes before the last line that it matches. May contain `${{ … }}`.
       */
      insertBefore?: string
      /**
       * Position of new text in the section or file if no line matches `insertAfter` or `insertBefore`.
       *
       * @default "end"
       */
      insertAt?: 'start' | 'end'
      /**
       * Whether the block should be there.
       *
       * @default "present"
       */
      state?: 'present' | 'absent'
      /**
       * Whether to create the file if it is missing. Otherwise the step fails.
       *
       * @default false
       */
      create?: boolean
      /**
       * Permissions in octal, quoted. Default: unchanged.
       */
      mode?: string
      /**
       * Owner. Default: unchanged. May contain `${{ … }}`.
       */
      owner?: string
      /**
       * Group. Default: unchanged. May contain `${{ … }}`.
       */
      group?: string
      validate?: ValidateCommand
    }
  | string
/**
 * Replaces every match of a pattern in an existing file. The host needs perl.
 */
export type ReplaceAction =
  | {
      /**
       * Absolute path on the host. If it is a link, its target is edited. May contain `${{ … }}`.
       */
      path: string
      /**
       * Pattern (RE2). `^` and `$` match at every line, and a match may span lines. May contain `${{ … }}`.
       */
      match: string
      /**
       * The new text. `\1` or `\g<1>` is a group of the pattern, `\n` a line break, `\t` a tab and `\\` a backslash. Default: nothing. May contain `${{ … }}`.
       */
      with?: string
      /**
       * Pattern (RE2): only the text after its first match is changed. May contain `${{ … }}`.
       */
      after?: string
      /**
       * Pattern (RE2): only the text before its last match is changed, or with `after`, before its next match. May contain `${{ … }}`.
       */
      before?: string
      /**
       * Permissions in octal, quoted. Default: unchanged.
       */
      mode?: string
      /**
       * Owner. Default: unchanged. May contain `${{ … }}`.
       */
      owner?: string
      /**
       * Group. Default: unchanged. May contain `${{ … }}`.
       */
      group?: string
      validate?: ValidateCommand
    }
  | string
/**
 * The mode, owner or group of an existing file or folder. Its content stays as it is.
 */
export type PermissionsAction =
  | {
      /**
       * Absolute path on the host. A link is followed. May contain `${{ … }}`.
       */
      path: string
      /**
       * Permissions in octal, quoted. Default: unchanged.
       */
      mode?: string
      /**
       * Owner. Default: unchanged. May contain `${{ … }}`.
       */
      owner?: string
      /**
       * Group. Default: unchanged. May contain `${{ … }}`.
       */
      group?: string
      /**
       * Also change everything below the path, except links.
       *
       * @default false
       */
      recursive?: boolean
      /**
       * With `recursive`: the mode of folders. Default: `mode`.
       */
      directoryMode?: string
      /**
       * Create an empty file if the path is missing. Otherwise the step fails.
       *
       * @default false
       */
      create?: boolean
    }
  | string
/**
 * Rules that allow incoming connections, in ufw, firewalld or nftables.
 */
export type FirewallAction =
  | {
      /**
       * Ports or ranges, with `/udp` or `/tcp` (the default).
       *
       * @minItems 1
       *
       * Items: One port or range. May contain `${{ … }}`.
       */
      ports: (number | string)[]
      /**
       * Address or network that may connect. Default: any. May contain `${{ … }}`.
       */
      from?: string
      /**
       * `absent` deletes the rule for these ports and this `from`.
       *
       * @default "open"
       */
      state?: 'open' | 'absent'
      /**
       * The firewall to change. Default: the one that is active, else ufw or firewalld if installed.
       */
      backend?: 'ufw' | 'firewalld' | 'nftables'
      /**
       * The zone to change in firewalld; other firewalls ignore it. Default: the zone of the default route's interface, but it must be named if the host's address is in another. May contain `${{ … }}`.
       */
      zone?: string
      /**
       * Also switch ufw or firewalld on, which blocks every port without a rule. `ports` must include the SSH port.
       *
       * @default false
       */
      enable?: boolean
    }
  | string
/**
 * Downloads a file from a URL on the host itself, and can extract a file or folder if it is an archive.
 */
export type DownloadAction =
  | {
      /**
       * The URL, `https://` or `http://`. May contain `${{ … }}`.
       */
      url: string
      /**
       * Absolute path on the host. May contain `${{ … }}`.
       */
      path: string
      /**
       * SHA-256 checksum of the download. Without it, the step only checks that the path exists. May contain `${{ … }}`.
       */
      sha256?: string
      /**
       * File or folder of the archive (tar or zip) to put at `path`; `.` is the whole archive. Needs `sha256`. May contain `${{ … }}`.
       */
      extract?: string
      /**
       * Permissions in octal, quoted. Default: an existing file keeps its mode, and a new one gets 0644, or its mode in the archive.
       */
      mode?: string
      /**
       * Owner. Default: not checked. May contain `${{ … }}`.
       */
      owner?: string
      /**
       * Group. Default: not checked. May contain `${{ … }}`.
       */
      group?: string
    }
  | string
/**
 * Copies a file of any size from another host, through the machine that runs runbook.
 */
export type CopyAction =
  | {
      /**
       * The host that has the file. May contain `${{ … }}`.
       */
      from: string
      /**
       * Absolute path of the file on that host. May contain `${{ … }}`, also a registered output.
       */
      source: string
      /**
       * Absolute path of the copy on the step's hosts. May contain `${{ … }}`.
       */
      path: string
      /**
       * Permissions in octal, quoted. Default: an existing file keeps its mode, and a new one gets 0600.
       */
      mode?: string
      /**
       * Owner. Default: the user that runs the steps. May contain `${{ … }}`.
       */
      owner?: string
      /**
       * Group. Default: that user's. May contain `${{ … }}`.
       */
      group?: string
    }
  | string
/**
 * Downloads a file of any size from a host to `.runbook/downloads/HOST/SOURCE` on the machine that runs runbook.
 */
export type FetchAction =
  | {
      /**
       * Absolute path of the file on the host. May contain `${{ … }}`, also a registered output.
       */
      source: string
    }
  | string
/**
 * System settings: host name, time zone, locale and kernel modules. Only the listed settings are changed, both now and at boot.
 */
export type SystemAction =
  | {
      /**
       * Host name. May contain `${{ … }}`.
       */
      hostname?: string
      /**
       * Time zone, as under /usr/share/zoneinfo. May contain `${{ … }}`.
       */
      timezone?: string
      /**
       * Default locale of the system (`LANG`). May contain `${{ … }}`.
       */
      locale?: string
      /**
       * Kernel modules to load.
       *
       * @minItems 1
       *
       * Items: Name of a module. May contain `${{ … }}`.
       */
      modules?: string[]
    }
  | string
/**
 * A command that cron runs at set times.
 */
export type CronAction =
  | {
      /**
       * Name of its file in /etc/cron.d: letters, digits, `-` and `_`. May contain `${{ … }}`.
       */
      name: string
      /**
       * Whether the cron job should exist.
       *
       * @default "present"
       */
      state?: 'present' | 'absent'
      /**
       * Minute, hour, day of the month, month and weekday, or `@daily` and the like. May contain `${{ … }}`.
       */
      schedule?: string
      /**
       * The command, a line for `sh`. A `%` is passed on as it is. May contain `${{ … }}`.
       */
      command?: string
      /**
       * User who runs the command. May contain `${{ … }}`.
       *
       * @default "root"
       */
      user?: string
    }
  | string
/**
 * A git repository, checked out at one commit, tag or branch.
 */
export type GitAction =
  | {
      /**
       * Address of the repository. The host itself needs access to it. May contain `${{ … }}`.
       */
      url: string
      /**
       * Absolute path of the checkout. May contain `${{ … }}`.
       */
      path: string
      /**
       * A tag, or a commit with all its 40 digits. For a branch, write `branch`. May contain `${{ … }}`.
       */
      version?: string
      /**
       * A branch to follow, in place of `version`; `HEAD` is the default branch. The plan reads its newest commit and checks out that one. May contain `${{ … }}`.
       */
      branch?: string
      /**
       * Owner of a new checkout. Git runs as the owner of the folder. May contain `${{ … }}`.
       */
      owner?: string
    }
  | string
/**
 * Packages from the hosts' own distribution (apt, dnf, yum or zypper): `names`, or `upgrade`. Short form: one name, or a list of names.
 */
export type PackageAction =
  | {
      /**
       * Packages, `name` or `name=version`. May contain `${{ … }}`. A single value can be written without a list.
       *
       * @minItems 1
       *
       * Items: One package. May contain `${{ … }}`.
       */
      names?: string[]
      /**
       * Whether the packages should be installed. `latest`: the newest version that the package sources have.
       *
       * @default "present"
       */
      state?: 'present' | 'latest' | 'absent'
      /**
       * With apt: also install the packages that these recommend, unless the host's apt configuration disables that.
       *
       * @default false
       */
      recommends?: boolean
      /**
       * Packages that are removed in the same step, because those under `names` take their place.
       *
       * @minItems 1
       *
       * Items: Name of a package. May contain `${{ … }}`.
       */
      replaces?: string[]
      /**
       * Upgrade all packages that have a newer version, or only those with a security fix. The plan lists each package with its old and new version. No package is removed, and the Docker Engine is left alone.
       */
      upgrade?: 'all' | 'security'
    }
  | string
/**
 * A systemd unit. Short form: just the value of `name`.
 */
export type ServiceAction =
  | {
      /**
       * Name of the unit. May contain `${{ … }}`.
       */
      name: string
      /**
       * The desired state of the unit. `restarted` and `reloaded` need `onChange`, except in a procedure: the unit is kept running, and is restarted or reloaded when one of those steps changes something. `completed` runs a `oneshot` unit and waits until it has finished.
       *
       * @default "running"
       */
      state?: 'running' | 'stopped' | 'restarted' | 'reloaded' | 'completed'
      /**
       * Whether the unit starts at boot. Default: true, unless it is `stopped`. By default, the setting is left alone in a procedure, for `completed`, and if the playbook stops the unit and later starts it again.
       */
      enabled?: boolean
      /**
       * With `completed`: how long the unit may run. Default: 600.
       */
      timeoutSeconds?: number
    }
  | string
/**
 * A user account on the hosts. Short form: just the value of `name`.
 */
export type UserAction =
  | {
      /**
       * Login name. May contain `${{ … }}`.
       */
      name: string
      /**
       * Whether the account should exist. `absent` keeps the home folder.
       *
       * @default "present"
       */
      state?: 'present' | 'absent'
      /**
       * User id. Default: chosen by the system.
       */
      uid?: number | string
      /**
       * Primary group, which must exist. Default: chosen by the system, usually one of the same name. May contain `${{ … }}`.
       */
      group?: string
      /**
       * Additional groups. If runbook added the user to a group that you later remove from this list, it takes the user out again. Other memberships are kept. May contain `${{ … }}`.
       *
       * Items: Name of a group, which must exist. May contain `${{ … }}`.
       */
      groups?: string[]
      /**
       * Login shell. May contain `${{ … }}`.
       */
      shell?: string
      /**
       * Home folder. May contain `${{ … }}`.
       */
      home?: string
      /**
       * Full name or purpose. May contain `${{ … }}`.
       */
      comment?: string
      /**
       * Public SSH keys that may log in as this user, each a line as in `authorized_keys`. If runbook added a key that you later remove from this list, it deletes the key. Other keys are kept. May contain `${{ … }}`.
       *
       * Items: One public key, with options in front of it if needed. May contain `${{ … }}`.
       */
      authorizedKeys?: string[]
      /**
       * Hash of the password, as `openssl passwd -6` prints it. A reference, never the hash itself: `env:NAME`, `file:PATH`, `age:PATH`, or a `${{ secret(…) }}`.
       */
      password?: string
      /**
       * Whether to create it as a system user, without a home folder.
       *
       * @default false
       */
      system?: boolean
    }
  | string
/**
 * A group on the hosts. To add members, use the `user` action. Short form: just the value of `name`.
 */
export type GroupAction =
  | {
      /**
       * Name of the group. May contain `${{ … }}`.
       */
      name: string
      /**
       * Whether the group should exist.
       *
       * @default "present"
       */
      state?: 'present' | 'absent'
      /**
       * Group id. Default: chosen by the system.
       */
      gid?: number | string
      /**
       * Whether to create it as a system group, with a low id.
       *
       * @default false
       */
      system?: boolean
    }
  | string
/**
 * A file system, mounted now and at boot.
 */
export type MountAction =
  | {
      /**
       * Folder to mount on. It is created if needed. May contain `${{ … }}`.
       */
      path: string
      /**
       * Whether the file system should be mounted. `absent` unmounts it and removes it from /etc/fstab.
       *
       * @default "mounted"
       */
      state?: 'mounted' | 'absent'
      /**
       * What to mount. May contain `${{ … }}`.
       */
      source?: string
      /**
       * Type of the file system. May contain `${{ … }}`.
       */
      type?: string
      /**
       * Mount options for /etc/fstab. A mounted file system is remounted with them. Options that a remount cannot change, such as the NFS version, apply after the next boot. May contain `${{ … }}`.
       *
       * @default "defaults"
       */
      options?: string
    }
  | string
/**
 * A kernel parameter, set now and at boot.
 */
export type SysctlAction =
  | {
      /**
       * Name of the parameter. May contain `${{ … }}`.
       */
      name: string
      /**
       * Its value. May contain `${{ … }}`.
       */
      value: number | string
    }
  | string
/**
 * Reboots the host if the system requires a reboot, and waits until it is up again. With `onChange`, it reboots if one of those steps has changed something.
 */
export type RebootAction =
  | {
      /**
       * How long it may take until the host is up again.
       *
       * @default 600
       */
      withinSeconds?: number
    }
  | string
/**
 * Sends an HTTP request in every run, and checks the response status. `register` saves the response body. Redirects are not followed.
 */
export type HttpAction =
  | {
      /**
       * The URL. May contain secrets and `${{ … }}`. With `from: controller`, the server's name and port must not come from a host's output.
       */
      url: string
      /**
       * The HTTP method.
       *
       * @default "GET"
       */
      method?: 'GET' | 'HEAD' | 'POST' | 'PUT' | 'PATCH' | 'DELETE'
      /**
       * Where the request is sent from: the host (with curl) or the controller, which is the machine that runs runbook. With the controller, no host sees the request's secrets.
       *
       * @default "host"
       */
      from?: 'host' | 'controller'
      /**
       * Headers: a map, or one `${{ … }}` that gives a map. May contain secrets.
       */
      headers?:
        | {
            /**
             * A value. May contain `${{ … }}`.
             */
            [k: string]: string
          }
        | string
      /**
       * A body that is sent as JSON. Its strings may contain secrets and `${{ … }}`. A string that is a single expression keeps the type of its result.
       */
      json?: NonNullable<Json>
      /**
       * A body that is sent as it is, by default as `text/plain`. May contain secrets and `${{ … }}`.
       */
      body?: string
      /**
       * The user for basic authentication. May contain `${{ … }}`.
       */
      user?: string
      /**
       * The password for basic authentication. May be a secret.
       */
      password?: string
      /**
       * The status that means success, or a list of them. Default: any from 200 to 299.
       *
       * @minItems 1
       */
      status?: number | number[]
      /**
       * Whether `retries` and `resume` may send the request again although it may have taken effect. Default: yes, except for POST and PATCH.
       */
      repeatable?: boolean
      /**
       * Whether to accept any certificate when a host sends the request. The controller always verifies certificates.
       *
       * @default false
       */
      insecure?: boolean
      /**
       * Time limit for the request and its response.
       *
       * @default 30
       */
      timeoutSeconds?: number
    }
  | string
/**
 * Waits for one thing: a port that accepts connections, a URL that answers, or a read-only command that succeeds.
 */
export type WaitForAction =
  | {
      /**
       * TCP port. Without `address`, the host itself must listen on it.
       */
      port?: number | string
      /**
       * Address of the port, as seen from the host. May contain `${{ … }}`.
       */
      address?: string
      http?: HttpLook
      command?: Look
      /**
       * Time limit. After it, the step fails.
       *
       * @default 300
       */
      withinSeconds?: number
    }
  | string
/**
 * Stops the run unless a condition holds. Short form: just the value of `that`.
 */
export type AssertAction =
  | {
      /**
       * A condition, written as under `when`.
       */
      that: string
      /**
       * The error message if the condition is false. Default: the condition. May contain `${{ … }}`.
       */
      message?: string
    }
  | string
/**
 * Prints a text during the run. Short form: just the value of `message`.
 */
export type ShowAction =
  | {
      /**
       * The text. May contain `${{ … }}`.
       */
      message: string
    }
  | string
/**
 * A task that a person carries out in every run. The run records who did it, and the evidence. Short form: just the value of `prompt`.
 */
export type ManualAction =
  | {
      /**
       * What the person has to do. May contain `${{ … }}`.
       */
      prompt: string
      /**
       * The evidence to ask for, by name. With `register`, later steps read it as `facts.NAME.link`, and the person as `facts.NAME.by`.
       */
      expect?: {
        /**
         * The type of the value.
         */
        [k: string]: 'string' | 'integer' | 'number' | 'boolean'
      }
    }
  | string
/**
 * Pauses the run until a person confirms, or for a number of `seconds`. It pauses only if a later step has something to change. Short form: just the value of `message`.
 */
export type PauseAction =
  | {
      /**
       * The question. Only `yes` continues. May contain `${{ … }}`.
       */
      message?: string
      /**
       * Instead of `message`: the time to wait, without asking anybody. May be a `${{ … }}`.
       */
      seconds?: number | string
      /**
       * Whether to ask in every run, even if nothing is to be changed.
       *
       * @default false
       */
      always?: boolean
      /**
       * Whether to ask only once. A `yes` is then stored on the first host, and is valid until the message changes. A procedure or a step with `always` still prompts in every run.
       */
      remember?: boolean
    }
  | string

/**
 * Docker Engine, in the same version on every host of the cluster. Optional if the playbook only has `steps`.
 */
export interface DockerSection {
  /**
   * Engine version as `docker version` prints it. '19.03' accepts any 19.03.x, and '29' any 29.x. Quote it, or YAML reads a number.
   */
  version: string
  install?: EngineInstall
  upgrade?: EngineUpgrade
}
/**
 * Where Docker Engine is installed from when it is missing.
 */
export interface EngineInstall {
  /**
   * Package manager of the hosts.
   */
  manager: 'apt' | 'dnf' | 'yum' | 'zypper'
  /**
   * Packages to install, in the package manager's syntax. An engine or client package without a version gets the newest version that matches `docker.version`.
   *
   * @minItems 1
   *
   * Items: One package with its version.
   */
  packages: string[]
  /**
   * Package source: a line for /etc/apt/sources.list.d/runbook-docker.list, in which `$codename` stands for the host's release, or the text of a .repo file for dnf, yum or zypper. Without it, the hosts' own sources must have the packages.
   */
  source?: string
  /**
   * Public key that signs the packages: a file, relative to the playbook. apt trusts it for every repository, unless `source` has `signed-by=/etc/apt/keyrings/runbook-docker.asc`, or `.gpg` for a binary key.
   */
  key?: string
}
/**
 * How engines are upgraded to `version`.
 */
export interface EngineUpgrade {
  /**
   * Intermediate engine versions, for upgrades in which no single engine supports every UCP version on the path. Each is installed only if it is needed.
   *
   * @minItems 1
   */
  through?: EngineStop[]
}
/**
 * An intermediate engine version, installed only during an upgrade.
 */
export interface EngineStop {
  /**
   * The engine version, which must be older than `docker.version`.
   */
  version: string
  /**
   * Packages with their versions, in the package manager's syntax.
   *
   * @minItems 1
   *
   * Items: One package with its version.
   */
  packages: string[]
}
/**
 * Defaults for all SSH connections, which a host can override. A setting that is in neither place comes from this machine's OpenSSH configuration (`ssh -G ADDRESS`), or else from runbook's default.
 */
export interface SshDefaults {
  /**
   * User to log in as. Default: from OpenSSH's configuration, else `root`.
   *
   * @default "root"
   */
  user?: string
  /**
   * Port of the SSH servers. Default: from OpenSSH's configuration, else 22.
   *
   * @default 22
   */
  port?: number
  /**
   * Private key to log in with: a path on this machine; `~/` is your home folder. If set, no other key is tried. Default: the SSH agent, and the keys that OpenSSH's configuration names.
   */
  identityFile?: string
  /**
   * Files with the host keys, in OpenSSH's known_hosts format, tried in order. Default: those that OpenSSH's configuration names (UserKnownHostsFile, GlobalKnownHostsFile), else `~/.ssh/known_hosts`.
   *
   * @minItems 1
   *
   * Items: A path on this machine; `~/` is your home folder.
   */
  knownHosts?: string[]
  /**
   * How unknown host keys are handled. `strict`: a host whose key is not in `knownHosts` is refused. `accept-new`: its key is accepted on first contact and written to the first file; a changed key is still refused. Default: from OpenSSH's configuration (StrictHostKeyChecking; `no` means `accept-new` here), else `strict`.
   */
  hostKeys?: 'strict' | 'accept-new'
  /**
   * Which SSH client to use. `ssh2`: runbook's own. `openssh`: the `ssh` of this machine, with one master connection per host, for features that only OpenSSH has: FIDO keys, user and host certificates, GSSAPI, PKCS#11.
   *
   * @default "ssh2"
   */
  transport?: 'ssh2' | 'openssh'
  /**
   * Passphrase of encrypted private keys. Default: asked at the terminal, once per key. A reference, never the secret itself: `env:NAME` (environment variable), `file:PATH` (relative to the playbook; a final line break is dropped), `age:PATH` (file encrypted with age to one of your identities), `cmd:COMMAND` (output of a password manager, run without a shell), `prompt:QUESTION` (asked at the terminal) or `${{ vars.NAME }}` (a secret variable).
   */
  passphrase?: string
  /**
   * Time limit for opening a connection. Unless this is set, `status` counts a host as unreachable if it accepts no TCP connection within 2.5 s. That shorter limit does not apply behind a jump host, or with `transport: openssh`.
   *
   * @default 15
   */
  connectTimeoutSeconds?: number
  /**
   * How commands get root privileges. `none`: the user already has enough privileges (root, or a member of the docker group if that is sufficient). `nopasswd`: sudo without a password. `password`: sudo with `sudoPassword`.
   *
   * @default "none"
   */
  sudo?: 'none' | 'nopasswd' | 'password'
  /**
   * Password for sudo, if it is the same on all hosts. Default: `password`. A reference, never the secret itself: `env:NAME` (environment variable), `file:PATH` (relative to the playbook; a final line break is dropped), `age:PATH` (file encrypted with age to one of your identities), `cmd:COMMAND` (output of a password manager, run without a shell), `prompt:QUESTION` (asked at the terminal) or `${{ vars.NAME }}` (a secret variable).
   */
  sudoPassword?: string
  /**
   * SSH password, if there is no key and it is the same on all hosts. A reference, never the secret itself: `env:NAME` (environment variable), `file:PATH` (relative to the playbook; a final line break is dropped), `age:PATH` (file encrypted with age to one of your identities), `cmd:COMMAND` (output of a password manager, run without a shell), `prompt:QUESTION` (asked at the terminal) or `${{ vars.NAME }}` (a secret variable).
   */
  password?: string
}
/**
 * All machines by name. The name is the machine's host name, as `docker node ls` shows it. Required, unless `hostsFrom` or an inventory lists the hosts. An entry without `address` adds its keys to a host of `hostsFrom`.
 */
export interface Hosts {
  [k: string]: HostSpec
}
/**
 * A machine that runbook reaches over SSH. Short form: just the value of `address`.
 */
export interface HostSpec {
  /**
   * IP address or DNS name to connect to and to advertise to the cluster. Prefer an IP address: UCP and DTR need fixed ones.
   */
  address: string
  /**
   * SSH user. Default: `ssh.user`.
   */
  user?: string
  /**
   * SSH port. Default: `ssh.port`.
   */
  port?: number
  /**
   * Another host of this playbook to connect through, by name.
   */
  jump?: string
  /**
   * Your own roles (groups) for this host. Its role in the cluster is set under `ucp`, `dtr` and `loadBalancer`. A single value can be written without a list.
   *
   * Items: Name of a role.
   */
  roles?: string[]
  /**
   * The host's failure domain, such as a data centre, zone or room. You are warned if one site holds a majority.
   */
  site?: string
  /**
   * Private key to log in with: a path on this machine; `~/` is your home folder. Default: `ssh.identityFile`.
   */
  identityFile?: string
  /**
   * How commands get root privileges on this host. Default: `ssh.sudo`. `none`: the user already has enough privileges (root, or a member of the docker group if that is sufficient). `nopasswd`: sudo without a password. `password`: sudo with `sudoPassword`.
   */
  sudo?: 'none' | 'nopasswd' | 'password'
  /**
   * Password for sudo on this host. Default: this host's `password`, then `ssh.sudoPassword`. A reference, never the secret itself: `env:NAME` (environment variable), `file:PATH` (relative to the playbook; a final line break is dropped), `age:PATH` (file encrypted with age to one of your identities), `cmd:COMMAND` (output of a password manager, run without a shell), `prompt:QUESTION` (asked at the terminal) or `${{ vars.NAME }}` (a secret variable).
   */
  sudoPassword?: string
  /**
   * SSH password for this host, if there is no key. Default: `ssh.password`. A reference, never the secret itself: `env:NAME` (environment variable), `file:PATH` (relative to the playbook; a final line break is dropped), `age:PATH` (file encrypted with age to one of your identities), `cmd:COMMAND` (output of a password manager, run without a shell), `prompt:QUESTION` (asked at the terminal) or `${{ vars.NAME }}` (a secret variable).
   */
  password?: string
  vars?: Values
  /**
   * Files with variables (YAML or JSON), relative to the playbook. A later file overrides an earlier one. The encrypted values of a SOPS file become secrets.
   */
  varsFiles?: (
    | string
    | string[]
    | {
        /**
         * A text file. Its content, without the final line break, is the variable's value.
         */
        [k: string]: string
      }
  )[]
}
/**
 * Your own variables, for conditions, `${{ vars.NAME }}` and templates. Precedence, highest first: `--set`, then the host, its roles, the playbook, `varsFiles`. Never write a secret here: list a SOPS file under `varsFiles`, or write `${{ secret("env:NAME") }}`.
 */
export interface Values {
  /**
   * A string, number, boolean, list or map. May refer to other variables, as in `${{ vars.base }}/data`. If it is empty, the value must be set elsewhere, for example with `--set`.
   */
  [k: string]: Json
}
/**
 * Hosts from a file that Terraform, OpenTofu or Ansible has written. Each output or group becomes a role of its hosts. You can write its name instead of the hosts in `managers`, `workers`, `dtr.replicas`, `registry.hosts` and `loadBalancer.hosts`.
 */
export interface HostsFrom {
  /**
   * File with the output of `tofu output -json`, `terraform output -json` or `ansible-inventory --list`, relative to the playbook.
   */
  file: string
  /**
   * Outputs of Terraform or OpenTofu. Each is one address, a list of hosts, or a map of hosts by their names. A host is an address, or an object with `address`, `user`, `port`, `identityFile`, `jump` and `site`.
   *
   * @minItems 1
   *
   * Items: Name of an output: a letter, then letters, digits, `_` and `-`.
   */
  outputs?: string[]
  /**
   * Name of the key that holds the address, for outputs whose host objects do not use runbook's key names. No other key is then read.
   */
  address?: string
  /**
   * Groups of an Ansible inventory, in place of `outputs`.
   *
   * @minItems 1
   *
   * Items: Name of a group: a letter, then letters, digits, `_` and `-`.
   */
  groups?: string[]
}
/**
 * Variables for all hosts of a role, by role name.
 */
export interface Roles {
  [k: string]: RoleSpec
}
/**
 * The settings that all hosts of a role share.
 */
export interface RoleSpec {
  vars?: Values
  /**
   * Files with variables (YAML or JSON), relative to the playbook. A later file overrides an earlier one. The encrypted values of a SOPS file become secrets.
   */
  varsFiles?: (
    | string
    | string[]
    | {
        /**
         * A text file. Its content, without the final line break, is the variable's value.
         */
        [k: string]: string
      }
  )[]
}
/**
 * Universal Control Plane, later Mirantis Kubernetes Engine 3.x.
 */
export interface UcpSection {
  /**
   * Full product version (X.Y.Z), which is the tag of its image.
   */
  version: string
  /**
   * Image name before `/ucp:VERSION`. Default by version: `mirantis` from 3.1.15, 3.2.8, 3.3.2 and 3.4 on, `docker` before. A UCP that is installed already keeps its images until the next upgrade.
   */
  repository?: string
  /**
   * Hosts that become managers: 1, 3, 5 or 7. The first one is where UCP is installed.
   *
   * @minItems 1
   *
   * Items: Name of a host under `hosts`.
   */
  managers: string[]
  /**
   * Hosts that join as workers for applications. Hosts of DTR replicas join automatically and need not be listed.
   *
   * @minItems 0
   *
   * Items: Name of a host under `hosts`.
   */
  workers?: string[]
  /**
   * Swarm nodes that are not in this playbook and must be left alone, such as Windows workers. Use the names that `docker node ls` prints. `--prune` does not remove them.
   *
   * Items: Name of a node.
   */
  keepNodes?: string[]
  /**
   * Name of the administrator created at installation.
   *
   * @default "admin"
   */
  adminUsername?: string
  /**
   * Password of the administrator, at least 8 characters. A reference, never the secret itself: `env:NAME` (environment variable), `file:PATH` (relative to the playbook; a final line break is dropped), `age:PATH` (file encrypted with age to one of your identities), `cmd:COMMAND` (output of a password manager, run without a shell), `prompt:QUESTION` (asked at the terminal) or `${{ vars.NAME }}` (a secret variable).
   */
  adminPassword: string
  /**
   * Key that unlocks the swarm (`docker swarm unlock-key`), used if no manager can provide it. That happens when all managers are locked, as after a power cut, or have lost their quorum. Default: asked at the terminal. A reference, never the secret itself: `env:NAME` (environment variable), `file:PATH` (relative to the playbook; a final line break is dropped), `age:PATH` (file encrypted with age to one of your identities), `cmd:COMMAND` (output of a password manager, run without a shell), `prompt:QUESTION` (asked at the terminal) or `${{ vars.NAME }}` (a secret variable).
   */
  unlockKey?: string
  /**
   * Additional names and addresses for the server certificate. The load balancer's name and every manager's name and address are always included.
   *
   * Items: A DNS name or IP address.
   */
  sans?: string[]
  /**
   * Port of the web interface and API on every manager.
   *
   * @default 443
   */
  controllerPort?: number
  upgrade?: UcpUpgrade
  /**
   * Settings for UCP's configuration file, by section and then by key. All other settings stay as they are.
   */
  config?: {
    /**
     * One section, named as in the brackets of the configuration file.
     */
    [k: string]: {
      /**
       * The value. A list replaces the whole list.
       */
      [k: string]: boolean | number | string | (number | string)[]
    }
  }
  /**
   * Address range of Kubernetes pods. Must not overlap the hosts, the swarm's pool (10.0.0.0/8) or the services (10.96.0.0/16). It is set only at installation: a range that differs from that of a running UCP is refused (RB0829).
   *
   * @default "192.168.0.0/16"
   */
  podCidr?: string
  /**
   * Licence file, relative to the playbook. It replaces UCP's licence if it expires later. A DTR that is installed already keeps its old licence (RB0898).
   */
  license?: string
  certificates?: Certificates
  /**
   * Additional flags for the installer, one per item, as in its manual. Flags that runbook sets itself are refused. They have no effect on a product that is installed already.
   *
   * Items: One flag, with its value after '='.
   */
  extraFlags?: string[]
}
/**
 * How UCP is upgraded when `version` is newer than the running one.
 */
export interface UcpUpgrade {
  /**
   * How many workers to upgrade at once. The managers are upgraded first (`--manual-worker-upgrade`). The workers follow in batches of this size, in playbook order, with DTR hosts last. Each batch waits until the previous one is healthy. By default, and always before UCP 3.2, UCP's installer upgrades all workers itself.
   */
  workersAtOnce?: number
  /**
   * Whether to pass `--force-recent-backup`, which tells UCP that you have your own backup. Without it, UCP 3.3 and later refuses to upgrade unless it has recently made a backup itself.
   *
   * @default false
   */
  forceRecentBackup?: boolean
}
/**
 * Your own TLS certificate, instead of the generated one.
 */
export interface Certificates {
  /**
   * Certificate of the authority that signed yours: a PEM file, relative to the playbook.
   */
  ca: string
  /**
   * The server's certificate, followed by intermediates: a PEM file, relative to the playbook.
   */
  cert: string
  /**
   * Private key, as PEM. A reference, never the secret itself: `env:NAME` (environment variable), `file:PATH` (relative to the playbook; a final line break is dropped), `age:PATH` (file encrypted with age to one of your identities), `cmd:COMMAND` (output of a password manager, run without a shell), `prompt:QUESTION` (asked at the terminal) or `${{ vars.NAME }}` (a secret variable).
   */
  key: string
}
/**
 * A swarm of plain Docker Engines, without UCP. An existing swarm is adopted as it is.
 */
export interface SwarmSection {
  /**
   * Hosts that become managers: 1, 3, 5 or 7. The first one initialises the swarm. A worker that is named here is promoted.
   *
   * @minItems 1
   *
   * Items: Name of a host under `hosts`.
   */
  managers: string[]
  /**
   * Hosts that join as workers. A manager that is named here is demoted.
   *
   * @minItems 0
   *
   * Items: Name of a host under `hosts`.
   */
  workers?: string[]
  /**
   * Swarm nodes that are not in this playbook and must be left alone, such as Windows workers. Use the names that `docker node ls` prints. `--prune` does not remove them.
   *
   * Items: Name of a node.
   */
  keepNodes?: string[]
  /**
   * Network interface by which the nodes reach each other, the same on every node. Default: the address under `hosts`. It applies only when a node joins, so existing nodes keep their address.
   */
  advertiseAddr?: string
  /**
   * Network interface for traffic between containers, the same on every node. Default: that of `advertiseAddr`. It applies only when a node joins, so existing nodes keep their setting.
   */
  dataPathAddr?: string
  /**
   * UDP port for traffic between containers. It applies only when the swarm is created. If a running swarm has a different port, that is reported (RB0813).
   *
   * @default 4789
   */
  dataPathPort?: number
  /**
   * Address ranges from which overlay networks get their subnets. They must not overlap the hosts' networks. They apply only when the swarm is created. If a running swarm has different ranges, that is reported (RB0813).
   *
   * @minItems 1
   *
   * Items: A range in CIDR notation.
   */
  defaultAddrPool?: string[]
  /**
   * Prefix length of each overlay network taken from `defaultAddrPool`. It applies only when the swarm is created. If a running swarm has a different length, that is reported (RB0813).
   *
   * @default 24
   */
  defaultAddrPoolMaskLength?: number
  /**
   * Whether a manager needs the unlock key after its engine restarts. Default: unchanged. Any running, unlocked manager can print the key (`docker swarm unlock-key`), and backups contain it.
   */
  autolock?: boolean
  /**
   * Key that unlocks the swarm (`docker swarm unlock-key`), used if no manager can provide it. That happens when all managers are locked, as after a power cut, or have lost their quorum. Default: asked at the terminal. A reference, never the secret itself: `env:NAME` (environment variable), `file:PATH` (relative to the playbook; a final line break is dropped), `age:PATH` (file encrypted with age to one of your identities), `cmd:COMMAND` (output of a password manager, run without a shell), `prompt:QUESTION` (asked at the terminal) or `${{ vars.NAME }}` (a secret variable).
   */
  unlockKey?: string
  /**
   * Labels and availability of nodes, by host. Anything that is not listed here stays as it is.
   */
  nodes?: {
    [k: string]: SwarmNode
  }
  /**
   * Overlay networks that stacks share, by name. Their Compose files declare them as `external`. A missing network is created; one that exists is never changed (RB1324) or removed.
   */
  networks?: {
    [k: string]: SwarmNetwork
  }
}
/**
 * The settings of one swarm node.
 */
export interface SwarmNode {
  /**
   * Node labels, for placement constraints. Other labels are kept.
   */
  labels?: {
    /**
     * Value of the label.
     */
    [k: string]: string
  }
  /**
   * Whether the node takes tasks: `active`, `pause` (no new tasks) or `drain` (no tasks, as for dedicated managers).
   */
  availability?: 'active' | 'pause' | 'drain'
}
/**
 * The settings of a shared overlay network.
 */
export interface SwarmNetwork {
  /**
   * Whether containers that belong to no service may join it.
   *
   * @default false
   */
  attachable?: boolean
  /**
   * Whether the network is cut off from external networks.
   *
   * @default false
   */
  internal?: boolean
  /**
   * The network's address range. Default: a subnet from `defaultAddrPool`.
   */
  subnet?: string
  /**
   * Options of the overlay driver, as for `docker network create --opt`.
   */
  options?: {
    /**
     * Value of the option.
     */
    [k: string]: string
  }
}
/**
 * Docker Trusted Registry, later Mirantis Secure Registry 2.x.
 */
export interface DtrSection {
  /**
   * Full product version (X.Y.Z), which is the tag of its image.
   */
  version: string
  /**
   * Image name before `/dtr:VERSION`. Default by version: `mirantis` from 2.6.15, 2.7.8, 2.8.2 and 2.9 on, `registry.mirantis.com/msr` for 2.10, `docker` before. A registry that is installed already keeps its images until the next upgrade.
   */
  repository?: string
  /**
   * The replicas: 1, 3, 5 or 7, each on its own worker. The first one is installed, the others join it one by one.
   *
   * @minItems 1
   */
  replicas: Replica[]
  /**
   * URL that clients use, `https://name[:port]`. Default: the load balancer's name and port for DTR.
   */
  externalUrl?: string
  certificates?: Certificates
  /**
   * Whether `apply` copies the images when `storage` changes to another folder, export or bucket. Pushes are refused during the final copy. Default: false, which refuses such a change until the images are in the new storage.
   */
  moveImages?: boolean
  /**
   * Additional flags for the installer, one per item, as in its manual. Flags that runbook sets itself are refused. They have no effect on a product that is installed already, except `--max-wait`, which also applies to upgrades to MSR 2.8 and later. Every replica gets `--replica-rethinkdb-cache-mb`.
   *
   * Items: One flag, with its value after '='.
   */
  extraFlags?: string[]
}
/**
 * One DTR replica. Short form: just the value of `host`.
 */
export interface Replica {
  /**
   * Host that runs the replica. It joins UCP as a worker.
   */
  host: string
  /**
   * The replica id, 12 hex digits. Default: derived from the names of playbook and host, so that it is known before anything runs.
   */
  id?: string
  /**
   * HTTP port on the host.
   *
   * @default 80
   */
  httpPort?: number
  /**
   * HTTPS port on the host.
   *
   * @default 443
   */
  httpsPort?: number
}
/**
 * The open-source registry, CNCF Distribution, on its own hosts. All members serve the same images from the shared storage under `storage`.
 */
export interface RegistrySection {
  /**
   * Hosts that run the registry. Each can serve every request, so with two hosts, one may fail.
   *
   * @minItems 1
   *
   * Items: Name of a host under `hosts`.
   */
  hosts: string[]
  /**
   * Version of the registry. A partial version matches by whole components: `2.8` matches any 2.8.x.
   */
  version: string
  /**
   * A long random string with which all members sign the state of uploads. If members had different secrets, every push that reached two of them would fail. A reference, never the secret itself: `env:NAME` (environment variable), `file:PATH` (relative to the playbook; a final line break is dropped), `age:PATH` (file encrypted with age to one of your identities), `cmd:COMMAND` (output of a password manager, run without a shell), `prompt:QUESTION` (asked at the terminal) or `${{ vars.NAME }}` (a secret variable).
   */
  secret: string
  /**
   * Port on the hosts.
   *
   * @default 5000
   */
  port?: number
  /**
   * URL that clients use, `https://name[:port]`. Default: the load balancer's name and port for the registry, or the first host. With the default, members return relative URLs, which also work behind a proxy that terminates TLS.
   */
  externalUrl?: string
  certificates?: Certificates
  users?: RegistryUsers
  /**
   * User id that the registry runs as, 0 for root. It is the same on all hosts, because files in a shared folder are owned by numeric id.
   *
   * @default 5000
   */
  uid?: number
  mirrorOf?: MirroredRegistry
  /**
   * Container image to run the registry from, on hosts of any distribution that have Docker Engine. Default: the package `docker-registry` of Debian and Ubuntu. Without a `docker` section, the engines must already be installed.
   */
  image?: string
  tokenServer?: TokenServer
  /**
   * Whether clients are redirected to the object store for layers. This reduces the load on the members, but every client must reach the store and trust its certificate. Default: true for Amazon S3; false for S3 with an `endpoint` and for Swift.
   */
  redirect?: boolean
  /**
   * Whether `apply` copies the images when `storage` changes to another folder, export or bucket. Pushes are refused during the final copy. Default: false, which refuses such a change until the images are in the new storage.
   */
  moveImages?: boolean
  /**
   * URL prefixes at which images may keep layers outside the registry, as Windows base images do. A push that names another URL is refused. Default: `https://mcr.microsoft.com/` and `https://go.microsoft.com/`.
   *
   * Items: Start of a URL, at least up to the slash after the host.
   */
  foreignLayers?: string[]
}
/**
 * Users who may log in, with their passwords. Every user may pull and push all images. Without users, anybody may pull and push.
 */
export interface RegistryUsers {
  /**
   * The password. A reference, never the secret itself: `env:NAME` (environment variable), `file:PATH` (relative to the playbook; a final line break is dropped), `age:PATH` (file encrypted with age to one of your identities), `cmd:COMMAND` (output of a password manager, run without a shell), `prompt:QUESTION` (asked at the terminal) or `${{ vars.NAME }}` (a secret variable).
   */
  [k: string]: string
}
/**
 * An external token server that decides who may pull and push which images. It replaces `users`.
 */
export interface TokenServer {
  /**
   * URL at which clients request tokens.
   */
  realm: string
  /**
   * Name by which the token server knows this registry.
   */
  service: string
  /**
   * Issuer name in the server's tokens.
   */
  issuer: string
  /**
   * Certificates of the keys that sign tokens, or of their authority: a PEM file, relative to the playbook.
   */
  rootCertBundle?: string
  /**
   * Keys that sign tokens, as a JSON Web Key Set: a file, relative to the playbook. Needs registry version 3 or later. Use it with or instead of `rootCertBundle`.
   */
  jwks?: string
  /**
   * User that runbook logs in as to check each member. This user must be allowed to pull and push `runbook/check`.
   */
  username: string
  /**
   * Password of that user. A reference, never the secret itself: `env:NAME` (environment variable), `file:PATH` (relative to the playbook; a final line break is dropped), `age:PATH` (file encrypted with age to one of your identities), `cmd:COMMAND` (output of a password manager, run without a shell), `prompt:QUESTION` (asked at the terminal) or `${{ vars.NAME }}` (a secret variable).
   */
  password: string
}
/**
 * Images in a volume on the replica's own host: for one replica only.
 */
export interface LocalStorage {
  /**
   * A volume on the replica's host.
   */
  kind: 'local'
}
/**
 * Images in a directory that is mounted on every replica host: a clustered or network file system.
 */
export interface PathStorage {
  /**
   * A directory on the hosts.
   */
  kind: 'path'
  /**
   * Absolute path, the same on every replica host.
   */
  path: string
}
/**
 * Images on an NFS server.
 */
export interface NfsStorage {
  /**
   * An NFS server.
   */
  kind: 'nfs'
  /**
   * `nfs://host/export/path`.
   */
  url: string
  /**
   * Mount options. NFS 4 needs `nfsvers=4`. The open-source registry adds `lookupcache=positive` unless you set `lookupcache`, so that each member sees a new layer at once. DTR gets the options unchanged. Without this key, an installed DTR keeps its current mount.
   */
  options?: string
}
/**
 * Images in Amazon S3 or a compatible store.
 */
export interface S3Storage {
  /**
   * Amazon S3 or a compatible store.
   */
  kind: 's3'
  /**
   * Name of the bucket. It must exist.
   */
  bucket: string
  /**
   * Region of the bucket. Compatible stores often accept any value.
   */
  region: string
  /**
   * URL of a compatible store. Default: Amazon's.
   */
  endpoint?: string
  /**
   * Folder inside the bucket. Empty: the top level.
   *
   * @default ""
   */
  rootDirectory?: string
  /**
   * Access key. If this and `secretKey` are absent, the instance's role is used. A reference, never the secret itself: `env:NAME` (environment variable), `file:PATH` (relative to the playbook; a final line break is dropped), `age:PATH` (file encrypted with age to one of your identities), `cmd:COMMAND` (output of a password manager, run without a shell), `prompt:QUESTION` (asked at the terminal) or `${{ vars.NAME }}` (a secret variable). A registry that is installed already keeps the value it was given: change it in the registry's settings too.
   */
  accessKey?: string
  /**
   * Secret key. A reference, never the secret itself: `env:NAME` (environment variable), `file:PATH` (relative to the playbook; a final line break is dropped), `age:PATH` (file encrypted with age to one of your identities), `cmd:COMMAND` (output of a password manager, run without a shell), `prompt:QUESTION` (asked at the terminal) or `${{ vars.NAME }}` (a secret variable). A registry that is installed already keeps the value it was given: change it in the registry's settings too.
   */
  secretKey?: string
  /**
   * Whether to use HTTPS.
   *
   * @default true
   */
  secure?: boolean
  /**
   * Whether to accept any certificate from the store.
   *
   * @default false
   */
  skipVerify?: boolean
  /**
   * Whether to sign requests with signature version 4.
   *
   * @default true
   */
  v4auth?: boolean
}
/**
 * Images in Azure Blob Storage.
 */
export interface AzureStorage {
  /**
   * Azure Blob Storage.
   */
  kind: 'azure'
  /**
   * Storage account.
   */
  accountName: string
  /**
   * Key of the account. A reference, never the secret itself: `env:NAME` (environment variable), `file:PATH` (relative to the playbook; a final line break is dropped), `age:PATH` (file encrypted with age to one of your identities), `cmd:COMMAND` (output of a password manager, run without a shell), `prompt:QUESTION` (asked at the terminal) or `${{ vars.NAME }}` (a secret variable). A registry that is installed already keeps the value it was given: change it in the registry's settings too.
   */
  accountKey: string
  /**
   * Container. It must exist.
   */
  container: string
  /**
   * Domain of the service.
   *
   * @default "core.windows.net"
   */
  realm?: string
}
/**
 * Images in Google Cloud Storage.
 */
export interface GcsStorage {
  /**
   * Google Cloud Storage.
   */
  kind: 'gcs'
  /**
   * Name of the bucket. It must exist.
   */
  bucket: string
  /**
   * JSON key of the service account. A reference, never the secret itself: `env:NAME` (environment variable), `file:PATH` (relative to the playbook; a final line break is dropped), `age:PATH` (file encrypted with age to one of your identities), `cmd:COMMAND` (output of a password manager, run without a shell), `prompt:QUESTION` (asked at the terminal) or `${{ vars.NAME }}` (a secret variable). A registry that is installed already keeps the value it was given: change it in the registry's settings too.
   */
  keyFile: string
  /**
   * Folder inside the bucket. Empty: the top level.
   *
   * @default ""
   */
  rootDirectory?: string
}
/**
 * Images in OpenStack Swift.
 */
export interface SwiftStorage {
  /**
   * OpenStack Swift.
   */
  kind: 'swift'
  /**
   * URL of the identity service.
   */
  authUrl: string
  /**
   * User of the store. A registry that is installed already keeps the value it was given: change it in the registry's settings too.
   */
  username: string
  /**
   * Password of the user. A reference, never the secret itself: `env:NAME` (environment variable), `file:PATH` (relative to the playbook; a final line break is dropped), `age:PATH` (file encrypted with age to one of your identities), `cmd:COMMAND` (output of a password manager, run without a shell), `prompt:QUESTION` (asked at the terminal) or `${{ vars.NAME }}` (a secret variable). A registry that is installed already keeps the value it was given: change it in the registry's settings too.
   */
  password: string
  /**
   * Container. It must exist.
   */
  container: string
  /**
   * Project (tenant) that the container belongs to. Version 3 of the identity service needs it. A registry that is installed already keeps the value it was given: change it in the registry's settings too.
   */
  tenant?: string
  /**
   * Domain of user and project. Version 3 of the identity service needs it. A registry that is installed already keeps the value it was given: change it in the registry's settings too.
   */
  domain?: string
  /**
   * Region, if the store has several. A registry that is installed already keeps the value it was given: change it in the registry's settings too.
   */
  region?: string
}
/**
 * HAProxy or NGINX, configured by runbook on hosts of the playbook.
 */
export interface ManagedBalancer {
  /**
   * The load balancer software. HAProxy checks each member's health; open-source NGINX only notices refused connections.
   */
  kind: 'haproxy' | 'nginx'
  /**
   * Hosts that run the load balancer, all with the same configuration.
   *
   * @minItems 1
   *
   * Items: Name of a host under `hosts`.
   */
  hosts: string[]
  address?: VirtualAddress
  ucp?: FrontendSpec
  dtr?: DtrFrontendSpec
  registry?: FrontendSpec
}
/**
 * The load balancer's frontend for one product. Short form: just the value of `name`.
 */
export interface FrontendSpec {
  /**
   * Name that clients use. The product's certificate contains it.
   */
  name: string
  /**
   * Port that clients use. If another product uses 443 on the same address, the default is 8443 for UCP, and 5000 for an open-source registry that runs alongside DTR.
   *
   * @default 443
   */
  port?: number
  /**
   * Address that the load balancer listens on: '*' or one of its own addresses. UCP and DTR never share a port on one address.
   *
   * @default "*"
   */
  bind?: string
}
/**
 * The load balancer's frontend for DTR, and the servers behind it. Short form: just the value of `name`.
 */
export interface DtrFrontendSpec {
  /**
   * Name that clients use. The product's certificate contains it.
   */
  name: string
  /**
   * Port that clients use.
   *
   * @default 443
   */
  port?: number
  /**
   * Address that the load balancer listens on: '*' or one of its own addresses. UCP and DTR never share a port on one address.
   *
   * @default "*"
   */
  bind?: string
  /**
   * Members of the open-source registry that serve DTR's clients instead of DTR, as a map from name to address:port. `runbook migrate` prints the value to use.
   */
  servedBy?: {
    /**
     * Address and port of the member.
     */
    [k: string]: string
  }
}
/**
 * An external load balancer, whose pools runbook changes by running your commands.
 */
export interface ExternalBalancer {
  /**
   * Not managed by runbook: your commands add and remove members.
   */
  kind: 'external'
  /**
   * Host that runs the commands.
   */
  host: string
  /**
   * Command that adds a member to the pool of a product. A list of arguments, run without a shell. {product}, {host}, {address} and {port} are replaced.
   *
   * @minItems 1
   *
   * Items: One argument.
   */
  add: string[]
  /**
   * Command that removes a member from the pool of a product. A list of arguments, run without a shell. {product}, {host}, {address} and {port} are replaced.
   *
   * @minItems 1
   *
   * Items: One argument.
   */
  remove: string[]
  /**
   * Command that prints the members of a product's pool, one host name per line. A list of arguments, run without a shell. {product}, {host}, {address} and {port} are replaced.
   *
   * @minItems 1
   *
   * Items: One argument.
   */
  list: string[]
  ucp?: FrontendSpec
  dtr?: DtrFrontendSpec
  registry?: FrontendSpec
}
/**
 * The applications on the swarm, by stack name. They are deployed in this order.
 */
export interface Stacks {
  [k: string]: StackSection
}
/**
 * One stack: its Compose files, and the values that they need.
 */
export interface StackSection {
  /**
   * The Compose files, relative to the playbook. Later ones override earlier ones, as with `docker stack deploy -c`.
   *
   * @minItems 1
   *
   * Items: A Compose file.
   */
  files: string[]
  /**
   * Values for `${NAME}` in the Compose files. Neither the environment nor a `.env` file is read.
   */
  variables?: {
    /**
     * The value. It may contain `${{ vars.NAME }}`, which `--set` can change.
     */
    [k: string]: string
  }
  /**
   * Variables whose values are secret. They may be used only under `environment`. `docker service inspect` shows them there, so prefer `secrets`.
   */
  secretVariables?: {
    /**
     * The value. A reference, never the secret itself: `env:NAME` (environment variable), `file:PATH` (relative to the playbook; a final line break is dropped), `age:PATH` (file encrypted with age to one of your identities), `cmd:COMMAND` (output of a password manager, run without a shell), `prompt:QUESTION` (asked at the terminal) or `${{ vars.NAME }}` (a secret variable).
     */
    [k: string]: string
  }
  /**
   * Contents of the secrets that the Compose files declare, by their keys there. Default: a secret's `file`. An `external` secret that is not listed is left alone.
   */
  secrets?: {
    /**
     * The content. A reference, never the secret itself: `env:NAME` (environment variable), `file:PATH` (relative to the playbook; a final line break is dropped), `age:PATH` (file encrypted with age to one of your identities), `cmd:COMMAND` (output of a password manager, run without a shell), `prompt:QUESTION` (asked at the terminal) or `${{ vars.NAME }}` (a secret variable).
     */
    [k: string]: string
  }
  /**
   * Logins for private images, by the registry's name in the image (`docker.io` for Docker Hub). The swarm keeps them for its nodes, so use an account that may only pull.
   */
  logins?: {
    [k: string]: StackLogin
  }
  /**
   * How each volume is backed up. Name a volume by its key in the Compose files, and a bind mount by its path on the node. With a `backup` section, a volume or writable bind mount that is not listed is refused (RB0526).
   */
  volumes?: {
    [k: string]: StackVolume
  }
  /**
   * A health check of the stack from a client's view: a URL or a shell command. Within 10 seconds, the URL must return a status below 400, or the command must exit with 0. A manager runs the check after each change and for `status`, so it must be harmless.
   */
  client?: string
  /**
   * Commands to run before a release, such as a database migration, by service. If the release gives the service new tasks, the command runs once before any task is replaced. It runs in the new image, with the service's variables, secrets, networks and volumes. If it fails, nothing is released.
   */
  beforeRelease?: {
    /**
     * The command, as a string or a list. A string is run by the image's `sh` instead of the entrypoint. A list is passed to the entrypoint instead of the service's `command`.
     *
     * @minItems 1
     */
    [k: string]: string | string[]
  }
  keep?: StackKeep
  /**
   * Time limit for the new tasks of all services to be running and healthy. It also applies to each command under `beforeRelease`.
   *
   * @default 900
   */
  timeoutSeconds?: number
}
/**
 * A login at one registry.
 */
export interface StackLogin {
  /**
   * User name at that registry.
   */
  username: string
  /**
   * Password or access token at the upstream registry. A reference, never the secret itself: `env:NAME` (environment variable), `file:PATH` (relative to the playbook; a final line break is dropped), `age:PATH` (file encrypted with age to one of your identities), `cmd:COMMAND` (output of a password manager, run without a shell), `prompt:QUESTION` (asked at the terminal) or `${{ vars.NAME }}` (a secret variable).
   */
  password: string
}
/**
 * How one volume is backed up: exactly one of `database`, `copy`, `dump`, `elsewhere` and `disposable`. A bind mount is named by its path, which may contain letters, digits and `_ . / @ + -`. For a single file, mount its folder. With a `backup` section, a writable bind mount that is not listed is refused (RB0526). Sockets and paths in /dev, /proc, /run, /sys, /tmp or /var/log are exempt.
 */
export interface StackVolume {
  /**
   * The type of database that keeps its files in the volume. A server is dumped in its container with all databases and users, using the login from the official image's variables. For `sqlite`, the node needs `sqlite3`. In a restore, the image's init scripts run first, and the dump replaces their data. The accounts named in the service's variables get their current passwords. The dump file ends with a list of the server's contents, in lines that begin with `--` or `#`. Remove these lines before you run `mongorestore` on the file yourself.
   */
  database?: 'postgresql' | 'mariadb' | 'mysql' | 'redis' | 'valkey' | 'mongodb' | 'sqlite'
  /**
   * Copies the volume's files into each backup. Without `stop`, a file that changes during the copy may be inconsistent. Keeps owners, modes, times (in whole seconds, from 1970 to 2242), links, sparse files and extended attributes, but no sockets. The node needs GNU tar.
   */
  copy?: true
  /**
   * With `copy`: whether to stop the volume's services during the copy and the stack's database dumps, so that all are consistent. The services also start again after a failure, after Ctrl-C, or after 90 seconds in which nothing was read or sent. If runbook is killed, `resume` starts them.
   */
  stop?: boolean
  /**
   * A shell command that runs in the service's container and prints the data on standard output. If it fails, prints nothing or is cut off, the backup stays incomplete. A pipeline fails if any of its commands fails. While services are stopped for the backup, the dump must show activity every 90 seconds: output, a message on standard error, or a busy container. The stack's secrets are masked in its messages. If runbook cannot read a secret without a prompt, all messages are withheld.
   */
  dump?: string
  /**
   * With `dump`: a shell command that reads the dump on standard input. It runs in a copy of the service with an empty volume.
   */
  load?: string
  /**
   * With `dump` or a database server: a shell command that prints one number, such as the row count of the main table. Backups and restores compare it. Default: all rows of a `database`, or else the dump's size.
   */
  count?: string
  /**
   * With `dump` or a database server: the service in which the commands run, if several mount the volume.
   */
  service?: string
  /**
   * Declares that the data is protected by other means. Describe them here: backups quote this text.
   */
  elsewhere?: string
  /**
   * Declares that the data needs no backup, as for a cache. Its service may move to any node.
   */
  disposable?: true
}
/**
 * Values that are managed outside the playbook, and that `apply` leaves unchanged on the swarm.
 */
export interface StackKeep {
  /**
   * Variables that keep the value of the last release, unless `--set` gives one. The playbook's value applies only to the first release. For other variables, a released value stays until the playbook's value changes.
   *
   * Items: A key of `variables`.
   */
  variables?: string[]
  /**
   * Services whose number of replicas is left to an autoscaler. The Compose file's number applies only to a new service.
   *
   * Items: A service of the Compose files.
   */
  replicas?: string[]
}
/**
 * Clustered services that custom steps install, by name. Steps that restart, upgrade or reboot members handle one member at a time. A step that would break the quorum is refused.
 */
export interface CustomServices {
  [k: string]: CustomServiceSection
}
/**
 * One clustered service: its hosts, its quorum, and the commands that check its members. The commands run on each member's host.
 */
export interface CustomServiceSection {
  /**
   * Hosts or roles of the members. Default: all hosts. In a step file, the default is the hosts of the step that uses the file. A single value can be written without a list.
   *
   * @minItems 1
   *
   * Items: Name of a host or role.
   */
  hosts?: string[]
  /**
   * The systemd units of a member. Default: the name of the service. A single value can be written without a list.
   *
   * @minItems 1
   *
   * Items: Name of a unit.
   */
  unit?: string[]
  /**
   * The packages whose upgrade restarts a member. A final `*` matches any suffix. Default: all packages whose names begin with the name of a unit. A single value can be written without a list.
   *
   * @minItems 1
   *
   * Items: Name of a package.
   */
  packages?: string[]
  /**
   * How many members must be healthy: `majority`, `one` or a number. With `each`, every host is a separate service, called NAME-HOST.
   *
   * @default "majority"
   */
  needs?: string | number
  /**
   * Command that exits with 0 if this member is healthy. It must be read-only, and times out after 10 seconds. It is run by `sh`. May contain `${{ … }}`.
   */
  healthy: string
  /**
   * Command that exits with 0 if this member is the leader. The leader is taken down last. It must be read-only, and times out after 10 seconds. It is run by `sh`. May contain `${{ … }}`.
   */
  leader?: string
  /**
   * Command that makes another member the leader. It runs on the leader before that member is taken down or removed. If the member is still the leader after `withinSeconds`, it stays up and the run stops. It is run by `sh`. May contain `${{ … }}`.
   */
  handOver?: string
  /**
   * Command that prints the cluster id in this member's data, or nothing if there is no data. All members must print the same id. It also runs on a stopped member, where it may fail. It must be read-only, and times out after 10 seconds. It is run by `sh`. May contain `${{ … }}`.
   */
  identity?: string
  /**
   * Command that starts the first member, for a service whose members cannot simply start together. It runs on one member while all are stopped. Needs `position`. It is run by `sh`. May contain `${{ … }}`.
   */
  bootstrap?: string
  /**
   * Command that prints how recent a stopped member's data is, as a whole number, or nothing if there is no data. The member with the highest number runs `bootstrap`. It is run by `sh`. May contain `${{ … }}`.
   */
  position?: string
  members?: ServiceMembers
  client?: ServiceClient
  data?: ServiceData
  /**
   * Environment variables of all commands. May contain secrets.
   */
  env?: {
    /**
     * A value. May contain `${{ … }}`.
     */
    [k: string]: string
  }
  /**
   * How long a member may take to become healthy, or to hand over leadership.
   *
   * @default 120
   */
  withinSeconds?: number
  /**
   * Your own recovery instructions for a lost quorum, such as a link or a command. `status` shows this text and never runs it.
   */
  whenLost?: string
}
/**
 * Commands that list the service's members, and add or remove one when `hosts` changes.
 */
export interface ServiceMembers {
  /**
   * Command that prints only the host name or address of each member, as written in the playbook. It runs on a healthy member. It must be read-only, and times out after 10 seconds. It is run by `sh`. May contain `${{ … }}`.
   */
  list: string
  /**
   * Command that adds this host to the service. It runs on the new member, which is stopped and has no data. `$PEER` is the address of a healthy member. Needs `remove`. It is run by `sh`. May contain `${{ … }}`.
   */
  add?: string
  /**
   * Command that removes `$MEMBER`, a name or address from `list`, from the service. It runs on a healthy member. Without `add`, it runs only for members that are no longer in the playbook. It is run by `sh`. May contain `${{ … }}`.
   */
  remove?: string
}
/**
 * Commands that test the service as a client, for `apply`, `status` and drills. A plain string is the `read` command.
 */
export interface ServiceClient {
  /**
   * Command that exits with 0 if the service responds. With `write`, it prints the value of `$KEY`, or nothing if there is none. It must be read-only, and times out after 10 seconds. It is run by `sh`. May contain `${{ … }}`.
   */
  read: string
  /**
   * Command that stores any value under `$KEY`. Only drills run it, to measure lost writes. It is run by `sh`. May contain `${{ … }}`.
   */
  write?: string
}
/**
 * How `backup create` saves the service's data. Write one of `copy`, `dump`, `elsewhere` and `disposable`.
 */
export interface ServiceData {
  /**
   * The folder with the data. It is archived on one member, and a restore unpacks it on all. May contain `${{ … }}`.
   */
  copy?: string
  /**
   * With `copy`: whether to stop the member while its folder is archived.
   */
  stop?: true
  /**
   * Command that prints the data of a healthy member, or writes it to the file `$DUMP`. It is run by `sh`. May contain `${{ … }}`.
   */
  dump?: string
  /**
   * Command that loads a dump from standard input or from the file `$DUMP`. Without `folder` it runs once, while the service is healthy. It is run by `sh`. May contain `${{ … }}`.
   */
  load?: string
  /**
   * With `dump`: the folder with the data. A restore stops all members and empties this folder. Without `live`, it then runs `load` on each member. May contain `${{ … }}`.
   */
  folder?: string
  /**
   * With `folder`: whether `load` needs a running service, as for SQL. A restore then empties the folder on all members, starts the service from scratch and runs `load` once.
   */
  live?: true
  /**
   * With `live`: a command that deletes the state that the service keeps outside its folder. A restore runs it once, while all members are stopped and empty. It is run by `sh`. May contain `${{ … }}`.
   */
  reset?: string
  /**
   * With `folder` and `count`: a command that starts a standalone server on that folder for a test restore, and returns once the server responds. `backup trial` runs it with `load` and `count`, isolated from the live member. It is run by `sh`. May contain `${{ … }}`.
   */
  trial?: string
  /**
   * With `dump`: a command that prints a number, such as a row count. It is used to detect a backup that has shrunk, or a failed load. It is run by `sh`. May contain `${{ … }}`.
   */
  count?: string
  /**
   * Where the data is backed up instead.
   */
  elsewhere?: string
  /**
   * Declares that the data needs no backup.
   */
  disposable?: true
}
/**
 * A bucket in Amazon S3 or a compatible store. If the store rejects path-style URLs, as Alibaba OSS and Tencent COS do, runbook puts the bucket's name into the host name. The keys need s3:ListBucket, GetObject, PutObject and AbortMultipartUpload. Without DeleteObject, `keep` only warns. With versioning or Object Lock, `keep` only hides old backups, so add a lifecycle rule for noncurrent versions to free the space. With s3:ListBucketMultipartUploads, the next backup removes the parts of a killed upload. The size limit at Amazon is 48.8 TiB for a file, and 8 TiB for a volume or dump. An upload holds one part in memory: at most 64 MB, or 1/9000 of a larger file. The size of a volume or dump is estimated as twice the data on its host's fullest local disk, up to 5 TiB. Up to that estimate, all parts have the same size, as Cloudflare R2 requires. Uploads are retried for five minutes, and downloads resume where they stopped.
 */
export interface Bucket {
  /**
   * URL of the store, without the bucket.
   */
  endpoint: string
  /**
   * Region of the bucket. Compatible stores often accept any value.
   */
  region: string
  /**
   * Name of the bucket. It must exist.
   */
  bucket: string
  /**
   * Folder inside the bucket. Empty: the top level.
   *
   * @default ""
   */
  prefix?: string
  /**
   * Access key. A reference, never the secret itself: `env:NAME` (environment variable), `file:PATH` (relative to the playbook; a final line break is dropped), `age:PATH` (file encrypted with age to one of your identities), `cmd:COMMAND` (output of a password manager, run without a shell), `prompt:QUESTION` (asked at the terminal) or `${{ vars.NAME }}` (a secret variable).
   */
  accessKey: string
  /**
   * Secret key. A reference, never the secret itself: `env:NAME` (environment variable), `file:PATH` (relative to the playbook; a final line break is dropped), `age:PATH` (file encrypted with age to one of your identities), `cmd:COMMAND` (output of a password manager, run without a shell), `prompt:QUESTION` (asked at the terminal) or `${{ vars.NAME }}` (a secret variable).
   */
  secretKey: string
  /**
   * Session token for temporary keys. A reference like `secretKey`, never the secret itself. The keys must stay valid until the backup has finished.
   */
  sessionToken?: string
  /**
   * File with the certificate of the authority that signed the store's certificate, in PEM format, relative to the playbook. Default: the public authorities.
   */
  ca?: string
}
/**
 * Where `runbook backup create` stores its backups, what they contain, and how long a backup counts as recent.
 */
export interface BackupSection {
  to: BackupTarget
  encrypt?: BackupEncryption
  /**
   * How many hours a verified backup counts as recent.
   *
   * @default 24
   */
  maxAgeHours?: number
  /**
   * Whether `backup create` also runs a test restore of the new backup's volumes and services. The command fails if one cannot be restored.
   */
  trial?: boolean
  keep?: BackupKeep
  /**
   * Whether a backup stops one manager's engine to save the swarm's Raft log. Without that log, a restore after the loss of all managers creates a new swarm from the playbook. Earlier releases are then lost, as are secrets and node labels that were created by hand.
   *
   * @default true
   */
  stopEngine?: boolean
  /**
   * The manager whose swarm state is archived. Its engine is stopped during the backup. That state can be restored only at the same address. Default: the non-leader with the fewest services that are tied to it by a volume or constraint.
   */
  swarmHost?: string
  /**
   * Host of the replica whose metadata is archived. Default: the first healthy one under `dtr.replicas`.
   */
  replica?: string
  /**
   * Passphrase for UCP's own encryption of its archive (OpenPGP), at least 12 characters. Needs UCP 3.2 or later, where it is passed through the API. A restore needs `gpg` on the controller, which decrypts the archive so that the passphrase is on no host's command line. Default: not encrypted by UCP. A reference, never the secret itself: `env:NAME` (environment variable), `file:PATH` (relative to the playbook; a final line break is dropped), `age:PATH` (file encrypted with age to one of your identities), `cmd:COMMAND` (output of a password manager, run without a shell), `prompt:QUESTION` (asked at the terminal) or `${{ vars.NAME }}` (a secret variable).
   */
  passphrase?: string
  /**
   * Folder on the hosts that holds archives until they are uploaded to the backup store. It needs space for the largest archive. Archives are streamed through the machine that runs runbook, using about 120 MB of memory, or 220 MB with a bucket.
   *
   * @default "/var/lib/runbook/backup"
   */
  spool?: string
  restic?: ResticSection
  images?: BackupImages
}
/**
 * Where backups are stored: exactly one of `directory`, `host` and `s3`.
 */
export interface BackupTarget {
  /**
   * A folder on the machine that runs runbook, relative to the playbook.
   */
  directory?: string
  host?: BackupHost
  s3?: Bucket
}
/**
 * A folder on a host of this playbook, on a disk that survives the loss of the other hosts.
 */
export interface BackupHost {
  /**
   * Name of a host under `hosts`.
   */
  name: string
  /**
   * Absolute path on that host.
   */
  path: string
}
/**
 * Encrypt each archive with age before it leaves this machine. Archives contain private keys and the unlock key. `runbook new key` creates a key. The key is tested before each backup. Earlier, unencrypted backups can still be restored.
 */
export interface BackupEncryption {
  /**
   * Public keys. Whoever has the private key of one of them can open the archives. Default: the public key of `identity`.
   *
   * @minItems 1
   *
   * Items: One public key.
   */
  recipients?: string[]
  /**
   * Private key (`AGE-SECRET-KEY-1…`) of one of the recipients, to read backups. A reference, never the secret itself: `env:NAME` (environment variable), `file:PATH` (relative to the playbook; a final line break is dropped), `age:PATH` (file encrypted with age to one of your identities), `cmd:COMMAND` (output of a password manager, run without a shell), `prompt:QUESTION` (asked at the terminal) or `${{ vars.NAME }}` (a secret variable).
   */
  identity: string
}
/**
 * A restic repository to which hosts send images, volumes and dumps directly. It stores only new data. The rest of each backup goes both to `to` and to the repository, so the repository holds complete backups. The first backup creates the repository.
 */
export interface ResticSection {
  /**
   * The repository as the hosts reach it: a folder that they all mount, or one of restic's locations (`s3:`, `sftp:`, `rest:`, `azure:`, `gs:`, `b2:`, `swift:`, `rclone:`). A location that contains a password must be a secret reference.
   */
  repository: string
  /**
   * Secret reference to the repository's password. Without that password, nobody can read the data.
   */
  password: string
  /**
   * restic's environment variables for the storage, such as its keys.
   */
  env?: {
    /**
     * Secret reference to the variable's value.
     */
    [k: string]: string
  }
  /**
   * Options for every call of restic, such as a bandwidth limit.
   *
   * Items: One option, with `=` before its value.
   */
  options?: string[]
  /**
   * Delete the snapshots of the backups that `keep` removes. Write `false` for an append-only repository, which somebody else prunes.
   *
   * @default true
   */
  prune?: boolean
  program?: ResticProgram
}
/**
 * A restic executable, plain or compressed with bzip2, for hosts whose distribution does not have restic 0.18 or later. Give `url` or `file`.
 */
export interface ResticProgram {
  /**
   * URL from which hosts download the executable. With `bundle`, `runbook bundle` downloads it for them.
   */
  url?: string
  /**
   * A file, relative to the playbook.
   */
  file?: string
  /**
   * The file's checksum. Each release of restic lists them in its signed `SHA256SUMS`.
   */
  sha256: string
}
/**
 * How the images are backed up: exactly one of `copy`, `snapshot` and `elsewhere`. DTR's own backups do not contain them. Default for an open-source registry on a folder or NFS: `copy`.
 */
export interface BackupImages {
  /**
   * Adds the images to the backup as an archive. The archive is first written to the replica's host, which needs disk space for it. For local and NFS storage.
   */
  copy?: true
  snapshot?: BackupSnapshot
  /**
   * Declares that the images are protected by other means, such as a versioned bucket or a mirrored array. Describe them here: the backup quotes this text.
   */
  elsewhere?: string
}
/**
 * One command that takes a snapshot of the image storage, and one that restores it.
 */
export interface BackupSnapshot {
  /**
   * Host that runs the commands.
   */
  host: string
  /**
   * Command that takes the snapshot. A list of arguments, run without a shell. {set} is replaced by the name of the backup.
   *
   * @minItems 1
   *
   * Items: One argument.
   */
  command: string[]
  /**
   * Command that restores the snapshot. A list of arguments, run without a shell. {set} is replaced by the name of the backup.
   *
   * @minItems 1
   *
   * Items: One argument.
   */
  restore: string[]
}
/**
 * One input. Its value is shown in plans and reports, so it must not be a secret.
 */
export interface InputSpec {
  /**
   * What the value means. It is used as the prompt in a terminal.
   */
  description: string
  /**
   * The type of the value.
   *
   * @default "string"
   */
  type?: 'string' | 'integer' | 'number' | 'boolean'
  /**
   * The value if none is given. There is no prompt for an input with a default.
   */
  default?: string | number | boolean
  /**
   * A regular expression in JavaScript's syntax that the whole value must match.
   */
  pattern?: string
  /**
   * The only values that are allowed.
   *
   * @minItems 1
   *
   * Items: One allowed value.
   */
  choices?: (string | number | boolean)[]
}
/**
 * A read-only command, and the format of its output. Its strings may use `vars`, `host`, `hosts` and `roles`.
 */
export interface FactSpec {
  /**
   * The command as a list of arguments, run without a shell. May contain `${{ … }}`. An item that is a single expression giving a list is replaced by the items of that list.
   *
   * @minItems 1
   *
   * Items: One argument. May contain `${{ … }}`.
   */
  argv?: string[]
  /**
   * The command as text for `sh`. May contain `${{ … }}`.
   */
  shell?: string
  /**
   * The one host that runs the command, whose result all hosts use. Default: each host runs the command and uses its own result.
   */
  host?: string
  /**
   * The value if the command fails. Without a default, a plan that uses the failed fact is refused.
   */
  default?: Json
  /**
   * The format of the output. `text`: a string, without surrounding white space. `lines`: a list of the non-empty lines. `json`: any JSON value. Default: `text`.
   */
  format?: 'text' | 'json' | 'lines'
  /**
   * Whether the output is a secret, which is read just before each use and never stored. It is allowed wherever `secret(…)` is: in a command's `env` and `stdin`, a file's `content` and a template's variables. Default: false.
   */
  secret?: boolean
  /**
   * The step, group or product that must be done before the command can run. The command then runs just before each use: in `when`, a command's `argv`, `env` and `stdin`, a file's `content` and a template's variables. Default: it runs during planning.
   */
  after?: string
}
/**
 * One custom step: a name, where and when it runs, and exactly one action, or `steps`.
 */
export interface CustomStep {
  /**
   * The step's name, as shown in plans. It must be unique, because name and host form the step's id. Only a step with `uses` may omit it.
   */
  name?: string
  /**
   * What this step must run before: a product (docker, ucp, storage, dtr, loadBalancer) or a kind of step as shown in a plan.
   */
  before?: string
  /**
   * What this step must run after: a product (docker, ucp, storage, dtr, loadBalancer) or a kind of step as shown in a plan. With neither `before` nor `after`, it comes after everything.
   */
  after?: string
  /**
   * Hosts or roles that the step runs on: manager, worker, dtr, loadBalancer, your own, or `${{ vars.NAME }}`. Default: all hosts. A single value can be written without a list.
   *
   * @minItems 1
   *
   * Items: Name of a host or role.
   */
  hosts?: string[]
  /**
   * CEL condition over host, machine, vars, hosts and roles. The step runs only on hosts for which it is true.
   */
  when?: string
  /**
   * Repeats the step for each entry of a list or map, such as `${{ vars.users }}`, which is evaluated per host. The list may come from an earlier step, as in `${{ lines(facts.found) }}`. The step reads a list entry as `item`, and a map entry as `item.key` and `item.value`.
   */
  forEach?: NonNullable<Json>
  /**
   * The risk of running the step. `interrupts`: a service is unavailable for a while. `irreversible`: it cannot be undone. A step that deletes (`state: absent`, `prune`, `replaces`) is always irreversible.
   */
  risk?: 'none' | 'interrupts' | 'irreversible'
  /**
   * How many times a failed step is retried. A group or step file starts again on the host that failed. It never repeats an irreversible step, a `pause`, a request that is not `repeatable`, or a step that takes a service member down.
   */
  retries?: number
  /**
   * With `retries`: the pause before each new try. Default: 5.
   */
  retryDelaySeconds?: number
  /**
   * Tags by which `--tags` and `--skip-tags` select this step, or all steps of this group. Any `--tags` selects a step tagged `always`. A step tagged `never` runs only if another of its tags is selected.
   */
  tags?: string[] | string
  /**
   * Whether the step or group runs on only one of its hosts: the first one that is included in the run.
   *
   * @default false
   */
  once?: boolean
  /**
   * On a step with `steps`: the batch size, as a number or percentage of hosts. Each batch runs all the steps before the next batch starts. Default: all hosts.
   */
  atOnce?: number | string
  register?: Register
  /**
   * On a step with `steps`: whether each step waits until the previous one has finished on all hosts. With `false`, only some steps wait, such as the step after a `waitFor`. With `never`, a step waits only after a `pause`, or if its hosts differ from the previous step's.
   *
   * @default false
   */
  lockstep?: true | false | 'never'
  /**
   * On a step with `steps`: the number or percentage of hosts that may fail without stopping the run. The other hosts continue, and the run ends with exit code 15. Default: 0.
   */
  mayFail?: number | string
  /**
   * With `atOnce`: a condition, written like `when`, that selects the hosts to change last. Batches that contain such a host run last. It cannot use a value that is read during the run. Default: none.
   */
  last?: string
  /**
   * With an HAProxy `drain`: how long to wait for open sessions to end. After that, the run warns and continues.
   *
   * @default 30
   */
  drainSeconds?: number
  drain?: Drain
  /**
   * Names of earlier steps that trigger this step when they change something. If they run on this host, only a change on this host counts. Otherwise, a change on any host counts. A pending trigger is stored on the host, so it is never lost. Works with `command`, `reboot`, a group, `uses`, and a `service` that is `restarted`, `reloaded` or `completed`. Name a step inside a step file as plans do: `nginx: Settings`. A single value can be written without a list.
   *
   * @minItems 1
   *
   * Items: Name of an earlier step.
   */
  onChange?: string[]
  command?: CommandAction
  file?: FileAction
  template?: TemplateAction
  line?: LineAction
  block?: BlockAction
  replace?: ReplaceAction
  permissions?: PermissionsAction
  firewall?: FirewallAction
  download?: DownloadAction
  copy?: CopyAction
  fetch?: FetchAction
  system?: SystemAction
  cron?: CronAction
  git?: GitAction
  packageSource?: PackageSourceAction
  package?: PackageAction
  service?: ServiceAction
  user?: UserAction
  group?: GroupAction
  mount?: MountAction
  sysctl?: SysctlAction
  reboot?: RebootAction
  http?: HttpAction
  waitFor?: WaitForAction
  assert?: AssertAction
  show?: ShowAction
  manual?: ManualAction
  /**
   * A confirmation prompt that appears before the step runs, for each host and item. The answer is `yes`, `skip` or `stop`. May contain `${{ … }}`.
   */
  confirm?: string
  pause?: PauseAction
  /**
   * A step file to run instead of an action, relative to this file or in a git repository. The step file has `steps`, and `vars` with its parameters and their defaults. Its steps see only those variables. It may return `outputs`. The step's name defaults to the name of the step file.
   */
  uses?:
    | string
    | {
        /**
         * URL of the repository, without a password. `runbook update` fetches it and pins it in `runbook.lock`.
         */
        git: string
        /**
         * A tag, a branch or a full commit id.
         */
        version: string
        /**
         * The file with steps, relative to the root of the repository.
         */
        path: string
      }
  /**
   * With `uses`: whether each of the file's `vars` takes the caller's value of the same name, on the hosts where the caller has one. `with` overrides both.
   *
   * @default false
   */
  inherit?: boolean
  /**
   * On a group, or at the top of a step file: the values that `register` passes to later steps. May contain `${{ … }}`.
   */
  outputs?: {
    /**
     * A string, number, boolean, list or map.
     */
    [k: string]: NonNullable<Json>
  }
  /**
   * Values for the `vars` of the file under `uses`. May contain `${{ … }}`.
   */
  with?: {
    /**
     * A string, number, boolean, list or map.
     */
    [k: string]: NonNullable<Json>
  }
  /**
   * With `forEach`: the maximum number of items per host. If the list is longer, no item runs. Default: 100 for a list that is read during the run, and no limit for others.
   */
  maxItems?: number
  /**
   * On a step with `rescue`: whether the run continues, and can succeed, once the `rescue` steps have succeeded. A step whose outcome is unknown is never rescued.
   *
   * @default false
   */
  continueAfterRescue?: boolean
  /**
   * On a step with `steps`: steps that run after a failure or Ctrl-C, on each host that began the group and did not finish it. The run still fails, unless `continueAfterRescue` is set. These steps cannot have `rescue` or `always` themselves.
   *
   * @minItems 1
   */
  rescue?: CustomStep[]
  /**
   * On a step with `steps`: steps that come last on each host that began the group, also after a failure or Ctrl-C. They cannot have `rescue` or `always` themselves.
   *
   * @minItems 1
   */
  always?: CustomStep[]
  /**
   * A group of steps, instead of an action. They share this step's `hosts`, `when`, `forEach`, `before` and `after`.
   *
   * @minItems 1
   */
  steps?: CustomStep[]
}
/**
 * Saves the output of a `command`, the response to an `http` request, or the `outputs` of a group or step file, as `facts.NAME` for the later steps of this run. After a loop, that is a map with an entry for each item. If the step has one host, all hosts read its output; otherwise each reads its own. Short form: just the value of `name`.
 */
export interface Register {
  /**
   * The name of the fact.
   */
  name: string
  /**
   * How the output is parsed.
   *
   * @default "text"
   */
  format?: 'text' | 'json'
  /**
   * Whether the output is a secret, which is never shown.
   *
   * @default false
   */
  secret?: boolean
  /**
   * The value to use if the step was skipped. Without it, a step that needs the value fails.
   */
  default?: string
}
/**
 * A command: a list of arguments, or text for `sh`. Short form: just the value of `shell`.
 */
export interface CommandLineSpec {
  /**
   * The command as a list of arguments, run without a shell. May contain `${{ … }}`. An item that is a single expression giving a list is replaced by the items of that list.
   *
   * @minItems 1
   *
   * Items: One argument. May contain `${{ … }}`.
   */
  argv?: string[]
  /**
   * The command as text for `sh`. May contain `${{ … }}`.
   */
  shell?: string
}
/**
 * A read-only command, which may be run at any time. Exit code 0 means success. Short form: just the value of `shell`.
 */
export interface Look {
  /**
   * The command as a list of arguments, run without a shell. May contain `${{ … }}`. An item that is a single expression giving a list is replaced by the items of that list.
   *
   * @minItems 1
   *
   * Items: One argument. May contain `${{ … }}`.
   */
  argv?: string[]
  /**
   * The command as text for `sh`. May contain `${{ … }}`.
   */
  shell?: string
  /**
   * Expected output, without surrounding white space. Default: any. May contain `${{ … }}`.
   */
  output?: string
}
/**
 * Command that validates the new content before it replaces the file. `${{ file }}` is the path of the new content. If the command fails, the step fails and the old file is kept. It times out after 30 seconds. Short form: just the value of `shell`.
 */
export interface ValidateCommand {
  /**
   * The command as a list of arguments, run without a shell. May contain `${{ … }}`. An item that is a single expression giving a list is replaced by the items of that list.
   *
   * @minItems 1
   *
   * Items: One argument. May contain `${{ … }}`.
   */
  argv?: string[]
  /**
   * The command as text for `sh`. May contain `${{ … }}`.
   */
  shell?: string
}
/**
 * A file made from a Liquid template. The template sees host, machine, vars, hosts, roles and its own variables; an unknown name is an error.
 */
export interface TemplateAction {
  /**
   * The template, relative to the playbook. Its name may contain `${{ … }}`, as in `sites/${{ item.kind }}.liquid`.
   */
  source: string
  /**
   * Absolute path on the host. May contain `${{ … }}`.
   */
  path: string
  /**
   * Permissions in octal, quoted. Default: an existing file keeps its mode, and a new one gets 0644. A new file with a secret gets 0600. An existing file with a secret is restricted to its owner if it was open to all users.
   */
  mode?: string
  /**
   * Owner. Default: not checked. May contain `${{ … }}`.
   */
  owner?: string
  /**
   * Group. Default: not checked. May contain `${{ … }}`.
   */
  group?: string
  /**
   * Additional variables for the template. A value that is a single `${{ … }}` keeps its type. May contain secrets.
   */
  variables?: {
    /**
     * A string, number, boolean, or a list of these.
     */
    [k: string]: string | number | boolean | (string | number | boolean)[]
  }
  validate?: ValidateCommand
}
/**
 * An additional package repository for apt, dnf, yum or zypper, with its signing key.
 */
export interface PackageSourceAction {
  /**
   * Name of its file: lowercase letters, digits and `-`. May contain `${{ … }}`.
   */
  name: string
  /**
   * Whether the cron job should exist.
   *
   * @default "present"
   */
  state?: 'present' | 'absent'
  /**
   * Address of the repository. May contain `${{ … }}`.
   */
  url?: string
  /**
   * Suites for apt, or `./` for a folder of packages. Not used on Red Hat.
   *
   * @minItems 1
   *
   * Items: One suite. May contain `${{ … }}`.
   */
  suites?: string[]
  /**
   * Components for apt. Default: main. Not used on Red Hat.
   *
   * @minItems 1
   *
   * Items: One component. May contain `${{ … }}`.
   */
  components?: string[]
  /**
   * File with the public key, armoured or binary, relative to the playbook.
   */
  key?: string
  /**
   * Architectures for apt. Default: those of the host.
   *
   * @minItems 1
   *
   * Items: One architecture. May contain `${{ … }}`.
   */
  architectures?: string[]
  /**
   * URL from which the host downloads the public key, instead of `key`. May contain `${{ … }}`.
   */
  keyUrl?: string
  /**
   * The sha256 of the file at `keyUrl`. Required for an http:// URL. May contain `${{ … }}`.
   */
  keySha256?: string
  /**
   * Whether to install unsigned packages from this source. Anybody who can tamper with the source or the connection to it then gets root on the host.
   */
  unsigned?: boolean
  /**
   * Path of a key that is already on the host, instead of `key`. May contain `${{ … }}`.
   */
  signedBy?: string
}
/**
 * A URL, requested from the host.
 */
export interface HttpLook {
  /**
   * The URL. May contain `${{ … }}`.
   */
  url: string
  /**
   * The HTTP status to wait for.
   *
   * @default 200
   */
  status?: number
  /**
   * Whether to accept any certificate.
   *
   * @default false
   */
  insecure?: boolean
}
/**
 * Nodes and DTR replicas to remove. Nothing is removed just because the playbook does not mention it. List it here, or use `apply --prune` to remove everything that is no longer in the playbook. Nodes in `ucp.keepNodes` are kept.
 */
export interface Absent {
  /**
   * Ids of DTR replicas to remove, besides those on the nodes in `absent.nodes`. These can be unwanted replicas, dead replicas (even if only DTR's list still has them), or leftovers of replicas that DTR does not list.
   *
   * Items: Id of a registry replica: 12 hex digits.
   */
  replicas?: string[]
  /**
   * Hosts to remove from the swarm, by the name that `docker node ls` prints.
   *
   * Items: Name of a node.
   */
  nodes?: string[]
}
/**
 * One finding that you accept for this cluster. It is still shown, as a note with your reason.
 */
export interface Acceptance {
  /**
   * Code of the finding. `runbook explain CODE` shows whether it can be accepted.
   */
  code: string
  /**
   * Why the finding is acceptable, for whoever reads the playbook later.
   */
  reason: string
  /**
   * For RB1442: accepts it only for this volume, named as in the finding.
   */
  volume?: string
  /**
   * For RB1151 and RB1153: accepts it only for this query, named as in the finding.
   */
  query?: string
  /**
   * For RB1442 and RB1151: accepts it only for the volumes or queries of this host.
   */
  host?: string
}
/**
 * End-of-support dates, for versions whose date the vendor has moved or runbook does not know. Each key is a product (UCP or MKE, DTR or MSR, Docker or MCR) and a release line. `status` reports the dates.
 */
export interface SupportDates {
  /**
   * The date, as YYYY-MM-DD.
   */
  [k: string]: string
}
