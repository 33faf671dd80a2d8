# An image of the Debian package: make deb, then
#     docker build -f deploy/Dockerfile -t stormo .
# The package needs a C library as new as that of the host that built it. Name that host's distribution if it is newer than
# Debian 12, as in: --build-arg BASE=ubuntu:24.04
ARG BASE=debian:bookworm-slim
FROM $BASE
COPY .build/stormo_*.deb /tmp/
# The package brings ca-certificates (https webhooks), tzdata (time zones) and the licences of all that is linked in.
# libmosquitto1 is for `stormo agent mqtt`.
RUN apt-get update && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends /tmp/stormo_*.deb libmosquitto1 \
 && test -s /etc/ssl/certs/ca-certificates.crt && test -s /usr/share/zoneinfo/Europe/Rome && test -s /usr/share/doc/stormo/copyright \
 && rm -rf /tmp/*.deb /var/lib/apt/lists/* \
 && install -d -o stormo -g stormo -m 700 /var/lib/stormo
USER stormo
VOLUME /var/lib/stormo
EXPOSE 7400 8080
ENTRYPOINT ["/usr/bin/stormo"]
CMD ["--help"]
