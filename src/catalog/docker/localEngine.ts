/**
 * Environment that points `docker` at the local engine. A client bundle in .bashrc or `docker context use` could
 * otherwise send commands such as `swarm leave` to another machine. Engines before 20.10 obey DOCKER_HOST, even if
 * empty; later engines obey DOCKER_CONTEXT.
 */
export const LOCAL_ENGINE_ENV = { DOCKER_HOST: '', DOCKER_CONTEXT: 'default', DOCKER_TLS_VERIFY: '' }
