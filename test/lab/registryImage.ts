export const registryImage = '127.0.0.1:5001/registry:2.8'

/**
 * Returns shell lines that pack Debian's registry as the official image has it, and serve `registryImage` from the host itself, which
 * reaches nothing else. Afterwards the host does not have the image by that name.
 * @param root the folder that contains usr/bin/docker-registry
 */
export const offerImageScript = (root: string): string => `set -e
mkdir -p /srv/image/bin && cd /srv/image && cp ${root}/usr/bin/docker-registry bin/registry
ldd bin/registry | grep -o '/[^ ]*' | while read -r one; do cp --parents -L "$one" .; done
tar -c . | docker import --change 'ENTRYPOINT ["/bin/registry"]' - lab/registry >/dev/null
printf 'version: 0.1\\nstorage: { inmemory: {} }\\nhttp: { addr: "127.0.0.1:5001" }\\n' >/srv/offer.yml
docker run -d --restart always --network host -v /srv/offer.yml:/offer.yml lab/registry serve /offer.yml
docker tag lab/registry ${registryImage}
until docker push -q ${registryImage}; do sleep 1; done
docker rmi ${registryImage}`
