# The whole program in one image: `fed run` with the roles that its configuration names, the command line tool `fed`, and `fed load`.
FROM mcr.microsoft.com/dotnet/sdk:10.0 AS build
WORKDIR /source
COPY . .
# The load tests have their own folder, because Garnet has another HdrHistogram.dll than theirs.
# `dotnet publish` takes a project's own assembly without its native code, so the precompiled command line is copied afterwards.
# Packages bring native libraries for many platforms, and only this one's stay. On x64, the Kafka client uses centos8-librdkafka.so, which needs no other library.
RUN dotnet publish Federation/Standalone -c Release -o /app --no-self-contained -p:DebugType=none \
 && dotnet publish Federation/Cli -c Release -o /app --no-self-contained -p:DebugType=none \
 && cp artifacts/bin/Federation.Cli/release/Federation.Cli.dll /app \
 && dotnet publish Loadtests -c Release -o /app/load --no-self-contained -p:DebugType=none \
 && platform=linux-$(uname -m | sed 's/x86_64/x64/; s/aarch64/arm64/') \
 && find /app/runtimes /app/load/runtimes -mindepth 1 -maxdepth 1 ! -name "$platform" ! -name linux ! -name unix -exec rm -r {} + \
 && find /app -name alpine-librdkafka.so -delete -o -path '*/linux-x64/native/librdkafka.so' -delete \
 && mkdir -p /data

FROM mcr.microsoft.com/dotnet/aspnet:10.0
COPY --from=build /app /app
COPY --chmod=755 deploy/fed /usr/local/bin/fed
# A volume that is mounted here takes over the owner.
COPY --from=build --chown=10001:10001 /data /data
COPY --from=build --chown=10001:10001 /data /certs
COPY --from=build --chown=10001:10001 /data /bucket
USER 10001:10001
ENV FED_DATA=/data DOTNET_EnableDiagnostics=0
VOLUME /data
ENTRYPOINT ["fed"]
CMD ["run", "--config", "/etc/federation/region.yaml"]
