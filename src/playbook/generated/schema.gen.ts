// Made from schemas/playbook.schema.json by `npm run generate`. Do not edit.

import type { Json } from '../../plan/step.ts'

/**
 * A cluster as it should be: its hosts, engine, UCP, registry, storage and load balancer.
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
         * Offline bundle: a folder, relative to the playbook, with the images of UCP and DTR and the packages of the engine. `runbook bundle` makes it where there is internet. Hosts then get everything from this machine and pull nothing. With `bundleStore` the folder needs only `bundle.json`: `runbook bundle` puts the files into that bucket, and `apply` brings what the folder lacks.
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
     * Offline bundle: a folder, relative to the playbook, with the images of UCP and DTR and the packages of the engine. `runbook bundle` makes it where there is internet. Hosts then get everything from this machine and pull nothing. With `bundleStore` the folder needs only `bundle.json`: `runbook bundle` puts the files into that bucket, and `apply` brings what the folder lacks.
     */
    bundle?: string
    bundleStore?: Bucket
    backup?: BackupSection
    /**
     * `status` is at risk when a disk of an engine, a volume, the registry's storage or the backups has less room. Default: 2048, or a tenth of the disk if that is less.
     */
    minFreeDiskMb?: number
    /**
     * Where to announce how an `apply`, `repair`, backup, restore or drill has ended. Dry runs, rehearsals and sandboxes send nothing.
     */
    notify?: {
      /**
       * Send each notice as a mail.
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
       * A program on the controller, with its arguments, that gets each notice on standard input. `RUNBOOK_NOTICE_COMMANDS` must list the program.
       *
       * @minItems 1
       *
       * Items: The program, or one argument.
       */
      command?: string[]
      /**
       * Which endings are announced. `waits` is a run that has stopped at a question.
       *
       * @minItems 1
       *
       * Items: One ending.
       *
       * @default ["done","failed","waits"]
       */
      on?: ('done' | 'failed' | 'waits')[]
    }
    /**
     * The values that the operator gives, by name. Steps read them as `vars.NAME`. A terminal asks for those that have no value; a script gives them with `--set`.
     */
    inputs?: {
      [k: string]: InputSpec
    }
    /**
     * Whether the steps are a task that is carried out on request, rather than a lasting state. Questions are then asked in every run, a service can be restarted or reloaded without `onChange` and keeps its boot setting, commands need no goal, and no step is reported as drift.
     *
     * @default false
     */
    procedure?: boolean
    /**
     * Files with values (YAML or JSON), relative to the playbook. `vars` wins over them. A later file wins over an earlier one. The encrypted values of a SOPS file become secrets.
     */
    varsFiles?: (
      | string
      | string[]
      | {
          /**
           * A file, whose text without the last line end is the value.
           */
          [k: string]: string
        }
    )[]
    vars?: Values
    /**
     * Commands that only read, by the name of their result: asked on each host when a plan is made, and used as `facts.NAME` in conditions, `${{ … }}` and templates. If another result is found before an apply, the plan is refused.
     */
    facts?: {
      [k: string]: FactSpec
    }
    /**
     * Custom steps, for what runbook does not cover. Each host runs the steps at the same point in this order; docs/step-order.md says when hosts wait for each other.
     */
    steps?: CustomStep[]
    absent?: Absent
    /**
     * Findings that are known and accepted here, each with a reason.
     */
    accept?: Acceptance[]
    support?: SupportDates
    /**
     * For an environment that gets another's backup, by `restore --from` or a drill on spare hosts. It is never inherited, and a playbook that has it inherits no `steps`.
     */
    copy?: {
      /**
       * A drill may fill and wipe these hosts and their storage.
       *
       * @default false
       */
      disposable?: boolean
      /**
       * Names, addresses and ranges that the copy's containers may reach, besides its own hosts and storage. None may be the original's.
       *
       * Items: A name, an address or a range.
       */
      mayReach?: string[]
      /**
       * Names and addresses of the original that the copy's hosts may reach, for images or a restic repository. Containers on Docker's networks still cannot.
       *
       * Items: A name or an address.
       */
      downloadsFrom?: string[]
    }
  }
/**
 * Makes it a mirror: it gives the images of another registry and keeps them for a week. Nobody can push to it, and each member keeps its own copies, so `storage` is `local`.
 */
export type MirroredRegistry = (
  | {
      username?: never
    }
  | {
      /**
       * Password or access token there. A reference, never the secret itself: `env:NAME` (environment variable), `file:PATH` (relative to the playbook; a final line break is dropped), `age:PATH` (file encrypted with age to one of your identities), `cmd:COMMAND` (output of a password manager, run without a shell), `prompt:QUESTION` (asked at the terminal) or `${{ vars.NAME }}` (a secret variable).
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
         * User there. All that this user may pull can be pulled from the mirror.
         */
        username: string
      }
  ) & {
    /**
     * The other registry. Engines use mirrors only for Docker Hub.
     */
    url: string
    /**
     * User there. All that this user may pull can be pulled from the mirror.
     */
    username?: string
    /**
     * Password or access token there. A reference, never the secret itself: `env:NAME` (environment variable), `file:PATH` (relative to the playbook; a final line break is dropped), `age:PATH` (file encrypted with age to one of your identities), `cmd:COMMAND` (output of a password manager, run without a shell), `prompt:QUESTION` (asked at the terminal) or `${{ vars.NAME }}` (a secret variable).
     */
    password?: string
    /**
     * An image of the other registry, `repository[:tag]`. Its manifest is fetched through each member after a restart. Default: `library/hello-world` for Docker Hub, else none.
     */
    testImage?: string
  }
/**
 * Where the registry keeps images, DTR or the open one. Several replicas need shared storage.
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
 * How clients reach UCP and DTR.
 */
export type LoadBalancerSection =
  | (ManagedBalancer & {
      /**
       * Which program. HAProxy checks each member's health; open-source NGINX only notices refused connections.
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
 * One address for all balancers. One of them has it; another takes it over when that one or its host fails (keepalived, VRRP). The names that clients use lead to it.
 */
export type VirtualAddress =
  | {
      /**
       * A free address of the balancers' network, IPv4 or IPv6. With the length of the network's prefix the holder gets the network with it.
       */
      ip: string
      /**
       * Network interface of the balancers that gets the address. Without it, the one whose network has the address.
       */
      interface?: string
      /**
       * Number of the virtual router in VRRP. No other one of that network may have it. Without it, it is made from the address.
       */
      routerId?: number
    }
  | string
/**
 * How many complete backups to keep: the newest, or one for each of some days, weeks and months. Those are in UTC, and count only if they have a good backup. `backup create` removes the others after making a new one. Default: all. Only backups of the same swarm are removed, so clusters can share a store; delete those of a reset or lost cluster yourself.
 */
export type BackupKeep =
  | number
  | {
      /**
       * Number of days of which the newest backup is kept.
       */
      daily?: number
      /**
       * Number of weeks, from Monday to Sunday, of which the newest backup is kept.
       */
      weekly?: number
      /**
       * Number of months of which the newest backup is kept.
       */
      monthly?: number
    }
/**
 * On a step with `steps`: takes a host out of a balancer before something is done to it, and puts it back after the last of the steps. A host to which nothing is to be done stays in; one that fails stays out. `true`: the playbook's own `loadBalancer`. Else either `haproxy`, or `out` and `back`. Default: false.
 */
export type Drain =
  | {
      /**
       * Hosts or roles that the balancer runs on.
       *
       * @minItems 1
       *
       * Items: Name of a host or role.
       */
      on: string[]
      /**
       * Backend of HAProxy that has the hosts as servers, by name or address. It needs a `stats socket` with `level admin`, as the packages of Debian and Ubuntu have it, and `socat`.
       */
      haproxy?: string
      out?: CommandLineSpec
      back?: CommandLineSpec
    }
  | boolean
/**
 * Your own command. Give it `goal`, `creates` or `unless`. Without one, nothing can tell whether it is needed: it is then not idempotent, and runs every time. Short form: the text of `shell` alone.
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
       * User who runs it, `goal`, `unless` and `undo`. This needs root or sudo. Default: root, or who is logged in. May contain `${{ … }}`.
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
 * A file or a folder, or nothing at that path.
 */
export type FileAction =
  | {
      /**
       * Absolute path on the host. May contain `${{ … }}`.
       */
      path: string
      /**
       * What should be there. `link`: a symbolic link to `target`. `absent`: nothing; a folder is removed with everything in it.
       *
       * @default "file"
       */
      state?: 'file' | 'directory' | 'link' | 'absent'
      /**
       * Where a link leads, absolute or relative to the folder it lies in. It need not exist. May contain `${{ … }}`.
       */
      target?: string
      /**
       * The file's text. May contain `${{ … }}` and secrets; with a secret, only root can read the file unless `mode` is set.
       */
      content?: string
      /**
       * File or folder to copy, relative to the playbook. Each file of a folder is a step of its own; what may run there may run on the host, and links stay links. The name of a file may contain `${{ … }}`, as in `keys/${{ host.name }}.crt`. Large or binary files are streamed to a temporary name beside the target, checked by sha256 and renamed.
       */
      source?: string
      /**
       * With a folder as `source`: also remove what else is in the folder at `path`. The plan names it.
       *
       * @default false
       */
      prune?: boolean
      /**
       * With an archive (tar or zip) as `source`: the file or folder of it to put at `path`; `.` is all of it. May contain `${{ … }}`.
       */
      extract?: string
      /**
       * Permissions in octal, quoted. Default: an existing path keeps its mode, a new file gets 0644, and a new folder 0755. A file with a secret gets 0600 if it is new, and is left to its owner if it was open to all users.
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
 * A line in a file that other lines belong to. It is there once; several lines are kept together between two comments.
 */
export type LineAction =
  | {
      /**
       * Absolute path on the host. Of a link, its target is edited. May contain `${{ … }}`.
       */
      path: string
      /**
       * The line as it should be, or several lines. Several are kept between the comments `# BEGIN` and `# END` with the id of the step. Not needed for `state: absent` with `match`. A single line may contain secrets. May contain `${{ … }}`.
       */
      line?: string
      /**
       * Pattern (RE2) of lines that this one replaces: it takes the place of the first, and the others go. May contain `${{ … }}`.
       */
      match?: string
      /**
       * Only this `[section]` of the file counts. It is added at the end if it is missing. May contain `${{ … }}`.
       */
      section?: string
      /**
       * Pattern (RE2): a new line comes after the last line that it matches. Default: at the end of the section or file. May contain `${{ … }}`.
       */
      insertAfter?: string
      /**
       * Whether the line should be there. `absent` also removes what `match` finds.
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
       * Which match the line replaces. `all`: the line is there once, and other matches go. `first`, `last`: other matches stay. `first` also selects the first match of `insertAfter` or `insertBefore`.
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
       * Absolute path on the host. Of a link, its target is edited. May contain `${{ … }}`.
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
       * Only this `[section]` of the file counts. It is added at the end if it is missing. May contain `${{ … }}`.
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
       * Absolute path on the host. Of a link, its target is edited. May contain `${{ … }}`.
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
 * A file from the web, fetched by the host itself, or a file or folder of an archive there.
 */
export type DownloadAction =
  | {
      /**
       * Address, `https://` or `http://`. May contain `${{ … }}`.
       */
      url: string
      /**
       * Absolute path on the host. May contain `${{ … }}`.
       */
      path: string
      /**
       * Digest of what is fetched. Without it the step only checks that the path exists. May contain `${{ … }}`.
       */
      sha256?: string
      /**
       * File or folder of the archive (tar or zip) to put at `path`; `.` is all of it. Needs `sha256`. May contain `${{ … }}`.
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
 * A file of any size from another host, streamed through the controller.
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
 * A host's file of any size, saved on the controller as `.runbook/downloads/HOST/SOURCE`.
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
 * What the machine is called, and what it knows from its start on. Only what is named is set, now and at boot.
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
       * Whether it should be there.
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
       * User who runs it. May contain `${{ … }}`.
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
       * Packages, `name` or `name=version`. May contain `${{ … }}`. A single one needs no list.
       *
       * @minItems 1
       *
       * Items: One package. May contain `${{ … }}`.
       */
      names?: string[]
      /**
       * Whether they should be installed. `latest`: in the newest version that the package sources have.
       *
       * @default "present"
       */
      state?: 'present' | 'latest' | 'absent'
      /**
       * With apt: also install the packages that these recommend, unless apt on the host is set not to.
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
       * Upgrade all packages that have a newer version, or only those with a security fix. The plan names each with both versions. None is removed, and the Docker Engine is left alone.
       */
      upgrade?: 'all' | 'security'
    }
  | string
/**
 * A systemd unit. Short form: its `name` alone.
 */
export type ServiceAction =
  | {
      /**
       * Name of the unit. May contain `${{ … }}`.
       */
      name: string
      /**
       * Whether it should run. `restarted` and `reloaded` go with `onChange`: it runs, and is restarted or reloaded whenever one of those steps has changed something. A procedure needs no `onChange`. `completed` runs a unit of the type `oneshot`, and waits for its end.
       *
       * @default "running"
       */
      state?: 'running' | 'stopped' | 'restarted' | 'reloaded' | 'completed'
      /**
       * Whether it starts at boot. Default: true, unless it is `stopped`. The setting is left alone in a procedure, for `completed`, and by a stop after which the playbook starts the unit again.
       */
      enabled?: boolean
      /**
       * With `completed`: how long the unit may run. Default: 600.
       */
      timeoutSeconds?: number
    }
  | string
/**
 * A user account on the hosts. Short form: its `name` alone.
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
       * Its own group, which must exist. Default: chosen by the system, usually one of the same name. May contain `${{ … }}`.
       */
      group?: string
      /**
       * Additional groups. runbook removes one that it has added once the playbook drops it; the user stays in any others. May contain `${{ … }}`.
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
       * Public SSH keys that may log in as this user, each a line as in `authorized_keys`. runbook removes a key that it has added once the playbook drops it; other keys stay. May contain `${{ … }}`.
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
 * A group on the hosts. Its members are named by `user`. Short form: its `name` alone.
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
       * `absent`: not mounted, and not in /etc/fstab.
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
       * Mount options for /etc/fstab. What is mounted already is remounted with them; those that cannot change that way, such as the version of NFS, apply from the next start on. May contain `${{ … }}`.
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
 * Reboots the host if the system asks for it, or with `onChange` if one of those steps has changed something. Waits until it is up again.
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
 * Sends an HTTP request in every run, and checks the status of its answer. `register` keeps the body of the answer. No redirect is followed.
 */
export type HttpAction =
  | {
      /**
       * The URL. May contain secrets and `${{ … }}`. From the controller, no output of a host may be part of the server's name or port.
       */
      url: string
      /**
       * The method.
       *
       * @default "GET"
       */
      method?: 'GET' | 'HEAD' | 'POST' | 'PUT' | 'PATCH' | 'DELETE'
      /**
       * Who sends it: the host, with curl, or the controller, so that no host gets its secrets.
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
       * A body that is sent as JSON. Its texts may contain secrets and `${{ … }}`. A text that is a single expression keeps the type of its result.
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
       * The status that means success, or a list of them. Default: each from 200 to 299.
       *
       * @minItems 1
       */
      status?: number | number[]
      /**
       * Whether `retries` and `resume` may send the request again although it may have taken effect. Default: yes, except for POST and PATCH.
       */
      repeatable?: boolean
      /**
       * Whether a host accepts any certificate. The controller never does.
       *
       * @default false
       */
      insecure?: boolean
      /**
       * Time limit for the request and its answer.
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
 * Stops the run unless a condition holds. Short form: its `that` alone.
 */
export type AssertAction =
  | {
      /**
       * A condition, written as under `when`.
       */
      that: string
      /**
       * What to say if it does not hold. Default: the condition. May contain `${{ … }}`.
       */
      message?: string
    }
  | string
/**
 * Prints a text during the run. Short form: its `message` alone.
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
 * Work that a person does, in every run. The run records who did it, and the evidence. Short form: its `prompt` alone.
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
 * Asks a person, or waits for some `seconds`, before anything continues, whenever a later step has something to change. Short form: its `message` alone.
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
       * Whether to ask only once. A `yes` is then stored on the first host, and counts until the message changes. A procedure, and a step with `always`, ask in every run all the same.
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
   * Packages, as the package manager spells them. A package of the engine or its client that has no version gets the newest one that `docker.version` covers.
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
 * How engines get to `version`.
 */
export interface EngineUpgrade {
  /**
   * Engines on the way, for upgrades over so many releases that no single engine fits every UCP. One is only installed where it is needed.
   *
   * @minItems 1
   */
  through?: EngineStop[]
}
/**
 * An engine that is only passed.
 */
export interface EngineStop {
  /**
   * Its version, older than `docker.version`.
   */
  version: string
  /**
   * Packages with their versions, as the package manager spells them.
   *
   * @minItems 1
   *
   * Items: One package with its version.
   */
  packages: string[]
}
/**
 * Defaults for all SSH connections; a host can override them. What neither sets comes from OpenSSH's configuration on this machine for the host's address (`ssh -G ADDRESS`), then from the defaults here.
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
   * `strict`: a host whose key is not in `knownHosts` is refused. `accept-new`: its key is accepted on first contact and written to the first file; a changed key is still refused. Default: from OpenSSH's configuration (StrictHostKeyChecking; `no` means `accept-new` here), else `strict`.
   */
  hostKeys?: 'strict' | 'accept-new'
  /**
   * Which SSH client to use. `ssh2`: runbook's own. `openssh`: the `ssh` of this machine, with one master connection per host, for what only it can do: FIDO keys, user and host certificates, GSSAPI, PKCS#11.
   *
   * @default "ssh2"
   */
  transport?: 'ssh2' | 'openssh'
  /**
   * Passphrase of encrypted private keys. Default: asked at the terminal, once per key. A reference, never the secret itself: `env:NAME` (environment variable), `file:PATH` (relative to the playbook; a final line break is dropped), `age:PATH` (file encrypted with age to one of your identities), `cmd:COMMAND` (output of a password manager, run without a shell), `prompt:QUESTION` (asked at the terminal) or `${{ vars.NAME }}` (a secret variable).
   */
  passphrase?: string
  /**
   * Time limit for opening a connection. Unless this is set, `status` counts a host as unreachable if it accepts no TCP connection within 2.5 s; not so behind a jump host, or with `transport: openssh`.
   *
   * @default 15
   */
  connectTimeoutSeconds?: number
  /**
   * How commands get root privileges. `none`: the user already has what is needed (root, or a member of the docker group where that is enough). `nopasswd`: sudo without a password. `password`: sudo with `sudoPassword`.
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
 * All machines by name. The name is the machine's host name, as `docker node ls` shows it. Required, unless `hostsFrom` or an inventory has them. An entry without `address` adds its keys to a host of `hostsFrom`.
 */
export interface Hosts {
  [k: string]: HostSpec
}
/**
 * One machine that runbook reaches over SSH. Short form: its `address` alone.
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
   * Your own groups for this host. Its role in the cluster is set in `ucp`, `dtr` and `loadBalancer`. A single one needs no list.
   *
   * Items: Name of a group.
   */
  roles?: string[]
  /**
   * Site, zone or room that can fail as a whole. You are warned if one site has a majority.
   */
  site?: string
  /**
   * Private key to log in with: a path on this machine; `~/` is your home folder. Default: `ssh.identityFile`.
   */
  identityFile?: string
  /**
   * How commands get root privileges on this host. Default: `ssh.sudo`. `none`: the user already has what is needed (root, or a member of the docker group where that is enough). `nopasswd`: sudo without a password. `password`: sudo with `sudoPassword`.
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
   * Files with values (YAML or JSON), relative to the playbook. A later file wins over an earlier one. The encrypted values of a SOPS file become secrets.
   */
  varsFiles?: (
    | string
    | string[]
    | {
        /**
         * A file, whose text without the last line end is the value.
         */
        [k: string]: string
      }
  )[]
}
/**
 * Your own values, for conditions, `${{ vars.NAME }}` and templates. The nearest wins: `--set`, then the host, its roles, the playbook, `varsFiles`. Never write a secret here: list a SOPS file under `varsFiles`, or write `${{ secret("env:NAME") }}`.
 */
export interface Values {
  /**
   * A string, number, boolean, list or map. May refer to others, as in `${{ vars.base }}/data`. Left empty, it must be given elsewhere, for example with `--set`.
   */
  [k: string]: Json
}
/**
 * Hosts from a file that Terraform, OpenTofu or Ansible has written. Each output or group becomes a role of its hosts, and its name may stand for them in `managers`, `workers`, `dtr.replicas`, `registry.hosts` and `loadBalancer.hosts`.
 */
export interface HostsFrom {
  /**
   * What `tofu output -json`, `terraform output -json` or `ansible-inventory --list` has printed, relative to the playbook.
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
   * The key with the address, where the hosts of an output are objects with other keys than runbook's. No other key is read then.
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
 * Values that all hosts of a role have.
 */
export interface Roles {
  [k: string]: RoleSpec
}
/**
 * What the hosts of a role have in common.
 */
export interface RoleSpec {
  vars?: Values
  /**
   * Files with values (YAML or JSON), relative to the playbook. A later file wins over an earlier one. The encrypted values of a SOPS file become secrets.
   */
  varsFiles?: (
    | string
    | string[]
    | {
        /**
         * A file, whose text without the last line end is the value.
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
   * Version of the product with all three numbers, which is the tag of its image.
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
   * Hosts that join as workers for applications. Hosts of DTR replicas join by themselves and need not be listed.
   *
   * @minItems 0
   *
   * Items: Name of a host under `hosts`.
   */
  workers?: string[]
  /**
   * Nodes of the swarm that stay as they are though they are not hosts of this playbook, as Windows workers, by the name that `docker node ls` prints. `--prune` does not remove them.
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
   * Key that unlocks the swarm (`docker swarm unlock-key`), for when no manager can tell it: all are locked, as after a power cut, or their majority is lost. Default: asked at the terminal. A reference, never the secret itself: `env:NAME` (environment variable), `file:PATH` (relative to the playbook; a final line break is dropped), `age:PATH` (file encrypted with age to one of your identities), `cmd:COMMAND` (output of a password manager, run without a shell), `prompt:QUESTION` (asked at the terminal) or `${{ vars.NAME }}` (a secret variable).
   */
  unlockKey?: string
  /**
   * Additional names and addresses for the server certificate. The balancer's name and every manager's name and address are always included.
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
   * Values for keys of UCP's own configuration: section, then key. All other keys stay as they are.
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
   * Licence file, relative to the playbook. It replaces UCP's licence if it expires later; a registry that is installed already keeps its own copy (RB0898).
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
   * How many workers to upgrade at once. They are held back while the managers are upgraded (`--manual-worker-upgrade`), then follow in waves of this size, in the order of the playbook, hosts of replicas last; each wave waits until the one before is healthy. Default, and always below 3.2: the bootstrapper upgrades all workers itself.
   */
  workersAtOnce?: number
  /**
   * Pass `--force-recent-backup`. From 3.3 on, UCP refuses the upgrade unless it made a backup itself shortly before; this tells it that you have another one.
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
 * A swarm of plain Docker Engines, without UCP. A swarm that is there already is taken as it is.
 */
export interface SwarmSection {
  /**
   * Hosts that become managers: 1, 3, 5 or 7. The first one starts the swarm. A worker that is named here is promoted.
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
   * Nodes of the swarm that stay as they are though they are not hosts of this playbook, as Windows workers, by the name that `docker node ls` prints. `--prune` does not remove them.
   *
   * Items: Name of a node.
   */
  keepNodes?: string[]
  /**
   * Network interface by which the nodes reach each other, the same on every node. Default: the address under `hosts`. Counts when a node joins; a member keeps the address it joined with.
   */
  advertiseAddr?: string
  /**
   * Network interface for what containers send to each other, the same on every node. Default: that of `advertiseAddr`. Counts when a node joins; a member keeps what it joined with.
   */
  dataPathAddr?: string
  /**
   * UDP port for what containers send to each other. Set only when the swarm is started: another port than that of a running swarm is reported (RB0813).
   *
   * @default 4789
   */
  dataPathPort?: number
  /**
   * Address ranges that overlay networks are made from. They must not overlap the networks of the hosts. Set only when the swarm is started: other ranges than those of a running swarm are reported (RB0813).
   *
   * @minItems 1
   *
   * Items: A range in CIDR notation.
   */
  defaultAddrPool?: string[]
  /**
   * Size of each overlay network taken from `defaultAddrPool`, as the length of its mask. Set only when the swarm is started: another length than that of a running swarm is reported (RB0813).
   *
   * @default 24
   */
  defaultAddrPoolMaskLength?: number
  /**
   * Whether managers wait for a key whenever their engine restarts. Default: as it is. Any manager at work tells the key (`docker swarm unlock-key`), and backups contain it.
   */
  autolock?: boolean
  /**
   * Key that unlocks the swarm (`docker swarm unlock-key`), for when no manager can tell it: all are locked, as after a power cut, or their majority is lost. Default: asked at the terminal. A reference, never the secret itself: `env:NAME` (environment variable), `file:PATH` (relative to the playbook; a final line break is dropped), `age:PATH` (file encrypted with age to one of your identities), `cmd:COMMAND` (output of a password manager, run without a shell), `prompt:QUESTION` (asked at the terminal) or `${{ vars.NAME }}` (a secret variable).
   */
  unlockKey?: string
  /**
   * Labels and availability of nodes, by host. What is not named here stays as it is.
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
 * What one node of the swarm shall have.
 */
export interface SwarmNode {
  /**
   * Labels of the node, for constraints of services. Other labels stay.
   */
  labels?: {
    /**
     * Value of the label.
     */
    [k: string]: string
  }
  /**
   * Whether the node takes tasks: `active`, `pause` (no new ones) or `drain` (none, as for managers that only manage).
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
   * Whether it has no route to the outside.
   *
   * @default false
   */
  internal?: boolean
  /**
   * Its address range. Default: one of `defaultAddrPool`.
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
   * Version of the product with all three numbers, which is the tag of its image.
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
   * URL that clients use, `https://name[:port]`. Default: the balancer's name and port for DTR.
   */
  externalUrl?: string
  certificates?: Certificates
  /**
   * Whether `apply` brings the images along when `storage` names another folder, export or bucket. Pushes are refused during the last copy. Default: false, and such a change is refused until the images are there.
   */
  moveImages?: boolean
  /**
   * Additional flags for the installer, one per item, as in its manual. Flags that runbook sets itself are refused. They have no effect on a product that is installed already, except `--max-wait`, which counts for upgrades to MSR 2.8 and later. Every replica gets `--replica-rethinkdb-cache-mb`.
   *
   * Items: One flag, with its value after '='.
   */
  extraFlags?: string[]
}
/**
 * One DTR replica. Short form: its `host` alone.
 */
export interface Replica {
  /**
   * Host that runs it. It joins UCP as a worker.
   */
  host: string
  /**
   * Its id, 12 hex digits. Default: derived from the names of playbook and host, so that it is known before anything runs.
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
 * The open-source registry, CNCF Distribution, on hosts of its own: all members serve the same images from the shared storage under `storage`.
 */
export interface RegistrySection {
  /**
   * Hosts that run it. Any of them can serve every request, so two survive the loss of one.
   *
   * @minItems 1
   *
   * Items: Name of a host under `hosts`.
   */
  hosts: string[]
  /**
   * Version of the registry, compared by whole components: `2.8` is any 2.8.x.
   */
  version: string
  /**
   * Any long random text, which all members sign the state of uploads with. With a secret each, every push that reaches two members fails. A reference, never the secret itself: `env:NAME` (environment variable), `file:PATH` (relative to the playbook; a final line break is dropped), `age:PATH` (file encrypted with age to one of your identities), `cmd:COMMAND` (output of a password manager, run without a shell), `prompt:QUESTION` (asked at the terminal) or `${{ vars.NAME }}` (a secret variable).
   */
  secret: string
  /**
   * Port on the hosts.
   *
   * @default 5000
   */
  port?: number
  /**
   * URL that clients use, `https://name[:port]`. Default: the balancer's name and port for the registry, or the first host; members then answer with relative URLs, which also work behind a proxy that ends TLS.
   */
  externalUrl?: string
  certificates?: Certificates
  users?: RegistryUsers
  /**
   * Number of the user that the registry runs as, 0 for root. It is the same on all hosts, because files in a shared folder belong to numbers, not names.
   *
   * @default 5000
   */
  uid?: number
  mirrorOf?: MirroredRegistry
  /**
   * Runs the registry in a container of this image, on hosts with Docker Engine, whatever their distribution. Default: the package `docker-registry` of Debian and Ubuntu. Without a `docker` section, the engines must already be installed.
   */
  image?: string
  tokenServer?: TokenServer
  /**
   * Whether clients are redirected to the object store for layers. That relieves the members, but every client must reach the store and trust its certificate. Default: true for Amazon S3; false for S3 with an `endpoint` and for Swift.
   */
  redirect?: boolean
  /**
   * Whether `apply` brings the images along when `storage` names another folder, export or bucket. Pushes are refused during the last copy. Default: false, and such a change is refused until the images are there.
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
 * Who may log in, with their passwords. All of them may pull and push everything. Without users, anybody may.
 */
export interface RegistryUsers {
  /**
   * The password. A reference, never the secret itself: `env:NAME` (environment variable), `file:PATH` (relative to the playbook; a final line break is dropped), `age:PATH` (file encrypted with age to one of your identities), `cmd:COMMAND` (output of a password manager, run without a shell), `prompt:QUESTION` (asked at the terminal) or `${{ vars.NAME }}` (a secret variable).
   */
  [k: string]: string
}
/**
 * Another server says who may pull and push what: clients get a token there. In place of `users`.
 */
export interface TokenServer {
  /**
   * URL at which clients ask for tokens.
   */
  realm: string
  /**
   * Name by which the token server knows this registry.
   */
  service: string
  /**
   * Name that the server signs its tokens with.
   */
  issuer: string
  /**
   * Certificates of the keys that sign tokens, or of their authority: a PEM file, relative to the playbook.
   */
  rootCertBundle?: string
  /**
   * Keys that sign tokens, as a JSON Web Key Set: a file, relative to the playbook. From version 3 on, beside `rootCertBundle` or in its place.
   */
  jwks?: string
  /**
   * User as whom runbook checks every member. It has to be allowed to pull and push `runbook/check`.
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
   * Mount options. NFS 4 needs `nfsvers=4`. The open-source registry adds `lookupcache=positive` unless they set that cache, so that each member sees a new layer at once. DTR gets them unchanged; without them, an installed DTR keeps its mount as it is.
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
   * Access key. If this and `secretKey` are absent, the instance's role is used. A reference, never the secret itself: `env:NAME` (environment variable), `file:PATH` (relative to the playbook; a final line break is dropped), `age:PATH` (file encrypted with age to one of your identities), `cmd:COMMAND` (output of a password manager, run without a shell), `prompt:QUESTION` (asked at the terminal) or `${{ vars.NAME }}` (a secret variable). A registry that is installed already keeps the value it was given: change it in its own settings too.
   */
  accessKey?: string
  /**
   * Secret key. A reference, never the secret itself: `env:NAME` (environment variable), `file:PATH` (relative to the playbook; a final line break is dropped), `age:PATH` (file encrypted with age to one of your identities), `cmd:COMMAND` (output of a password manager, run without a shell), `prompt:QUESTION` (asked at the terminal) or `${{ vars.NAME }}` (a secret variable). A registry that is installed already keeps the value it was given: change it in its own settings too.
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
   * Key of the account. A reference, never the secret itself: `env:NAME` (environment variable), `file:PATH` (relative to the playbook; a final line break is dropped), `age:PATH` (file encrypted with age to one of your identities), `cmd:COMMAND` (output of a password manager, run without a shell), `prompt:QUESTION` (asked at the terminal) or `${{ vars.NAME }}` (a secret variable). A registry that is installed already keeps the value it was given: change it in its own settings too.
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
   * JSON key of the service account. A reference, never the secret itself: `env:NAME` (environment variable), `file:PATH` (relative to the playbook; a final line break is dropped), `age:PATH` (file encrypted with age to one of your identities), `cmd:COMMAND` (output of a password manager, run without a shell), `prompt:QUESTION` (asked at the terminal) or `${{ vars.NAME }}` (a secret variable). A registry that is installed already keeps the value it was given: change it in its own settings too.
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
   * User of the store. A registry that is installed already keeps the value it was given: change it in its own settings too.
   */
  username: string
  /**
   * Password of the user. A reference, never the secret itself: `env:NAME` (environment variable), `file:PATH` (relative to the playbook; a final line break is dropped), `age:PATH` (file encrypted with age to one of your identities), `cmd:COMMAND` (output of a password manager, run without a shell), `prompt:QUESTION` (asked at the terminal) or `${{ vars.NAME }}` (a secret variable). A registry that is installed already keeps the value it was given: change it in its own settings too.
   */
  password: string
  /**
   * Container. It must exist.
   */
  container: string
  /**
   * Project (tenant) that the container belongs to. Version 3 of the identity service needs it. A registry that is installed already keeps the value it was given: change it in its own settings too.
   */
  tenant?: string
  /**
   * Domain of user and project. Version 3 of the identity service needs it. A registry that is installed already keeps the value it was given: change it in its own settings too.
   */
  domain?: string
  /**
   * Region, if the store has several. A registry that is installed already keeps the value it was given: change it in its own settings too.
   */
  region?: string
}
/**
 * HAProxy or NGINX, configured by runbook on hosts of the playbook.
 */
export interface ManagedBalancer {
  /**
   * Which program. HAProxy checks each member's health; open-source NGINX only notices refused connections.
   */
  kind: 'haproxy' | 'nginx'
  /**
   * Hosts that run it, all with the same configuration.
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
 * The balancer's frontend for one product. Short form: its `name` alone.
 */
export interface FrontendSpec {
  /**
   * Name that clients use. The product's certificate contains it.
   */
  name: string
  /**
   * Port that clients use. If another product has 443 at the same address, the default is 8443 for UCP, and 5000 for the open-source registry beside DTR.
   *
   * @default 443
   */
  port?: number
  /**
   * Address the balancer listens on: '*' or one of its own. UCP and DTR never share a port on one address.
   *
   * @default "*"
   */
  bind?: string
}
/**
 * The balancer's frontend for DTR, and the servers behind it. Short form: its `name` alone.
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
   * Address the balancer listens on: '*' or one of its own. UCP and DTR never share a port on one address.
   *
   * @default "*"
   */
  bind?: string
  /**
   * Members of the open-source registry that serve DTR's clients in its place, as address:port by their names. `runbook migrate` says what to write.
   */
  servedBy?: {
    /**
     * Address and port of the member.
     */
    [k: string]: string
  }
}
/**
 * A balancer that runbook does not manage, but changes with your commands.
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
   * Adds a member to the pool of a product. A list of arguments, run without a shell. {product}, {host}, {address} and {port} are replaced.
   *
   * @minItems 1
   *
   * Items: One argument.
   */
  add: string[]
  /**
   * Removes a member from the pool of a product. A list of arguments, run without a shell. {product}, {host}, {address} and {port} are replaced.
   *
   * @minItems 1
   *
   * Items: One argument.
   */
  remove: string[]
  /**
   * Prints the members of a product's pool, one host name per line. A list of arguments, run without a shell. {product}, {host}, {address} and {port} are replaced.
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
 * The applications on the swarm, by the names of their stacks. They are deployed in this order.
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
   * Variables whose values are secret. They may be used under `environment` only, where `docker service inspect` shows them; prefer `secrets`.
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
   * What becomes of the data in each volume, by its key in the Compose files, or for a bind mount by its path on the node. With a `backup` section, a volume or writable bind mount that is not listed is refused (RB0526).
   */
  volumes?: {
    [k: string]: StackVolume
  }
  /**
   * How a client uses the stack: a URL that answers with a status below 400, or a shell command that exits with 0, within 10 seconds. A manager tries it after each change and for `status`, so it must be harmless.
   */
  client?: string
  /**
   * Commands such as a migration, by service. When a release gives the service new tasks, its command runs once before any task is replaced: in the new image, with the service's variables, secrets, networks and volumes. If it fails, nothing is released.
   */
  beforeRelease?: {
    /**
     * A line for the image's `sh`, which replaces the entrypoint. Or a list, which the entrypoint gets in place of the service's `command`.
     *
     * @minItems 1
     */
    [k: string]: string | string[]
  }
  keep?: StackKeep
  /**
   * How long all services may take until their new tasks run and are healthy, and how long each command under `beforeRelease` may take.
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
   * User there.
   */
  username: string
  /**
   * Password or access token there. A reference, never the secret itself: `env:NAME` (environment variable), `file:PATH` (relative to the playbook; a final line break is dropped), `age:PATH` (file encrypted with age to one of your identities), `cmd:COMMAND` (output of a password manager, run without a shell), `prompt:QUESTION` (asked at the terminal) or `${{ vars.NAME }}` (a secret variable).
   */
  password: string
}
/**
 * Exactly one of `database`, `copy`, `dump`, `elsewhere` and `disposable`. A bind mount is named by its path, of letters, digits and `_ . / @ + -`; for a single file, mount its folder. With a `backup` section, a writable one without a decision is refused (RB0526), unless it is a socket or lies in /dev, /proc, /run, /sys, /tmp or /var/log.
 */
export interface StackVolume {
  /**
   * The database that keeps its files in the volume. A server is dumped in its container, with all its databases and users, and with the login from the official image's variables. For `sqlite`, the node needs `sqlite3`. In a restore, the image's init scripts run first, and the dump replaces their data. The accounts that the service's variables name get their present passwords. An inventory of the server follows the dump in its file, as lines that begin with `--` or `#`; remove them before you give the file to `mongorestore` yourself.
   */
  database?: 'postgresql' | 'mariadb' | 'mysql' | 'redis' | 'valkey' | 'mongodb' | 'sqlite'
  /**
   * Stream the volume's files into each backup. Without `stop`, a file that changes meanwhile may be torn. Keeps owners, modes, times (in whole seconds, from 1970 to 2242), links, sparse files and extended attributes, but no sockets. The node needs GNU tar.
   */
  copy?: true
  /**
   * With `copy`: stop the volume's services during the copy and the dumps of the stack's databases, so that all are from one moment. They start again after a failure, after Ctrl-C, or once nothing was read or sent for 90 seconds; if runbook is killed, `resume` starts them.
   */
  stop?: boolean
  /**
   * A shell command that runs in the service's container, and prints the data on standard output. If it fails, prints nothing or is cut off, the backup stays incomplete. A pipe fails with any of its parts. While services are stopped for the backup, a dump may print nothing for more than 90 seconds only if its container is busy or it writes to standard error. The stack's secrets are masked in its messages; if runbook cannot read one without a prompt, all messages are withheld.
   */
  dump?: string
  /**
   * With `dump`: a shell command that reads the dump on standard input. It runs in a copy of the service with an empty volume.
   */
  load?: string
  /**
   * With `dump` or a database server: a shell command that prints one number, such as the rows of the main table. Backups and restores compare it. Default: all rows of a `database`, or else the dump's size.
   */
  count?: string
  /**
   * With `dump` or a database server: the service in which the commands run, if several mount the volume.
   */
  service?: string
  /**
   * The data outlives the cluster by other means. Say which: backups quote it.
   */
  elsewhere?: string
  /**
   * The data is not worth keeping, as in a cache. Its service may move to any node.
   */
  disposable?: true
}
/**
 * Values that somebody else changes, and that `apply` leaves as they are on the swarm.
 */
export interface StackKeep {
  /**
   * Variables that keep the value of the last release, unless `--set` gives one. The playbook's value is for the first release. Without this key, a released value stays until the playbook's value changes.
   *
   * Items: A key of `variables`.
   */
  variables?: string[]
  /**
   * Services whose number of replicas is left to an autoscaler. The Compose file's number is for a new service.
   *
   * Items: A service of the Compose files.
   */
  replicas?: string[]
}
/**
 * Services that custom steps install, by name. Steps that restart, upgrade or reboot their members go one member at a time, and are refused if they would cost the quorum.
 */
export interface CustomServices {
  [k: string]: CustomServiceSection
}
/**
 * One service: where its members run, how many it needs, and how to ask them. Its commands run on each member's host.
 */
export interface CustomServiceSection {
  /**
   * Hosts or roles of the members. Default: all hosts, or in a file of steps those of the step that uses it. A single one needs no list.
   *
   * @minItems 1
   *
   * Items: Name of a host or role.
   */
  hosts?: string[]
  /**
   * The systemd units of a member. Default: the name of the service. A single one needs no list.
   *
   * @minItems 1
   *
   * Items: Name of a unit.
   */
  unit?: string[]
  /**
   * The packages whose upgrade restarts a member. A final `*` stands for any ending. Default: all whose names begin with the name of a unit. A single one needs no list.
   *
   * @minItems 1
   *
   * Items: Name of a package.
   */
  packages?: string[]
  /**
   * How many members must be healthy: `majority`, `one` or a number. With `each`, every host is a service of its own, called NAME-HOST.
   *
   * @default "majority"
   */
  needs?: string | number
  /**
   * Ends with 0 if this member is healthy. It only reads, and has 10 seconds. A text for `sh`. May contain `${{ … }}`.
   */
  healthy: string
  /**
   * Ends with 0 if this member leads. The leader goes down last. It only reads, and has 10 seconds. A text for `sh`. May contain `${{ … }}`.
   */
  leader?: string
  /**
   * Makes another member the leader. Runs on the leader before it goes down or leaves. If that still leads after `withinSeconds`, the run stops and it stays up. A text for `sh`. May contain `${{ … }}`.
   */
  handOver?: string
  /**
   * Prints the id of the cluster that this member's data belongs to, or nothing if it has no data. Members must print the same. It also runs on a stopped member, where it may fail. It only reads, and has 10 seconds. A text for `sh`. May contain `${{ … }}`.
   */
  identity?: string
  /**
   * Starts this member as the first, for a service whose members cannot simply start together. Runs on one member, while all are stopped. Needs `position`. A text for `sh`. May contain `${{ … }}`.
   */
  bootstrap?: string
  /**
   * Prints a whole number that says how far this stopped member's data is, or nothing if it has no data. The member with the highest runs `bootstrap`. A text for `sh`. May contain `${{ … }}`.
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
   * How long a member may take to become healthy, or to hand over.
   *
   * @default 120
   */
  withinSeconds?: number
  /**
   * Your own procedure for a lost quorum, such as a link or a command. `status` names it, and never runs it.
   */
  whenLost?: string
}
/**
 * How the service lists its members, and how one joins and leaves when `hosts` changes.
 */
export interface ServiceMembers {
  /**
   * Prints the host name or the address of each member, as the playbook has it, and nothing else. Runs on a healthy member. It only reads, and has 10 seconds. A text for `sh`. May contain `${{ … }}`.
   */
  list: string
  /**
   * Makes the service accept this host. Runs on the new member, while that is stopped and empty. `$PEER` is the address of a healthy member. Needs `remove`. A text for `sh`. May contain `${{ … }}`.
   */
  add?: string
  /**
   * Makes the service forget `$MEMBER`, a word that `list` has printed. Runs on a healthy member. Without `add`, only for members that have left the playbook. A text for `sh`. May contain `${{ … }}`.
   */
  remove?: string
}
/**
 * How a client uses the service, for `apply`, `status` and drills. A text alone is `read`.
 */
export interface ServiceClient {
  /**
   * Ends with 0 if the service answers. With `write`, it prints the value of `$KEY`, or nothing if there is none. It only reads, and has 10 seconds. A text for `sh`. May contain `${{ … }}`.
   */
  read: string
  /**
   * Stores any value under `$KEY`. Only drills run it, to measure lost writes. A text for `sh`. May contain `${{ … }}`.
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
   * With `copy`: stop that member meanwhile.
   */
  stop?: true
  /**
   * Prints the data of a healthy member, or writes it to the file `$DUMP`. A text for `sh`. May contain `${{ … }}`.
   */
  dump?: string
  /**
   * Reads a dump from its input, or from the file `$DUMP`. Without `folder` it runs once, while the service is healthy. A text for `sh`. May contain `${{ … }}`.
   */
  load?: string
  /**
   * With `dump`: the folder with the data. A restore then stops all members, empties this folder and, without `live`, runs `load` on each. May contain `${{ … }}`.
   */
  folder?: string
  /**
   * With `folder`: `load` needs a running service, as for SQL. A restore then empties the folder on all members, starts the service anew and runs `load` once.
   */
  live?: true
  /**
   * With `live`: deletes what the service keeps outside its folder. A restore runs it once, while all members are stopped and empty. A text for `sh`. May contain `${{ … }}`.
   */
  reset?: string
  /**
   * With `folder` and `count`: starts one server alone on that folder, and returns once it answers. `backup trial` runs it with `load` and `count`, cut off from the live member. A text for `sh`. May contain `${{ … }}`.
   */
  trial?: string
  /**
   * With `dump`: prints a number, such as that of the rows, by which a shrunken backup or a failed load is noticed. A text for `sh`. May contain `${{ … }}`.
   */
  count?: string
  /**
   * Where the data is backed up instead.
   */
  elsewhere?: string
  /**
   * The data is not worth a backup.
   */
  disposable?: true
}
/**
 * A bucket in Amazon S3 or a compatible store. If the store refuses the bucket's name in the path, as Alibaba OSS and Tencent COS do, runbook puts it into the host name. The keys need s3:ListBucket, GetObject, PutObject and AbortMultipartUpload; without DeleteObject, `keep` only warns. With versioning or Object Lock, `keep` only hides old backups: a lifecycle rule for noncurrent versions frees the space. With s3:ListBucketMultipartUploads, the next backup removes the parts of a killed upload. A file may have 48.8 TiB at Amazon, a volume or dump 8 TiB. An upload holds one part in memory: 64 MB at most, or 1/9000 of a larger file. For a volume or dump, whose size is not known, twice the data on its host's fullest local disk counts, or 5 TiB if that is less. Up to that size, the parts are equal, as Cloudflare R2 requires. Uploads are retried for five minutes, and downloads continue where they stopped.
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
   * Session token that belongs to temporary keys. A reference like `secretKey`, never the secret itself. The keys must outlast the backup.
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
   * `backup create` also test-restores the new backup's volumes and services, and fails if one cannot be restored.
   */
  trial?: boolean
  keep?: BackupKeep
  /**
   * With false, a backup stops no engine, and so leaves out the swarm's raft log. After the loss of all managers, a restore then makes a new swarm from the playbook, without earlier releases, and without the secrets and node labels that were made by hand.
   *
   * @default true
   */
  stopEngine?: boolean
  /**
   * The manager whose swarm state is archived; its engine is stopped meanwhile. That state can be restored only at the same address. Default: of those that do not lead, the one with the fewest pinned services.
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
   * Folder on the hosts for archives until they are in the store. It needs room for the largest one. From there they are streamed through the controller, in about 120 MB of memory, or 220 MB with a bucket.
   *
   * @default "/var/lib/runbook/backup"
   */
  spool?: string
  restic?: ResticSection
  images?: BackupImages
}
/**
 * Where backups are stored: exactly one of the three.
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
 * A folder on a host of this playbook, on a disk that outlives the others.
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
 * Encrypt each archive with age before it leaves this machine. Archives contain private keys and the unlock key. `runbook new key` makes a key, which is tested before a backup starts. Backups from before this setting can still be restored.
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
 * Hosts send images, volumes and dumps straight into a restic repository, which stores only what is new. The rest of each backup goes into `to` and into the repository, which is therefore a whole backup. The first backup creates the repository.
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
 * restic for hosts whose distribution has none from 0.18 on: the executable, plain or packed with bzip2. Give `url` or `file`.
 */
export interface ResticProgram {
  /**
   * Address from which hosts download it. With `bundle`, `runbook bundle` does that for them.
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
 * How the images are kept, since DTR's own backups do not contain them: exactly one of the three. Default for an open-source registry on a folder or NFS: `copy`.
 */
export interface BackupImages {
  /**
   * Add the images to the backup as an archive, through the disk of the replica's host, which needs room for them. For local and NFS storage.
   */
  copy?: true
  snapshot?: BackupSnapshot
  /**
   * The images outlive the cluster by other means (a versioned bucket, a mirrored array). Say which: the backup quotes it.
   */
  elsewhere?: string
}
/**
 * One command that takes a snapshot of the image store, and one that restores it.
 */
export interface BackupSnapshot {
  /**
   * Host that runs the commands.
   */
  host: string
  /**
   * Takes the snapshot. A list of arguments, run without a shell. {set} is replaced by the name of the backup.
   *
   * @minItems 1
   *
   * Items: One argument.
   */
  command: string[]
  /**
   * Restores the snapshot. A list of arguments, run without a shell. {set} is replaced by the name of the backup.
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
   * What the value means. A terminal asks with these words.
   */
  description: string
  /**
   * The type of the value.
   *
   * @default "string"
   */
  type?: 'string' | 'integer' | 'number' | 'boolean'
  /**
   * The value if none is given. An input with a default is not asked for.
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
 * A command that only reads, and what its output is. Its texts may use `vars`, `host`, `hosts` and `roles`.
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
   * The host to ask, for all hosts. Default: each host is asked for itself.
   */
  host?: string
  /**
   * The value if the command fails. Without it, a failing command refuses the plan where the fact is used.
   */
  default?: Json
  /**
   * What the output is. `text`: one text, without surrounding white space. `lines`: a list of texts, without empty ones. `json`: any value. Default: `text`.
   */
  format?: 'text' | 'json' | 'lines'
  /**
   * The output is secret: it is read just before each use and never stored. It can stand where `secret(…)` can: in a command's `env` and `stdin`, a file's `content` and a template's variables. Default: false.
   */
  secret?: boolean
  /**
   * The step, group or product that has to be done before the command can tell anything. It is then asked just before each use: in `when`, a command's `argv`, `env` and `stdin`, a file's `content` and a template's variables. Default: it is asked when the plan is made.
   */
  after?: string
}
/**
 * One step of your own: a name, where and when it runs, and exactly one action, or `steps`.
 */
export interface CustomStep {
  /**
   * What it is for, as shown in plans. Must be unique: with the host it forms the step's id. Only a step with `uses` may go without.
   */
  name?: string
  /**
   * What waits for this step: a product (docker, ucp, storage, dtr, loadBalancer) or a kind of step as shown in a plan.
   */
  before?: string
  /**
   * What this step waits for: a product (docker, ucp, storage, dtr, loadBalancer) or a kind of step as shown in a plan. With neither `before` nor `after`, it comes after everything.
   */
  after?: string
  /**
   * Hosts or roles it runs on: manager, worker, dtr, loadBalancer, or your own, or `${{ vars.NAME }}`. Default: all hosts. A single one needs no list.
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
   * Makes the step once for each entry of a list or map, for example `${{ vars.users }}`, worked out for each host. It may come from an earlier step, as in `${{ lines(facts.found) }}`. The step reads the entry as `item`, and that of a map as `item.key` and `item.value`.
   */
  forEach?: NonNullable<Json>
  /**
   * What it may cost. `interrupts`: a service is unavailable for a while. `irreversible`: it cannot be undone. A step that deletes (`state: absent`, `prune`, `replaces`) is always irreversible.
   */
  risk?: 'none' | 'interrupts' | 'irreversible'
  /**
   * How often the step is tried again when it has failed. A group or step file begins again on the host that failed, but never repeats an irreversible step, a `pause`, a request that is not `repeatable`, or a step that takes a member down.
   */
  retries?: number
  /**
   * With `retries`: the pause before each new try. Default: 5.
   */
  retryDelaySeconds?: number
  /**
   * Words by which `--tags` and `--skip-tags` choose this step, or all steps of this group. A step tagged `always` is chosen by any `--tags`, and one tagged `never` runs only if another of its tags is asked for.
   */
  tags?: string[] | string
  /**
   * Whether the step or group runs on only one of its hosts: the first that the run does not leave out.
   *
   * @default false
   */
  once?: boolean
  /**
   * On a step with `steps`: how many hosts, or which share of them, go through all its steps before the next hosts begin. Default: all.
   */
  atOnce?: number | string
  register?: Register
  /**
   * On a step with `steps`: whether each of them waits until the one before it has ended on all hosts. With `false`, only some do, such as the step after a `waitFor`. With `never`, only a step with other hosts does.
   *
   * @default false
   */
  lockstep?: true | false | 'never'
  /**
   * On a step with `steps`: on how many of its hosts, or which share of them, it may fail before everything stops. The others continue, and the run ends with exit code 15. Default: 0.
   */
  mayFail?: number | string
  /**
   * With `atOnce`: a condition, written like `when`. The batches with a host on which it holds go last. It cannot use a value that is read during the run. Default: none.
   */
  last?: string
  /**
   * With a `drain` of HAProxy: how long open sessions get to end. After that, the run warns and continues.
   *
   * @default 30
   */
  drainSeconds?: number
  drain?: Drain
  /**
   * Names of earlier steps. This one is due when one of them has changed something: on this host if they run here, else on any. What is due is noted on the host, so nothing loses it. Goes with `command`, `reboot`, a `service` that is `restarted`, `reloaded` or `completed`, a group and `uses`. A step inside a step file is named as in plans: `nginx: Settings`. A single one needs no list.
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
   * A question that is asked before the step does its work, for each host and item. The answer is `yes`, `skip` or `stop`. May contain `${{ … }}`.
   */
  confirm?: string
  pause?: PauseAction
  /**
   * A file with steps, relative to this one or in a git repository, in place of an action. It has `steps`, and `vars` with its parameters and their defaults. Its steps see only those values. It may return `outputs`. The name of the step is by default that of the file.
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
   * On a group, or at the top of a step file: the values that `register` gives to the later steps. May contain `${{ … }}`.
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
   * With `forEach`: the most items that the list may have on a host. With more, no item runs. Default: 100 for a list that is read during the run, and no limit for others.
   */
  maxItems?: number
  /**
   * On a step with `rescue`: whether the run goes on, and can succeed, once the `rescue` steps have succeeded. A step whose outcome is unknown is never rescued.
   *
   * @default false
   */
  continueAfterRescue?: boolean
  /**
   * On a step with `steps`: steps for each host that began the group and did not finish it, after a failure or Ctrl-C. The run still fails, unless `continueAfterRescue` is set. They cannot have `rescue` or `always` themselves.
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
   * Steps that belong together, in place of an action. They share `hosts`, `when`, `forEach`, `before` and `after` of this one.
   *
   * @minItems 1
   */
  steps?: CustomStep[]
}
/**
 * Keeps the output of a `command`, the answer to an `http` request, or the `outputs` of a group or step file, as `facts.NAME` for the later steps of this run. After a loop, that is a map with an entry for each item. If the step has one host, all hosts read its output; otherwise each reads its own. Short form: its `name` alone.
 */
export interface Register {
  /**
   * The name of the fact.
   */
  name: string
  /**
   * How the output is read.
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
   * The value where the step was skipped. Without it, a step that needs the value fails.
   */
  default?: string
}
/**
 * A command: a list of arguments, or text for `sh`. Short form: the text of `shell` alone.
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
 * A command that only reads, so it can run at any time. Exit code 0 means success. Short form: the text of `shell` alone.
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
 * Tests the new text before it takes the file's place. `${{ file }}` is the path where it finds it. If the command fails, the step fails and the old file stays as it was. It has 30 seconds. Short form: the text of `shell` alone.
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
   * Permissions in octal, quoted. Default: an existing file keeps its mode, and a new one gets 0644. A file with a secret gets 0600 if it is new, and is left to its owner if it was open to all users.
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
 * Where packages come from besides the distribution: a source for apt, dnf, yum or zypper, with its key.
 */
export interface PackageSourceAction {
  /**
   * Name of its file: small letters, digits and `-`. May contain `${{ … }}`.
   */
  name: string
  /**
   * Whether it should be there.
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
   * Install packages from this source although nobody has signed them. Whoever can change the source, or the way to it, then gets root on the host.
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
 * What to remove. Nothing is removed just because the playbook does not mention it: name it here, or use `apply --prune` to remove everything that left the playbook; what `ucp.keepNodes` names stays.
 */
export interface Absent {
  /**
   * Ids of DTR replicas to remove, besides those on the nodes in `absent.nodes`: unwanted or dead members, ghosts, and remains of replicas that the registry does not know.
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
 * One finding that is known and accepted here. It is still shown, as a note with this reason.
 */
export interface Acceptance {
  /**
   * Code of the finding. `runbook explain CODE` says whether it can be accepted.
   */
  code: string
  /**
   * Why, for the next reader.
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
 * When support of a version ends, where the vendor has moved the date or runbook knows none: product and line (UCP or MKE, DTR or MSR, Docker or MCR), and the day. `status` tells it.
 */
export interface SupportDates {
  /**
   * The day as YYYY-MM-DD.
   */
  [k: string]: string
}
