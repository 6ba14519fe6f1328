/** Compose files that Docker refuses, with the line at fault and words of Docker's reason. The lab checks those words against Docker. */
export interface RefusedFile {
  readonly text: string
  readonly line: number
  readonly reason: string
  /** The words of older clients, which leave the check to the engine. */
  readonly olderReason?: string
}

const head = "version: '3.8'\nservices:\n  web:\n    image: 127.0.0.1:5001/tiny:1\n"
const olderReason = 'is not a valid repository/tag'
const withKey = (key: string, reason: string, line = 5): RefusedFile => ({
  text: `${head}    ${key}\n`,
  line,
  reason,
})

export const refusedFiles: readonly RefusedFile[] = [
  { text: '- web\n', line: 1, reason: 'level object must be a mapping' },
  { text: head.replace('3.8', '2.4'), line: 1, reason: 'unsupported Compose file version: 2.4' },
  { text: head.replace("'3.8'", '3.8'), line: 1, reason: 'version must be a string' },
  { text: `${head}name: shop\n`, line: 5, reason: 'Additional property name is not allowed' },
  { text: `${head}volumes:\n`, line: 5, reason: 'volumes must be a mapping' },
  { text: `${head}  db:\n`, line: 5, reason: 'services.db must be a mapping' },
  {
    text: `${head.replace('3.8', '3.6')}    init: true\n`,
    line: 5,
    reason: 'Additional property init is not allowed',
  },
  { text: head.replace('tiny', 'Tiny'), line: 4, reason: 'must be lowercase', olderReason },
  { text: head.replace(':1\n', ':${TAG}\n'), line: 4, reason: 'invalid reference format', olderReason },
  { text: head.replace('web', 'web.1'), line: 3, reason: 'name must be valid as a DNS name component' },
  withKey('<<: *base', "unknown anchor 'base' referenced"),
  withKey('enviroment: [A=1]', 'Additional property enviroment is not allowed'),
  withKey('environment:', 'services.web.environment must be a mapping'),
  withKey('environment: { DEBUG: true }', 'services.web.environment.DEBUG must be a string, number or null'),
  withKey('environment: [A=1, A=1]', 'must be unique'),
  withKey('command: echo $(date)', 'you may need to escape any $ with another $'),
  withKey('user: ${OWNER:?say who}', 'required variable OWNER is missing a value: say who'),
  withKey(`command: echo 'open`, 'EOF found when expecting closing quote'),
  withKey('mem_limit: 1g', 'mem_limit: Set resource limits using deploy.resources'),
  withKey('depends_on: { db: { condition: service_healthy } }', 'services.web.depends_on must be a list'),
  withKey('env_file: missing.env', 'missing.env: no such file or directory'),
  withKey('stop_grace_period: 1 minute', "Does not match format 'duration'"),
  withKey('ports:\n      - 80\n      - 80:http', 'containerPort: http', 7),
  withKey("ports: [{ target: 80, published: '80' }]", 'services.web.ports.0.published must be a integer'),
  withKey("ports: ['80:80', '80:81']", 'duplicate published ports provided'),
  withKey('volumes: [data:/data]', 'undefined volume "data"'),
  withKey('volumes: [/aa:/data, /bb:/data]', 'duplicate mount point: /data'),
  withKey('networks: [back]', 'undefined network "back"'),
  withKey('secrets: [token]', 'undefined secret "token"'),
  withKey("healthcheck: { disable: true, test: 'true' }", "test and disable can't be set at the same time"),
  withKey('deploy: { replicas: two }', 'services.web.deploy.replicas must be a integer'),
  withKey("deploy: { replicas: '${COUNT}' }", 'failed to cast to expected type'),
  withKey('deploy: { mode: global, replicas: 2 }', 'replicas can only be used with replicated'),
  withKey('deploy: { resources: { limits: { cpus: 0.5 } } }', 'limits.cpus must be a string'),
  withKey('deploy: { resources: { limits: { memory: 1M } } }', 'Must be at least 4MiB'),
  withKey('deploy: { resources: { limits: { memory: lots } } }', "invalid size: 'lots'"),
  withKey('deploy: { restart_policy: { condition: always } }', 'invalid RestartCondition: "always"'),
  withKey('deploy: { update_config: { failure_action: stop } }', 'unrecognized update failure action'),
  withKey(
    'deploy: { placement: { constraints: [node.role=manager] } }',
    'constraint expected one operator from ==, !=',
  ),
  withKey(
    'deploy: { endpoint_mode: dnsrr }\n    ports: [80]',
    "port published with ingress mode can't be used with dnsrr mode",
    6,
  ),
]
