# Every request that runbook sends to the APIs of UCP and DTR, with the fields that it sends and reads. The tests here hold
# src, the stand-ins and the simulator against it. The standard registry API (/v2/, tokens) is tested on real Distribution instead.
#
# operation  the call's name in the vendor's API description, in the repository docker/docs. It is the source of the row.
#              UCP, and /enzi/v0 of DTR: reference/ucp/3.2/api/main.js
#              DTR:                      reference/dtr/2.7/api/dtr-swagger-2.6.json
# status     of a success; 200 if absent.   missing: the status if the path's last name does not exist
# sends      fields of the body, each with a sample.   query: parameters, likewise
# reads      fields of the answer, each with its type or its values. `*` is any entry of a list or map; `?` marks a field that may be absent
# paging     header: pageSize (default 10) and pageStart. The header X-Next-Page-Start is known only from goharbor/harbor, src/pkg/reg/adapter/dtr
#            body: limit and start, with nextPageStart in the answer
# elsewhere  what the description does not cover, with its own source
# imitated   what answers the call. The simulator replaces most scripts as a whole, and then has no HTTP answer to compare
#
# The descriptions call nearly all fields of a body required. The manual's own examples send single fields, and so does runbook.

UCP GET /_ping:
  operation: Ping
  imitated: [stand-in, simulator]
UCP GET /ca:
  elsewhere: { source: Mirantis/launchpad }
  imitated: [stand-in, simulator]
UCP POST /auth/login:
  operation: Login
  sends: { username: admin, password: secret }
  reads: { auth_token: string }
  imitated: [stand-in]
UCP GET /api/ucp/config-toml:
  operation: Get Config TOML
  reads:
    scheduling_configuration.enable_admin_ucp_scheduling: boolean
    trust_configuration.require_content_trust?: boolean
    registries.hostAddress?: string
  elsewhere:
    source: docker/docs ee/ucp/admin/configure/ucp-configuration-file.md, also for the sections, which the description spells as in JSON
    reads: { cluster_config.pod_cidr: string, registries.host_address: string }
  imitated: [stand-in, simulator]
UCP PUT /api/ucp/config-toml:
  operation: PUT Config TOML
  imitated: [stand-in]
UCP POST /api/config/license:
  status: 202
  elsewhere:
    source: public install scripts for UCP 1 and 2. The status and the form for a JWT are unknown; runbook accepts any success
    sends: { auto_refresh: true, license_config: { key_id: k, authorization: a } }
  imitated: [stand-in]
UCP POST /api/ucp/backup:
  operation: CreateBackup
  reads: { backupId: string }
  elsewhere:
    source: docker/docs ee/admin/backup/back-up-ucp.md
    sends: { passphrase: '', noPassphrase: true, fileName: ucp.tar, includeLogs: false, hostPath: /none }
  imitated: [stand-in]
UCP GET /api/ucp/backup/{backup}:
  operation: GetBackup
  missing: 404
  reads: { backupState: [IN_PROGRESS, SUCCESS, FAILED], nodeLocation: string }
  elsewhere: { source: docker/docs ee/admin/backup/back-up-ucp.md for the states and the 404 }
  imitated: [stand-in]

DTR GET /_ping:
  elsewhere:
    source: docker/docs ee/dtr/admin/configure/use-a-load-balancer.md
    reads: { Healthy: boolean, Error: string }
  imitated: [stand-in, simulator]
DTR GET /ca:
  elsewhere: { source: docker/docs ee/dtr/user/access-dtr/index.md }
  imitated: [stand-in, simulator]
DTR GET /api/v0/meta/cluster_status:
  operation: GetClusterStatus
  reads: { replica_health.*: string, replica_timestamp.*: string, replica_readonly.*: boolean }
  elsewhere:
    source: rethinkdb/docs 4-admin/system-tables.md and system-issues.md; docker/docs ee/dtr/admin/monitor-and-troubleshoot/index.md
    reads:
      current_issues?: object
      rethink_system_tables.current_issues.*.type?: string
      rethink_system_tables.current_issues.*.critical?: boolean
      rethink_system_tables.current_issues.*.description?: string
      rethink_system_tables.server_status.*.name: string
      rethink_system_tables.server_status.*.network.connected_to: object
      rethink_system_tables.table_config.*.shards.*.replicas.*: string
      rethink_system_tables.table_status.*.shards.*.replicas.*.server: string
      rethink_system_tables.table_status.*.status.all_replicas_ready: boolean
      rethink_system_tables.table_status.*.status.ready_for_writes: boolean
  imitated: [stand-in, simulator]
DTR GET /api/v0/meta/features:
  operation: GetFeatures
  reads: { ucpHost: string }
  imitated: [stand-in, simulator]
DTR GET /api/v0/meta/settings:
  operation: GetSettings
  reads:
    dtrHost: string
    createRepositoryOnPush: boolean
    readOnlyRegistry: boolean
    replicaSettings.*.node: string
    replicaSettings.*.HTTPPort: number
    replicaSettings.*.HTTPSPort: number
    webTLSCert: string
    webTLSCA: string
    storageVolume: string
    nfsHost: string
    nfsPath: string
  imitated: [stand-in, simulator]
DTR POST /api/v0/meta/settings:
  operation: UpdateSettings
  status: 202
  sends: { readOnlyRegistry: false }
  imitated: [stand-in, simulator]
DTR GET /api/v0/admin/settings/registry:
  elsewhere:
    source: DTR's release notes name the call. No answer was found, so Distribution's section `storage` is looked for in two places
    reads: { storage: object, config.storage?: object }
  imitated: [stand-in, simulator]
DTR PUT /api/v0/admin/settings/registry:
  status: 202
  elsewhere:
    source: DTR's release notes, from 2.6.6. The status is unknown; runbook accepts any success
    sends: { keep_metadata: true, storage: { s3: { bucket: images } } }
  imitated: [stand-in, simulator]
DTR PUT /api/v0/admin/settings/registry/simple:
  status: 202
  elsewhere:
    source: public install scripts for DTR 2.2 to 2.5, which accept any success, as runbook does
    sends: { storage: { s3: { bucket: images } } }
  imitated: [stand-in, simulator]
DTR GET /api/v0/jobs:
  operation: ListJobs
  query: { action: metadatastoremigration, worker: any, running: any }
  reads: { jobs.*.status: [done, waiting, running, canceled, errored] }
  imitated: [simulator]
DTR GET /api/v0/repositories:
  operation: ListRepositories
  paging: header
  reads:
    repositories.*.namespace: string
    repositories.*.name: string
    repositories.*.namespaceType: [organization, user]
    repositories.*.shortDescription: string
    repositories.*.visibility: [public, private]
    repositories.*.scanOnPush: boolean
    repositories.*.immutableTags: boolean
    repositories.*.tagLimit: number
  imitated: [stand-in, simulator]
DTR POST /api/v0/repositories/{namespace}:
  operation: CreateRepository
  status: 201
  missing: 404
  sends: { name: new, shortDescription: '', visibility: private, enableManifestLists: true }
  imitated: [stand-in]
DTR GET /api/v0/repositories/{namespace}/{name}:
  operation: GetRepository
  missing: 404
  reads: { visibility: [public, private], tagLimit: number }
  imitated: [stand-in]
DTR GET /api/v0/repositories/{namespace}/{name}/tags:
  operation: ListRepoTags
  paging: header
  missing: 404
  reads: { '*.name': string, '*.digest': string, '*.updatedAt': string }
  imitated: [stand-in]
DTR GET /api/v0/repositories/{namespace}/{name}/manifests:
  operation: ListRepoManifests
  paging: header
  reads: { '*.digest': string }
DTR GET /charts/{namespace}/{name}/index.yaml:
  elsewhere:
    source: the release notes of MSR 2.9.0; the format is Helm's
    reads: { entries.*.*.version: string }
DTR GET /api/v0/repositories/{namespace}/{name}/pruningPolicies:
  operation: ListRepoPruningPolicies
  paging: header
  reads:
    '*.enabled': boolean
    '*.rules.*.field': string
    '*.rules.*.operator': string
    '*.rules.*.values.*': string
DTR GET /api/v0/repositories/{namespace}/{name}/promotionPolicies:
  operation: ListRepoPromotionPolicies
  reads: { '*.enabled': boolean, '*.targetRepository': string }
DTR GET /api/v0/repositories/{namespace}/{name}/pollMirroringPolicies:
  operation: ListRepoPollMirroringPolicies
  reads: &mirror
    '*.enabled': boolean
    '*.remoteHost': string
    '*.remoteRepository': string
    '*.remoteCA': string
    '*.skipTLSVerification': boolean
DTR GET /api/v0/repositories/{namespace}/{name}/pushMirroringPolicies:
  operation: ListRepoPushMirroringPolicies
  reads: &pushMirror { <<: *mirror, '*.rules.*': object, '*.tagTemplate': string }
DTR GET /api/v0/repositories/{namespace}/{name}/mirroringPolicies:
  operation: ListRepoMirroringPolicies
  paging: header
  reads: *pushMirror
DTR GET /api/v0/webhooks:
  operation: ListWebhooks
  reads: { '*.type': string, '*.key': string, '*.endpoint': string, '*.inactive': boolean }
DTR GET /api/v0/repositoryNamespaces/{namespace}/teamAccess:
  operation: ListRepoNamespaceTeamAccess
  paging: header
  reads:
    { teamAccessList.*.accessLevel: &levels [read-only, read-write, admin], teamAccessList.*.team.id: string }
DTR GET /api/v0/accounts/{namespace}/teams/{team}/repositoryAccess:
  operation: ListTeamRepoAccess
  paging: header
  reads: { repositoryAccessList.*.accessLevel: *levels, repositoryAccessList.*.repository.name: string }

# DTR passes /enzi/v0 on to UCP's accounts. The prefix is known from Mirantis/terraform-provider-msr and from Harbor.
DTR GET /enzi/v0/accounts:
  operation: ListAccounts
  paging: body
  reads: { accounts.*.name: string, accounts.*.isAdmin: boolean, accounts.*.isActive: boolean }
  imitated: [stand-in]
DTR GET /enzi/v0/accounts/{namespace}/members:
  operation: ListOrganizationMembers
  paging: body
  reads: { members.*.isAdmin: boolean, members.*.member.name: string, members.*.member.isActive: boolean }
DTR GET /enzi/v0/accounts/{namespace}/adminMemberSyncConfig:
  operation: GetOrganizationAdminSyncConfig
  reads: &sync { enableSync: boolean, selectGroupMembers: boolean, groupDN: string, searchFilter: string }
DTR GET /enzi/v0/accounts/{namespace}/teams:
  operation: ListTeams
  paging: body
  reads: { teams.*.id: string, teams.*.name: string }
DTR GET /enzi/v0/accounts/{namespace}/teams/{team}/members:
  operation: ListTeamMembers
  paging: body
  reads: { members.*.member.name: string, members.*.member.isActive: boolean }
DTR GET /enzi/v0/accounts/{namespace}/teams/{team}/memberSyncConfig:
  operation: GetTeamMemberSyncConfig
  reads: *sync
