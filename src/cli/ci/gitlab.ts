import {
  createAuthorCheck,
  createApiClient,
  type Forge,
  type CiJob,
  MAX_COMMENT_PAGES,
  requireEnvVars,
  filterObjects,
  getStringField,
} from './forge.ts'

/** Creates a GitLab client (API v4). Requires GITLAB_TOKEN because the job token cannot write merge request notes. */
export function createGitlabForge(job: CiJob): Forge {
  const { env } = job
  const {
    CI_API_V4_URL: api,
    CI_PROJECT_ID: project,
    GITLAB_TOKEN: token,
  } = requireEnvVars(env, ['CI_API_V4_URL', 'CI_PROJECT_ID', 'GITLAB_TOKEN'])
  const base = `${api}/projects/${encodeURIComponent(project)}`
  // A fork's pipeline runs in the fork, but the merge request belongs to the target project.
  const target = env['CI_MERGE_REQUEST_PROJECT_ID'] || project
  const notes = (): string =>
    `${api}/projects/${encodeURIComponent(target)}/merge_requests/${requireEnvVars(env, ['CI_MERGE_REQUEST_IID']).CI_MERGE_REQUEST_IID}/notes`
  const call = createApiClient(job, { 'PRIVATE-TOKEN': token, Accept: 'application/json' })
  const isOurs = createAuthorCheck(call, `${api}/user`, 'username')
  return {
    name: 'gitlab',
    commentBudget: 900_000,
    html: true,
    // Indent lines that start with '/', which GitLab runs as commands such as /merge (older versions even in code
    // blocks).
    // https://docs.gitlab.com/user/project/quick_actions/
    written: text => text.replace(/^\//gm, ' /'),
    async find(marker) {
      for (let page = 1; page <= MAX_COMMENT_PAGES; page++) {
        const list = filterObjects(await call('GET', `${notes()}?per_page=100&page=${page}`))
        for (const note of list)
          if (getStringField(note, 'body').startsWith(marker) && (await isOurs(note['author'], true)))
            return { id: getStringField(note, 'id'), body: getStringField(note, 'body') }
        if (list.length === 0) return undefined
      }
      return undefined
    },
    async create(body) {
      await call('POST', notes(), { body })
    },
    async update({ id }, body) {
      await call('PUT', `${notes()}/${id}`, { body })
    },
    async check({ name, state, title }) {
      const { CI_COMMIT_SHA: sha } = requireEnvVars(env, ['CI_COMMIT_SHA'])
      await call(
        'POST',
        `${base}/statuses/${sha}`,
        {
          state: state === 'failure' ? 'failed' : 'success',
          name,
          description: title.slice(0, 255),
        },
        true,
      )
    },
  }
}
