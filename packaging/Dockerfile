# An image for rescue pods: krescue and a shell. The build context is the folder of the release files:
#   packaging/build
#   docker build --file packaging/Dockerfile --tag krescue target/release-files
ARG BASE=docker.io/library/debian:13-slim

FROM ${BASE}

RUN --mount=type=bind,target=/release \
	install -m 755 "/release/krescue-$(uname -m)" /usr/bin/krescue \
	&& mkdir -p /usr/share/doc/krescue \
	&& tar -xzf "/release/krescue-licenses-$(uname -m).tar.gz" -C /usr/share/doc/krescue \
	&& krescue --version

# The manifest of `krescue rescue-pod` replaces this user with the broker's.
USER 1001

ENTRYPOINT ["krescue"]

CMD ["--help"]
