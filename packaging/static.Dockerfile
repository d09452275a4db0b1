# Builds the static binary and the kubectl plugin on any system that has Docker. The build context is the repository:
#   docker build --file packaging/static.Dockerfile --output target/release-files .
ARG BASE=docker.io/library/rust:1.100-bookworm

# The compiler runs natively, and cross-compiles if ARCH is not the workstation's architecture.
FROM --platform=$BUILDPLATFORM ${BASE} AS build

# The architecture of the cluster's nodes: x86_64 or aarch64.
ARG ARCH=x86_64
ARG PROFILE=dist

WORKDIR /source

COPY . .

RUN packaging/install-cross-compiler "$ARCH" \
	&& packaging/build-static --arch "$ARCH" --profile "$PROFILE" --out /files

FROM scratch

COPY --from=build /files /
