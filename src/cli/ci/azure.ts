import {
  createAuthorCheck,
  createApiClient,
  type Forge,
  type CiJob,
  requireEnvVars,
  filterObjects,
  getStringField,
} from './forge.ts'

const VERSION = 'api-version=7.1'

/** Creates an Azure DevOps client (REST API 7.1) that uses pull request threads and statuses. */
export function createAzureForge(job: CiJob): Forge {
  const { env } = job
  const {
    SYSTEM_COLLECTIONURI: collection,
    SYSTEM_TEAMPROJECT: project,
    BUILD_REPOSITORY_ID: repository,
    SYSTEM_PULLREQUEST_PULLREQUESTID: number,
    SYSTEM_ACCESSTOKEN: token,
  } = requireEnvVars(env, [
    'SYSTEM_COLLECTIONURI',
    'SYSTEM_TEAMPROJECT',
    'BUILD_REPOSITORY_ID',
    'SYSTEM_PULLREQUEST_PULLREQUESTID',
    'SYSTEM_ACCESSTOKEN',
  ])
  const pull = `${collection.replace(/\/$/, '')}/${encodeURIComponent(project)}/_apis/git/repositories/${repository}/pullRequests/${number}`
  const call = createApiClient(job, { Authorization: `Bearer ${token}`, Accept: 'application/json' })
  const account = `${collection.replace(/\/$/, '')}/_apis/connectionData`
  const isOurs = createAuthorCheck(
    call,
    account,
    'id',
    answer => filterObjects([answer])[0]?.['authenticatedUser'],
  )
  return {
    name: 'azure',
    commentBudget: 140_000,
    html: true,
    async find(marker) {
      const answer = (await call('GET', `${pull}/threads?${VERSION}`)) as { readonly value?: unknown } | null
      for (const thread of filterObjects(answer?.value)) {
        const first = filterObjects(thread['comments'])[0]
        if (thread['isDeleted'] === true || !getStringField(first, 'content').startsWith(marker)) continue
        if (!(await isOurs(first?.['author'], true))) continue
        return {
          id: `${getStringField(thread, 'id')}/comments/${getStringField(first, 'id')}`,
          body: getStringField(first, 'content'),
        }
      }
      return undefined
    },
    async create(body) {
      await call('POST', `${pull}/threads?${VERSION}`, {
        comments: [{ parentCommentId: 0, content: body, commentType: 1 }],
        // Create the thread as closed (4), so that it does not block the merge.
        status: 4,
      })
    },
    async update({ id }, body) {
      await call('PATCH', `${pull}/threads/${id}?${VERSION}`, { content: body })
    },
    async check({ name, state, title }) {
      await call(
        'POST',
        `${pull}/statuses?${VERSION}`,
        {
          state: state === 'failure' ? 'failed' : 'succeeded',
          description: title,
          context: { name, genre: 'runbook' },
        },
        true,
      )
    },
  }
}
