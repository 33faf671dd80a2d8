# An image of the Debian package: make deb, then
#     docker build -f deploy/Dockerfile -t stormo .
FROM debian:bookworm-slim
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
