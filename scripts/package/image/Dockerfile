# `make image` builds this from the top of the repository.
ARG BASE=docker.io/library/debian:12-slim

FROM ${BASE} AS build
WORKDIR /src
# The packages have a layer of their own, which a change of the code keeps.
COPY scripts/deps scripts/libraft scripts/
COPY scripts/make/progress scripts/make/
RUN scripts/deps build image
COPY Makefile ./
COPY scripts/gen scripts/gen
COPY scripts/make scripts/make
COPY schema schema
COPY plugins plugins
COPY core core
RUN scripts/make/build all
COPY scripts/package scripts/package
ARG TIDEMARK_COMMIT=unknown
RUN make static && scripts/package/image/assemble /image

# `make release` has these files already, and replaces the stage above with them.
FROM scratch
COPY --from=build /image /
ARG VERSION=unknown
ARG TIDEMARK_COMMIT=unknown
LABEL org.opencontainers.image.title=Tidemark \
    org.opencontainers.image.version=${VERSION} \
    org.opencontainers.image.revision=${TIDEMARK_COMMIT}
ENV PATH=/usr/bin HOME=/tmp LANG=C.UTF-8 TIDEMARK_IMAGE=1
USER 1000:1000
WORKDIR /etc/tidemark
VOLUME /var/lib/tidemark
EXPOSE 9092
HEALTHCHECK --interval=5s --timeout=5s --start-period=5m CMD ["tidemark", "health"]
ENTRYPOINT ["/usr/bin/tidemark-entrypoint"]
