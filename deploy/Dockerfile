# The image of examples/artifactstate: one static program, which runs as an ordinary user
# and gets the signals of the container. Build it in the root of the repository:
#
#   docker build -f deploy/Dockerfile -t artifactstate:dev --build-arg VERSION=1 .

FROM golang:1.27 AS build
WORKDIR /src
COPY . .
ARG VERSION
ENV CGO_ENABLED=0 GOCACHE=/cache/build GOMODCACHE=/cache/modules
RUN --mount=type=cache,target=/cache go build -trimpath -ldflags=-X=main.version=$VERSION -o /artifactstate ./examples/artifactstate

FROM scratch
# For databases with a certificate.
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
# For reminders in a time zone, if the program doesn't import time/tzdata.
COPY --from=build /usr/share/zoneinfo /usr/share/zoneinfo
COPY --from=build /artifactstate /artifactstate
USER 65532:65532
EXPOSE 2551 8082 8558
ENTRYPOINT ["/artifactstate"]
