/**
 * Environment variables that make `docker` talk to the local engine, even if the user's shell selects a remote one.
 * Otherwise a command such as `swarm leave` could hit another machine.
 * Engines before 20.10 obey DOCKER_HOST, even if empty; later engines obey DOCKER_CONTEXT.
 */
export const LOCAL_ENGINE_ENV = { DOCKER_HOST: '', DOCKER_CONTEXT: 'default', DOCKER_TLS_VERIFY: '' }
